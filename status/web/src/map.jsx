// The card of the map: its menus, picture, table and legend.
import { useMemo } from 'preact/hooks';
import { url, usePoll } from './api.js';
import { Heatmap } from './heatmap.jsx';
import { linked, linkedAll, linkedChoice, linkedCursor, step, useLink, useLinked } from './link.ts';
import { GUESSED, LAST, LOSSY, NO_VALUE, OUTAGE, UNREACHABLE, UNUSUAL, decodeMap, overlap, partlyFailed, same } from './matrix.js';
import { GRADIENT, position, scaleOf } from './paint.js';
import { Card, Choice, Old } from './parts.jsx';
import { Twin } from './twin.jsx';
import { count, iso, now, span } from './words.js';

const SHOWS = [['p50', 'P50'], ['p90', 'P90'], ['p99', 'P99'], ['loss', 'loss']];
const CAPTIONS = { p50: 'Median round-trip time', p90: 'P90 round-trip time', p99: 'P99 round-trip time', loss: 'Lost pings' };
const FITTING = 256; // members that get rows at first, if their groups say little

// windowsOf returns the lengths of time in ms that the map can cover. The demo probes faster.
const windowsOf = (info) => [info.faults ? 30 : 60, 600, 3600, 6 * 3600].map((s) => s * 1000);

// A view says what the map shows. by is a depth of groups, or 'member', or null to leave the choice to the member.
// from and to are the places of the cursor.
const usualView = (info) => ({ show: 'p50', by: null, open: [], since: windowsOf(info)[info.faults ? 0 : 1] });

const BY = [0, 1, 2, 3, 'member'];
const byName = (by) => String(by || 'group');

// firstView is the view of the link.
export function firstView(info) {
  const usual = usualView(info);
  return {
    show: linkedChoice('show', Object.keys(CAPTIONS), usual.show),
    by: linkedChoice('by', BY, usual.by, byName),
    open: linkedAll('open'),
    since: linkedChoice('since', windowsOf(info), usual.since, span),
    ...linkedCursor(),
  };
}

// viewOf returns the view in which a finding is seen best.
export function viewOf({ where = [], other = [], symptom, since }, info, at) {
  return {
    show: symptom === 'loss' ? 'loss' : 'p50',
    by: null,
    open: [where[0], other[0]].filter((place) => place?.member).map((place) => place.group),
    since: windowsOf(info)[(at ?? now()) - Date.parse(since) < windowsOf(info)[1] ? 0 : 1],
    from: other[0],
    to: where[0],
  };
}

export function useMap(on, { show, by, open, since }, at) {
  const rows = by === null ? { fit: FITTING } : by === 'member' ? { by } : { depth: by };
  const path = url('map', { show, ...rows, open, since: `${since}ms`, at: iso(at), cells: 'yes', wait: '300ms' });
  // A large map is heavy, and the member fetches its logs no more often than this.
  return usePoll(on && path, (map) => Math.max(1000, map.n * (map.coverage.pending ? 5 : 30)), { decode: decodeMap });
}

function cursorOf({ places }, { from, to }) {
  const find = (test) => Math.max(0, places.findIndex(test));
  return { row: find((p) => (from ? overlap(p, from) : to && !overlap(p, to))), col: find((p) => to && overlap(p, to)) };
}

// cellOf returns the cell that the details explain, if the map has it.
function cellOf({ places }, subject) {
  const [row, col] = [subject?.from, subject?.to].map((place) => (place ? places.findIndex((p) => same(p, place)) : -1));
  return row >= 0 && col >= 0 ? { row, col } : null;
}

export function MapCard({ info, poll, findings, view, setView, subject, explain }) {
  const [asTable, setAsTable] = useLinked(() => !!linked('table'));
  const map = poll.data;
  const usual = usualView(info);
  useLink({
    show: view.show !== usual.show && view.show,
    by: view.by !== null && byName(view.by),
    open: view.open,
    since: view.since !== usual.since && span(view.since),
    table: asTable && 'yes',
  });
  const by = view.by ?? (map?.n > 0 && map.places.every((place) => place.member) ? 'member' : 0);
  const change = (part) => setView({ ...view, ...part });
  const ends = ({ row, col }) => ({ from: map.places[row], to: map.places[col] });
  const shared = map?.n > 0 && {
    map,
    cursor: cursorOf(map, view),
    onPick(cell) {
      change(ends(cell));
      explain(ends(cell));
    },
    onToggle(group) {
      step();
      if (by === 'member') change({ by: 0, open: [] });
      else change({ open: view.open.includes(group) ? view.open.filter((g) => g !== group) : [...view.open, group] });
    },
  };
  const closeGroups = () => {
    step();
    change({ open: [] });
  };
  const depth = map?.depth || 1;
  const tags = info.group_by?.split('/');
  const levelName = (i) => (depth > 1 && tags?.length === depth ? tags[i] : i + 1 === depth ? 'group' : `level ${i + 1}`);
  const levels = Array.from({ length: depth }, (_, i) => [(i + 1) % depth, `by ${levelName(i)}`]);
  const tools = (
    <>
      {view.open.length > 0 && by !== 'member' && <button onClick={closeGroups}>Close groups</button>}
      <Choice label="Value" value={view.show} options={SHOWS} onChange={(show) => change({ show })} />
      <Choice label="Grouping" value={by} options={[...levels, ['member', 'by member']]} onChange={(by) => change({ by, open: [] })} />
      <Choice label="Window" value={view.since} options={windowsOf(info).map((ms) => [ms, `last ${span(ms)}`])} onChange={(since) => change({ since })} />
      <button aria-pressed={asTable} onClick={() => setAsTable(!asTable)}>Table</button>
    </>
  );
  const blamed = findings.flatMap((f) => [...(f.where ?? []), ...(f.kind === 'link' ? f.other : [])]);
  return (
    <Card title="Map" tools={tools}>
      <Old poll={poll} />
      {shared ? (
        <div class="figure" aria-busy={poll.loading}>
          <p class="note caption">{CAPTIONS[map.show]} from each row to each column</p>
          <Twin {...shared} visible={asTable} onMove={(cell) => change(ends(cell))} />
          {!asTable && <Heatmap {...shared} blamed={blamed} marked={cellOf(map, subject)} />}
          <Legend map={map} />
          {map.coverage.pending > 0 && <p class="note">Still fetching the probes of {count(map.coverage.pending, 'member')}…</p>}
        </div>
      ) : (
        !poll.error && <p class="empty">Fetching the members’ probes…</p>
      )}
    </Card>
  );
}

// Legend explains the colours, and the marks that occur.
function Legend({ map }) {
  const scale = scaleOf(map);
  const [marks, blank] = useMemo(() => {
    const itself = (i) => i % (map.n + 1) === 0 && map.places[i % map.n].member;
    const shown = (mark) => (mark & UNREACHABLE ? UNREACHABLE : mark);
    const drawn = map.show === 'loss' ? ~0 : ~OUTAGE;
    return [map.marks.reduce((all, mark) => all | shown(mark), 0) & drawn, map.values.some((v, i) => v === NO_VALUE && !(map.marks[i] & drawn) && !itself(i))];
  }, [map]);
  return (
    <div class="legend note">
      <div class="scale" aria-hidden="true">
        <div style={{ background: GRADIENT }} />
        {scale.map((tick) => <span style={{ left: `${100 * position(scale, tick.value)}%` }}>{tick.text}</span>)}
      </div>
      <ul>
        {(marks & UNREACHABLE) > 0 && <li><i class="unreachable">×</i> no answer</li>}
        {map.places.some((_, i) => partlyFailed(map, i)) && <li><i class="partly" /> some members failed</li>}
        {(marks & (UNUSUAL | LOSSY)) > 0 && <li><i>!</i> slow or lossy</li>}
        {(marks & OUTAGE) > 0 && <li><i class="blank">+</i> had an outage</li>}
        {(marks & GUESSED) > 0 && <li><i class="guessed">≈</i> estimated</li>}
        {(marks & LAST) > 0 && <li><i>˙</i> newest of a few samples</li>}
        {blank && <li><i class="blank" /> too few probes</li>}
      </ul>
      <p id="keys">Click a cell (arrow keys, Enter) for its history, or a name (Space) to open or close its group.</p>
    </div>
  );
}

// Latency and loss over time, and the strip that moves the page into the past.
import { useEffect, useState } from 'preact/hooks';
import { url, usePoll } from './api.js';
import { linked, linkedChoice, step, useLink } from './link.ts';
import { lossOf, probesOf } from './matrix.js';
import { Card, Choice, Old, toneOf } from './parts.jsx';
import { NONE, clock, count, duration, iso, now, percent, span } from './words.js';

const SLOTS = 60;
const LENGTHS = [5, 60, 6 * 60, 24 * 60].map((minutes) => minutes * 60_000);

// firstLength is that of the link, or else one that covers the member's life.
export function firstLength(info) {
  const usual = LENGTHS.slice(0, 2).find((ms) => now() - Date.parse(info.started) < ms) ?? LENGTHS[2];
  return linkedChoice('history', LENGTHS, usual, span);
}

// lengthFor returns the length of a chart that shows a fault of this many ms, and some time before it.
export const lengthFor = (ms) => [5, 10, 20, 60, 120, 360].map((minutes) => minutes * 60_000).find((length) => length >= 1.2 * ms) ?? LENGTHS.at(-1);

// useSeries returns slots that end at round times, so that their bars keep their heights between polls. The times
// of the axis are those of the slots, so it stops when no new ones arrive. With at, in ms, the slots end then.
export function useSeries(length, ends, { nudge, at }) {
  const wanted = length / SLOTS;
  const round = () => Math.ceil(now() / wanted) * wanted;
  const end = () => at ?? round();
  const path = url('history', { ...ends, since: `${length}ms`, slots: SLOTS, wait: '0s' });
  const address = () => `${path}&at=${iso(end())}`;
  const poll = usePoll(at ? address() : path, () => Math.min(wanted / 2, 30_000, round() - now()), { nudge, address });
  const [before, until] = poll.data?.slice(-2).map((slot) => Date.parse(slot.until)) ?? [end() - wanted, end()];
  return { ...poll, at, step: until - before, until, from: until - SLOTS * (until - before) };
}

// slotLoss draws an outage as complete loss.
const slotLoss = (slot) => (slot.unreachable ? 1 : lossOf(slot));

// Bars has a bar for each slot that has a value. Its height stands for at least the value least, so that noise
// stays small.
function Bars({ title, tone, slots, value, write, least }) {
  const known = slots.map(value).filter((v) => v !== undefined);
  const highest = Math.max(0, ...known);
  // The probes of a member that has failed are no loss, but their slot must not look perfect.
  const failures = (slot) => tone === 'warn' && !slot.unreachable && slot.unanswered > 0;
  const bar = (slot, i) => {
    const height = Math.max(failures(slot) ? 0.3 : 0.05, value(slot) / Math.max(highest, least));
    const outage = tone === 'warn' && slot.unreachable;
    return (
      <rect class={outage || failures(slot) ? 'bad' : value(slot) ? '' : 'zero'} x={i + 0.1} width="0.8" y={1 - height} height={height}>
        <title>{clock(slot.until)}: {outage ? 'no answer' : write(value(slot))}, {count(probesOf(slot), 'probe')}{failures(slot) && `, ${slot.unanswered} while a member was down`}</title>
      </rect>
    );
  };
  return (
    <>
      <div class="note">{title} <b>{highest > 0 && 'up to '}{known.length ? write(highest) : NONE}</b>{slots.some(failures) && <span class="bad">and failures</span>}</div>
      <svg class={tone} viewBox={`0 0 ${SLOTS} 1`} preserveAspectRatio="none" aria-hidden="true">
        {slots.map((slot, i) => value(slot) !== undefined && bar(slot, i))}
      </svg>
    </>
  );
}

export function Chart({ series, title, children }) {
  const slots = series.data ?? [];
  return (
    <div>
      <Old poll={series} />
      <div class="chart">
        <Bars title={title} tone="latency" slots={slots} value={(s) => s.worst_ns ?? s.p50_ns ?? s.last_ns} write={duration} least={1e6} />
        <Bars title="loss" tone="warn" slots={slots} value={slotLoss} write={percent} least={0.05} />
        {children}
        <div class="times note">
          <span>{clock(series.from)}</span>
          <span>{clock((series.from + series.until) / 2)}</span>
          <span>{series.at ? clock(series.at) : series.stale && series.data ? clock(series.time) : 'now'}</span>
        </div>
      </div>
    </div>
  );
}

export function History({ length, setLength, at, setAt, events, pending }) {
  const series = useSeries(length, {}, { nudge: pending });
  const [first] = useState(length);
  useLink({ history: (at || length !== first || linked('history')) && span(length) });
  const slotOf = (time) => Math.ceil((time - series.from) / series.step);
  // The handle moves at once. The page follows when it rests, because each move costs the member a map.
  const [handle, setHandle] = useState(at);
  useEffect(() => setHandle(at), [at]);
  useEffect(() => {
    const follow = () => {
      if (handle && !at) step(); // so that Back returns to the present
      setAt(handle);
    };
    const timer = setTimeout(follow, 80);
    return () => clearTimeout(timer);
  }, [handle]);

  const tones = new Map();
  for (const e of events) {
    const slot = slotOf(Date.parse(e.time));
    if (slot > 0 && slot <= SLOTS && tones.get(slot) !== 'bad') tones.set(slot, toneOf(e.event));
  }
  const tools = (
    <>
      <span class="note">{handle ? `at ${clock(handle)}` : 'drag to look back'}</span>
      <Choice label="Length of the history" value={length} options={LENGTHS.map((ms) => [ms, `last ${span(ms)}`])} onChange={setLength} />
    </>
  );
  return (
    <Card title="History" tools={tools}>
      <Chart series={series} title="worst P50">
        <div class="note">events</div>
        <div class="ticks" aria-hidden="true">
          {[...tones].map(([slot, tone]) => <span class={`state ${tone}`} style={{ left: `${(100 * (slot - 0.5)) / SLOTS}%` }} />)}
        </div>
        <input
          type="range" min={0} max={SLOTS} value={handle ? slotOf(handle) : SLOTS} aria-label="Look back" aria-valuetext={handle ? clock(handle) : 'now'}
          onInput={(e) => setHandle(e.target.value < SLOTS ? series.from + e.target.value * series.step : null)}
        />
      </Chart>
    </Card>
  );
}

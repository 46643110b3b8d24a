// The table of members.
import { useMemo, useState } from 'preact/hooks';
import { marksOf } from './group.tsx';
import { linked, linkedChoice, useLink, useLinked } from './link.ts';
import { Card, Old, State, timeShown } from './parts.jsx';
import { NONE, age, count, duration, isolated, percent, plain, tags } from './words.js';

const PAGE = 50;

export const STATES = ['failed', 'suspect', 'unknown', 'alive', 'left'];

const { compare } = new Intl.Collator('en', { numeric: true });
const highest = (field) => (a, b) => (b[field] ?? -1) - (a[field] ?? -1);

// The order of each column after one click, which puts the worst first.
const COLUMNS = {
  Name: { order: (a, b) => compare(a.name, b.name) },
  Address: { order: (a, b) => compare(a.addr, b.addr) },
  Group: { order: (a, b) => compare(a.group, b.group), style: 'wide' },
  State: { order: (a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state) },
  Since: { order: (a, b) => Date.parse(b.since) - Date.parse(a.since), style: 'number wide' },
  Health: { order: highest('health'), falls: true, style: 'wide' },
  RTT: { order: highest('rtt_ns'), falls: true, style: 'number' },
  Loss: { order: highest('loss'), falls: true, style: 'number' },
  Tags: { order: (a, b) => compare(tags(a), tags(b)), style: 'wide' },
};

// A sort is a column, and 1 or -1 for its direction.
const SORTS = Object.keys(COLUMNS).flatMap((title) => [[title, 1], [title, -1]]);
const sortName = ([title, sign]) => (sign < 0 ? '-' : '') + title.toLowerCase();

export const measured = (m) => count(m.probes, 'probe') + (m.measured ? `, the newest ${age(m.measured)} ago` : '');

export function Members({ members, group, poll, at, explain }) {
  const [filter, setFilter] = useLinked(() => linked('filter') ?? '');
  const [[column, sign], setSort] = useLinked(() => linkedChoice('sort', SORTS, ['State', 1], sortName));
  const [limit, setLimit] = useState(PAGE);
  useLink({ filter, sort: (column !== 'State' || sign < 0) && sortName([column, sign]) });
  const rows = useMemo(() => {
    const words = filter.toLowerCase().match(/\S+/g) ?? [];
    return members
      .filter((m) => words.every((word) => [m.name, m.addr, m.group, m.state, tags(m), ...marksOf(group, m.name)].join(' ').toLowerCase().includes(word)))
      .sort((a, b) => sign * COLUMNS[column].order(a, b) || compare(a.name, b.name));
  }, [members, filter && group, filter, column, sign]);
  const search = <input type="search" aria-label="Filter members" placeholder="name, state, tag…" value={filter} onInput={(e) => setFilter(e.target.value)} />;
  return (
    <Card title="Members" tools={search} busy={poll.loading}>
      <Old poll={poll} />
      <div class="scroll">
        <table>
          <thead>
            <tr>
              {Object.entries(COLUMNS).map(([title, { style, falls }]) => (
                <th class={style} aria-sort={title !== column ? undefined : (falls ? -sign : sign) > 0 ? 'ascending' : 'descending'}>
                  <button class="link" onClick={() => setSort([title, title === column ? -sign : 1])}>{title}</button>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, limit).map((m) => (
              <tr key={m.name}>
                <td class="name"><button class="link" onClick={() => explain({ member: m.name })}>{plain(m.name)}</button>{marksOf(group, m.name).map((mark) => <> <span class="mark">{mark}</span></>)}</td>
                <td class="address quiet">{m.addr}</td>
                <td class="group wide quiet">{plain(m.group)}</td>
                <td><State is={m.state} /></td>
                <td class="number wide quiet">{m.state === 'unknown' ? NONE : age(m.since, timeShown(poll, at))}</td>
                <td class={m.health ? 'wide warn' : 'wide quiet'}>{Number.isInteger(m.health) ? `score ${m.health}` : NONE}</td>
                <td class="number" title={measured(m)}>{m.self ? 'self' : duration(m.rtt_ns)}</td>
                <td class={m.loss ? 'number warn' : 'number quiet'} title={measured(m)}>{m.probes || m.loss ? percent(m.loss) : NONE}</td>
                <td class="tags quiet">{isolated(tags(m))}</td>
              </tr>
            ))}
          </tbody>
        </table>
        {rows.length > limit && <button onClick={() => setLimit(2 * limit)}>Show more</button>}
      </div>
      <p class="note">
        {Math.min(limit, rows.length)} of {count(rows.length, filter ? 'matching member' : 'member')}.{' '}
        {at ? 'For the past, only states are kept. Addresses, groups and tags are the present ones.' : 'RTT and loss are measured from this member.'}
      </p>
    </Card>
  );
}

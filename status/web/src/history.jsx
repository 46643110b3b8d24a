// Latency and loss over time, and the strip that moves the page into the past.
import { useEffect, useState } from 'preact/hooks';
import { url, usePoll } from './api.js';
import { linked, linkedChoice, useLink } from './link.ts';
import { Card, Choice, Old, toneOf } from './parts.jsx';
import { NONE, clock, count, duration, iso, now, percent, span } from './words.js';

const SLOTS = 60;
const LENGTHS = [5, 60, 6 * 60, 24 * 60].map((minutes) => minutes * 60_000);

// firstLength is that of the link, or else one that covers the member's life.
export function firstLength(info) {
  const usual = LENGTHS.slice(0, 2).find((ms) => now() - Date.parse(info.started) < ms) ?? LENGTHS[2];
  return linkedChoice('history', LENGTHS, usual, span);
}

// useSeries returns slots that end at round times, so that their bars keep their heights between polls. The times
// of the axis are those of the slots, so it stops when no new ones arrive.
export function useSeries(length, ends, nudge) {
  const wanted = length / SLOTS;
  const end = () => Math.ceil(now() / wanted) * wanted;
  const path = url('history', { ...ends, since: `${length}ms`, slots: SLOTS, wait: '0s' });
  const poll = usePoll(path, () => Math.min(wanted / 2, 30_000, end() - now()), { nudge, address: () => `${path}&at=${iso(end())}` });
  const [before, until] = poll.data?.slice(-2).map((slot) => Date.parse(slot.until)) ?? [end() - wanted, end()];
  return { ...poll, step: until - before, until, from: until - SLOTS * (until - before) };
}

const probesOf = (slot) => slot.samples + slot.lost + slot.unanswered;

// lossOf counts an outage as complete loss. It is undefined for a slot without probes.
const lossOf = (slot) => (slot.unreachable ? 1 : probesOf(slot) ? 1 - slot.samples / probesOf(slot) : undefined);

// Bars has a bar for each slot that has a value. Its height stands for at least the value least, so that noise
// stays small.
function Bars({ title, tone, slots, value, write, least }) {
  const known = slots.map(value).filter((v) => v !== undefined);
  const highest = Math.max(0, ...known);
  const bar = (slot, i) => {
    const height = Math.max(0.05, value(slot) / Math.max(highest, least));
    const outage = tone === 'warn' && slot.unreachable;
    return (
      <rect class={outage ? 'bad' : value(slot) ? '' : 'zero'} x={i + 0.1} width="0.8" y={1 - height} height={height}>
        <title>{clock(slot.until)}: {outage ? 'no answer' : write(value(slot))}, {count(probesOf(slot), 'probe')}</title>
      </rect>
    );
  };
  return (
    <>
      <div class="note">{title} <b>{highest > 0 && 'up to '}{known.length ? write(highest) : NONE}</b></div>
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
        <Bars title="loss" tone="warn" slots={slots} value={lossOf} write={percent} least={0.05} />
        {children}
        <div class="times note">
          <span>{clock(series.from)}</span>
          <span>{clock((series.from + series.until) / 2)}</span>
          <span>{series.stale && series.data ? clock(series.time) : 'now'}</span>
        </div>
      </div>
    </div>
  );
}

export function History({ length, setLength, at, setAt, events, pending }) {
  const series = useSeries(length, {}, pending);
  const [first] = useState(length);
  useLink({ history: (at || length !== first || linked('history')) && span(length) });
  const slotOf = (time) => Math.ceil((time - series.from) / series.step);
  // The handle moves at once. The page follows when it rests, because each move costs the member a map.
  const [handle, setHandle] = useState(at);
  useEffect(() => setHandle(at), [at]);
  useEffect(() => {
    const timer = setTimeout(() => setAt(handle), 80);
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

// Latency and loss over time, and the strip that moves the page into the past.
import { useEffect, useState } from 'preact/hooks';
import { url, usePoll } from './api.js';
import { linked, linkedChoice, useLink } from './link.ts';
import { lossOf } from './matrix.js';
import { Card, Choice, Problem, toneOf } from './parts.jsx';
import { clock, count, duration, iso, now, percent, span } from './words.js';

const SLOTS = 60;
const LENGTHS = [5, 60, 6 * 60, 24 * 60].map((minutes) => minutes * 60_000);

// firstLength is that of the link, or else one that covers the member's life.
export function firstLength(info) {
  const usual = LENGTHS.slice(0, 2).find((ms) => now() - Date.parse(info.started) < ms) ?? LENGTHS[2];
  return linkedChoice('history', LENGTHS, usual, span);
}

// useSeries returns slots that end at round times, so that their bars keep their heights between polls.
export function useSeries(length, ends, nudge) {
  const step = length / SLOTS;
  const until = Math.ceil(now() / step) * step;
  const path = url('history', { ...ends, since: `${length}ms`, at: iso(until), slots: SLOTS, wait: '0s' });
  return { ...usePoll(path, () => Math.min(step / 2, 30_000), { nudge }), step, until, from: until - length };
}

// Bars has a bar for each slot. Its height stands for at least the value least, so that noise stays small.
function Bars({ title, tone, slots, value, write, least }) {
  const highest = Math.max(0, ...slots.map(value));
  const height = (slot) => value(slot) && Math.max(0.05, value(slot) / Math.max(highest, least));
  return (
    <>
      <div class="note">{title} <b>{highest > 0 && 'up to '}{write(highest)}</b></div>
      <svg class={tone} viewBox={`0 0 ${SLOTS} 1`} preserveAspectRatio="none" aria-hidden="true">
        {slots.map((slot, i) => (
          <rect x={i + 0.1} width="0.8" y={1 - height(slot)} height={height(slot)}>
            <title>{clock(slot.until)}: {write(value(slot))}, {count(slot.samples + slot.lost + slot.unanswered, 'probe')}</title>
          </rect>
        ))}
      </svg>
    </>
  );
}

export function Chart({ series, title, children }) {
  const slots = series.data ?? [];
  return (
    <>
      <Problem error={series.error} />
      <div class="chart">
        <Bars title={title} tone="latency" slots={slots} value={(s) => s.worst_ns ?? s.p50_ns ?? s.last_ns ?? 0} write={duration} least={1e6} />
        <Bars title="loss" tone="warn" slots={slots} value={lossOf} write={percent} least={0.05} />
        {children}
        <div class="times note">
          <span>{clock(series.from)}</span>
          <span>{clock((series.from + series.until) / 2)}</span>
          <span>now</span>
        </div>
      </div>
    </>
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
    if (slot > 0 && tones.get(slot) !== 'bad') tones.set(slot, toneOf(e.event));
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

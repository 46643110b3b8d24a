// The places and cells of GET /v1/map. The Go type status.Map explains the bytes.
import { NONE, age, clock, count, duration, isolated, percent, plain, range } from './words.js';

export const [UNREACHABLE, UNUSUAL, LAST, GUESSED, LOSSY, OUTAGE] = [1, 2, 4, 8, 16, 32];
export const NO_VALUE = 255;

export const nameOf = (place) => plain(place.member ?? place.group);
export const wayOf = (from, to) => isolated(`${nameOf(from)} → ${nameOf(to)}`);
export const placeOf = (member) => ({ group: member.group, member: member.name });
export const same = (a, b) => a.group === b.group && a.member === b.member;
export const holds = (outer, inner) => (outer.member ? outer.member === inner.member : `${inner.group}/`.startsWith(`${outer.group}/`));
export const overlap = (a, b) => holds(a, b) || holds(b, a);

function bytes(base64) {
  if (Uint8Array.fromBase64) return Uint8Array.fromBase64(base64);
  const text = atob(base64);
  return new Uint8Array(text.length).map((_, i) => text.charCodeAt(i));
}

// extent counts the cells that have a value, and finds the lowest and the highest.
function extent(values) {
  let [filled, lowest, highest] = [0, NO_VALUE, 0];
  for (let i = 0; i < values.length; i++) {
    if (values[i] === NO_VALUE) continue;
    filled++;
    lowest = Math.min(lowest, values[i]);
    highest = Math.max(highest, values[i]);
  }
  return { filled, lowest, highest };
}

export function decodeMap(m) {
  const places = m.places ?? [];
  const values = bytes(m.values);
  return { ...m, ...extent(values), places, n: places.length, values, marks: bytes(m.marks), probes: bytes(m.probes) };
}

export const probesOf = (cell) => cell.samples + cell.lost + cell.unanswered;

// lossOf is linkmap.Cell.Loss, but undefined if no probe counts.
export const lossOf = (cell) => (cell.samples + cell.lost ? cell.lost / (cell.samples + cell.lost) : undefined);

// showsOutage reports whether a cell says "outage" in place of its loss.
export const showsOutage = (map, i) => map.show === 'loss' && (map.marks[i] & OUTAGE) > 0 && map.values[i] === NO_VALUE;

// partlyFailed counts the failed members of a group that still answers, because its cells do not show them.
export const partlyFailed = (map, place) => (map.failed[place] < map.members[place] ? map.failed[place] : 0);

function valueText(map, i) {
  const v = map.values[i];
  if (v === NO_VALUE) return NONE;
  if (map.show === 'loss') return percent(map.cells ? lossOf(map.cells[i]) : (v / 240) ** 2);
  return duration(10_000 * 2 ** (v / 12));
}

// cellText is what fits into a cell.
export function cellText(map, i) {
  const marks = map.marks[i];
  if (marks & UNREACHABLE) return '×';
  if (showsOutage(map, i)) return 'outage';
  return (marks & GUESSED ? '≈' : '') + valueText(map, i) + (marks & (UNUSUAL | LOSSY) ? ' !' : '');
}

// cellLines says all that the map knows about a cell.
export function cellLines(map, i) {
  const [marks, c] = [map.marks[i], map.cells?.[i]];
  const lines = [];
  const [row, col] = [Math.floor(i / map.n), i % map.n];
  if (marks & UNREACHABLE) lines.push('no answer');
  if (row === col && map.places[row].member) return [...lines, 'a member does not probe itself'];
  for (const place of new Set([row, col])) {
    if (partlyFailed(map, place)) lines.push(`${map.failed[place]} of ${map.members[place]} members of ${nameOf(map.places[place])} failed`);
  }
  if (marks & UNUSUAL) lines.push('slower than usual');
  if (marks & LOSSY) lines.push('loses pings');
  if (marks & OUTAGE && !(marks & UNREACHABLE)) lines.push('had an outage: one end had failed for a time');
  // Loss leaves out an outage, so a low one would make the link look perfect.
  const misleads = marks & (UNREACHABLE | OUTAGE) && !(marks & LOSSY);
  if (marks & GUESSED) lines.push(`about ${valueText(map, i)}, estimated from network coordinates`);
  else if (c?.p50_ns) lines.push(`P50 ${duration(c.p50_ns)} · P90 ${duration(c.p90_ns)} · P99 ${duration(c.p99_ns)}`);
  else if (c?.last_ns) lines.push(`newest sample ${duration(c.last_ns)}`);
  else if (!c && map.values[i] !== NO_VALUE && !(misleads && map.show === 'loss')) lines.push(`${marks & LAST ? 'newest sample' : map.show.replace('p', 'P')} ${valueText(map, i)}`);
  if (c?.usual) lines.push(`usually ${range(c.usual)}`);
  if ((c?.samples || c?.lost) && !misleads) {
    const legs = c.lost_there || c.lost_back ? ` (${count(c.lost_there ?? 0, 'ping')} and ${count(c.lost_back ?? 0, 'ack')} lost)` : '';
    lines.push(`loss ${percent(lossOf(c))}${legs}`);
  }
  if (c?.unanswered) lines.push(`${count(c.unanswered, 'probe')} unanswered while a member was down`);
  const probes = c ? probesOf(c) : map.probes[i];
  lines.push(`${!c && probes === 255 ? 'at least ' : ''}${count(probes, 'probe')} in ${age(map.from, Date.parse(map.until))}`);
  if (c?.last_at) lines.push(`newest answer at ${clock(c.last_at)}`);
  return lines;
}

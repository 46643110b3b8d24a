// Numbers, times and names as text, in the same forms as the Go package internal/human.

export const NONE = '–';

let skew = 0;

// now is the member's time in ms, because the browser's clock may differ.
export const now = () => Date.now() + skew;
export const setNow = (time) => (skew = Date.parse(time) - Date.now());

export function duration(ns) {
  const ms = ns / 1e6;
  if (!ms) return NONE;
  if (ms < 999.5) return `${ms.toFixed(ms < 9.995 ? 2 : 0)}ms`;
  return ms < 9950 ? `${(ms / 1000).toFixed(1)}s` : span(ms);
}

// span writes ms in whole seconds, or in the two largest units.
export function span(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  const parts = [s / 86400, (s / 3600) % 24, (s / 60) % 60, s % 60].map((n, i) => (n >= 1 ? Math.floor(n) + 'dhms'[i] : ''));
  return parts.slice(parts.findIndex(Boolean)).slice(0, 2).join('') || '0s';
}

export const age = (time, at) => span((at ?? now()) - new Date(time));

export const iso = (ms) => (ms ? new Date(ms).toISOString() : null);

// clock writes local time, with the day unless that is today.
export function clock(time, exact) {
  const t = new Date(time);
  const day = t.toDateString() === new Date(now()).toDateString() ? '' : t.toDateString().slice(4, 11);
  return day + t.toTimeString().slice(0, 8) + (exact ? t.toISOString().slice(19, 23) : '');
}

export const percent = (share) => `${share > 0 && share < 0.0995 ? Math.max(0.1, 100 * share).toFixed(1) : Math.round(100 * share)}%`;

export const count = (n, noun) => `${n.toLocaleString('en')} ${noun}${n === 1 ? '' : 's'}`;

export const range = (usual) => `${duration(usual.low_ns)} to ${duration(usual.high_ns)}`;

// plain makes invisible characters visible, because a name could use them to reverse the text around it. A joiner
// between two characters outside of ASCII stays, because Persian, Indic scripts and emoji are spelled with them.
const INVISIBLE = /(?!(?<=[^\p{ASCII}\p{C}])\p{Join_Control}[^\p{ASCII}\p{C}])\p{C}/gu;
export const plain = (text) => text.replace(INVISIBLE, (c) => `\\u${c.codePointAt(0).toString(16).padStart(4, '0')}`);

const RIGHT_TO_LEFT = /[\p{sc=Hebrew}\p{sc=Arabic}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}\p{sc=Adlam}]/u;
const IN_WORD = '[^\\s,;:="()]';
const RTL_WORD = `(?<!${IN_WORD})${IN_WORD}*${RIGHT_TO_LEFT.source}${IN_WORD}*`;
const NO_LETTER = `(?:(?![\\p{L}→])${IN_WORD})`; // numbers and dashes take the direction of the words before them
const RTL_PHRASE = new RegExp(`${RTL_WORD}(?:(?: ${NO_LETTER}+)* ${RTL_WORD}| \\d${NO_LETTER}*(?!${IN_WORD}))*`, 'gu');

// isolated keeps the words that run from right to left from changing places with what stands beside them.
export const isolated = (text) => text.replace(RTL_PHRASE, '\u2068$&\u2069');

// prose is for a text that has names in it. The member escapes all joiners there, so plain decides anew.
export const prose = (text) => isolated(plain(text.replace(/\\u(200[cd])/g, (_, code) => String.fromCharCode(parseInt(code, 16)))));

export const sentence = (text) => `${prose(text[0].toUpperCase() + text.slice(1))}.`;

export const tags = (member) => plain(member.meta ?? Object.entries(member.tags ?? {}).map((tag) => tag.join('=')).join(', '));

// The view as the query of the page's address, so that a link, a reload, Back and Forward show the same.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

type Place = { group: string; member?: string };
type Ends = { from?: Place; to?: Place };

// A subject is what the details explain. From a link, a finding has only its id, which names
// a place, and since, which tells the faults there apart.
export type Subject = { member?: string; finding?: { id: string; since?: string } } & Ends;

type Value = string | number | boolean | null | undefined | string[];

// The address is the only store, so a part that appears late still finds its values.
export const linked = (key: string) => new URLSearchParams(location.search).get(key);
export const linkedAll = (key: string) => new URLSearchParams(location.search).getAll(key);

// linkedChoice returns the choice that the address names, or else the usual one. write gives the name of a choice.
export const linkedChoice = <T>(key: string, choices: T[], usual: T, write: (choice: T) => string = String) =>
  choices.find((choice) => write(choice) === linked(key)) ?? usual;

// linkedTime returns a time before now in ms, or null.
export function linkedTime(key: string, now: number) {
  const time = Date.parse(linked(key) ?? '');
  return time > 0 && time < now ? time : null;
}

function linkedPlace(key: string): Place | undefined {
  const group = linked(`${key}_group`);
  return group ? { group, member: linked(key) || undefined } : undefined;
}

const placeParams = (key: string, place?: Place) => ({ [key]: place?.member, [`${key}_group`]: place?.group });

export function linkedSubject(): Subject | undefined {
  const [member, id, from, to] = [linked('member'), linked('finding'), linkedPlace('from'), linkedPlace('to')] as const;
  if (member) return { member };
  if (id) return { finding: { id, since: linkedTime('finding_since', Infinity) ? linked('finding_since')! : undefined } };
  return from && to && { from, to };
}

export const subjectParams = ({ member, finding, from, to }: Subject = {}) => ({
  member, finding: finding?.id, finding_since: finding?.since, ...placeParams('from', from), ...placeParams('to', to),
});

// The cursor of the map is in the address only if it is not on the cell that the details explain.
export function linkedCursor(): Ends {
  const [from, to] = [linkedPlace('row'), linkedPlace('column')];
  return from || to ? { from, to } : { from: linkedPlace('from'), to: linkedPlace('to') };
}

export function cursorParams(cursor: Ends, subject: Subject = {}) {
  const write = ({ from, to }: Ends) => ({ ...placeParams('row', from), ...placeParams('column', to) });
  return write(JSON.stringify(write(cursor)) === JSON.stringify(write(subject)) ? {} : cursor);
}

// One listener serves all states, so that none is written back to the address before the others are read.
const readers = new Set<() => void>();
addEventListener('popstate', () => readers.forEach((read) => read()));

// useLinked is a state that read takes from the address, at first and after Back or Forward.
export function useLinked<T>(read: () => T) {
  const [value, setValue] = useState(read);
  const latest = useRef(read);
  latest.current = read;
  useLayoutEffect(() => {
    const reader = () => setValue(latest.current());
    readers.add(reader);
    return () => void readers.delete(reader);
  }, []);
  return [value, setValue] as const;
}

let stepping = false;

// step makes what the current event changes in the address a new entry of the browser's history.
export function step() {
  stepping = true;
  setTimeout(() => (stepping = false));
}

// useLink keeps these parameters in the address, and leaves out the empty ones.
export function useLink(params: Record<string, Value>) {
  useLayoutEffect(() => {
    const address = new URL(location.href);
    for (const [key, value] of Object.entries(params)) {
      const values = [value].flat().filter(Boolean).map(String);
      if (JSON.stringify(values) === JSON.stringify(linkedAll(key))) continue;
      address.searchParams.delete(key);
      for (const text of values) address.searchParams.append(key, text);
    }
    if (address.href === location.href) return;
    try {
      history[stepping ? 'pushState' : 'replaceState'](null, '', address);
    } catch {
      // Safari refuses more than a few changes a second. The page works without them.
    }
    stepping = false;
  }, [JSON.stringify(params)]);
}

// The view as the query of the page's address, so that a link or a reload shows the same.
import { useLayoutEffect } from 'preact/hooks';

type Place = { group: string; member?: string };

// A subject is what the details explain. From a link, a finding has only its id.
export type Subject = { member?: string; finding?: { id: string }; from?: Place; to?: Place };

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

export function linkedSubject(): Subject | undefined {
  const place = (side: string) => {
    const group = linked(`${side}_group`);
    return group ? { group, member: linked(side) || undefined } : undefined;
  };
  const [member, id, from, to] = [linked('member'), linked('finding'), place('from'), place('to')] as const;
  if (member) return { member };
  if (id) return { finding: { id } };
  return from && to && { from, to };
}

export const subjectParams = ({ member, finding, from, to }: Subject = {}) => ({
  member, finding: finding?.id, from: from?.member, from_group: from?.group, to: to?.member, to_group: to?.group,
});

// useLink keeps these parameters in the address, and leaves out the empty ones. It adds no step to the browser's history.
export function useLink(params: Record<string, Value>) {
  useLayoutEffect(() => {
    const address = new URL(location.href);
    for (const [key, values] of Object.entries(params)) {
      address.searchParams.delete(key);
      for (const value of [values].flat().filter(Boolean)) address.searchParams.append(key, String(value));
    }
    try {
      history.replaceState(null, '', address);
    } catch {
      // Safari refuses more than a few changes a second. The page works without them.
    }
  }, [JSON.stringify(params)]);
}

// The title of the tab. It begins with what is wrong, because a tab shows only a few letters.
import { useEffect, useState } from 'preact/hooks';
import { call } from './api.js';
import type { Status } from './group.tsx';
import type { Problem } from './problems.tsx';
import { count } from './words.js';

type Member = { state: string };
type State = { members: Member[]; findings: unknown[]; problems: Problem[]; offline: boolean; group?: Status };

const HIDDEN_PAUSE = 10_000; // ms

function alarm({ members, findings, problems, offline, group }: State) {
  const [failed, suspect] = ['failed', 'suspect'].map((state) => members.filter((m) => m.state === state).length);
  if (offline) return '✖ no answer';
  if (group?.no_lease) return '✖ no lease';
  if (failed) return `✖ ${failed} failed`;
  if (problems.length) return `✖ ${count(problems.length, 'problem')}`;
  if (findings.length) return `▲ ${count(findings.length, 'fault')}`;
  return suspect ? `▲ ${suspect} suspect` : '';
}

// useWhileHidden returns the state of the members while the tab is hidden and the page's own polls rest. It has no
// findings, because asking for them would keep the member collecting.
function useWhileHidden(hasView: boolean) {
  const [state, setState] = useState<State>();
  useEffect(() => {
    const look = async () => {
      if (!document.hidden) return;
      const [members, info]: [Member[]?, { problems?: Problem[] }?] = await Promise.all([call('members'), call('info')]).catch(() => []);
      const group: Status | undefined = members && hasView ? await call('view').catch(() => undefined) : undefined;
      if (document.hidden) setState({ members: members ?? [], findings: [], problems: info?.problems ?? [], offline: !members, group });
    };
    const forget = () => setState(undefined);
    const timer = setInterval(look, HIDDEN_PAUSE);
    document.addEventListener('visibilitychange', forget);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', forget);
    };
  }, [hasView]);
  return state;
}

// useTitle tells the state that the page shows, after the time if that is in the past. A hidden tab tells the present.
export function useTitle(name: string, shown: State, past: string | null, hasView = false) {
  const hidden = useWhileHidden(hasView);
  const title = [!hidden && past, alarm(hidden ?? shown), name, 'memberlist'].filter(Boolean).join(' · ');
  useEffect(() => {
    document.title = title;
  }, [title]);
}

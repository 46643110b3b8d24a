// The last member that runs has no second witness for a crash, so its findings and problems blame
// itself. If the ports of the others have refused connections, its network works, and the page says so.
import type { Problem } from './problems.tsx';

type Place = { group: string; member?: string };
type Finding = { symptom: string; since: string; text: string; where?: Place[] };
type Member = { name: string; group: string; state: string; since: string; self?: boolean; refused?: boolean };

const SHOWN_NAMES = 5;

// withRefusals blames the failed members in place of this one, if all their ports have refused connections.
export function withRefusals(f: Finding, members: Member[]): Finding {
  const blamesSelf = f.symptom === 'down' && members.some((m) => m.self && m.name === f.where?.[0].member);
  const failed = blamesSelf ? members.filter((m) => m.state === 'failed' && Date.parse(m.since) >= Date.parse(f.since)) : [];
  if (!failed.length || !failed.every((m) => m.refused)) return f;
  const more = failed.length > SHOWN_NAMES ? ` and ${failed.length - SHOWN_NAMES} more` : '';
  const names = failed.slice(0, SHOWN_NAMES).map((m) => m.name).join(', ') + more;
  return { ...f, text: `members ${names} are down: their ports refuse connections`, where: failed.map((m) => ({ group: m.group, member: m.name })) };
}

// withoutBlame drops the advice to check this member, if it is alone only because the others have ended.
// Its health score then cannot recover, because it has nobody to probe.
export function withoutBlame(problems: Problem[], members: Member[]): Problem[] {
  const others = members.filter((m) => !m.self && m.state !== 'left');
  if (!others.length || !others.every((m) => m.refused)) return problems;
  const remedy = 'Their ports refuse connections. Check that they run.';
  return problems.filter((p) => p.code !== 'degraded').map((p) => (p.code === 'isolated' ? { ...p, remedy } : p));
}

// The group with agreed views, if the program has one: its line and warnings, the marks of members, and its events.
import type { ComponentChildren } from 'preact';
import { count, prose, sentence } from './words.js';

type Voter = { name: string; in_reach: boolean; coordinator?: boolean };
type Change = { time: string; epoch: number; number: number; leader: string; joined?: string[]; left?: string[]; failed?: string[]; standby?: string[]; active?: string[] };

// Status is viewstatus.Status.
export type Status = {
  epoch: number; number: number; leader: string; voters?: Voter[]; spare: number; changes?: Change[];
  no_lease?: string; exposed?: string; store_error?: string; roster_error?: string;
  standby?: boolean; idle?: number; idle_keys?: string[]; overdue?: number; overdue_keys?: string[];
};

const NAMED = 5; // members for each reason of a change

function Warning({ tone, title, why }: { tone: string; title: string; why?: string }) {
  // Only the title is an alert, so that a screen reader does not speak for each change of the reason.
  return why ? <p class={`banner ${tone}`}><b role="alert">{title}</b> {sentence(why.replace(/(?<=.)\.$/, ''))}</p> : null;
}

// keyList names the first of that many keys. It is empty without any.
function keyList(total = 0, keys: string[] = []) {
  return total ? `${count(total, 'key')}: ${keys.map((key) => (key ? `"${key}"` : 'the leadership')).join(', ')}` : '';
}

const leaderText = (name: string) => (name ? `leader ${name}` : 'no leader');

export function Group({ group, children }: { group: Status; children?: ComponentChildren }) {
  const { number, leader, voters = [], spare } = group;
  const missing = voters.filter((v) => !v.in_reach).map((v) => prose(v.name));
  return (
    <section class="card agreed" aria-label="Agreed view">
      {children}
      <p>
        <b class={`state ${group.no_lease ? 'bad' : missing.length || !leader ? 'warn' : 'good'}`}>
          {number ? `View ${number}, ${leaderText(prose(leader))}` : 'No view yet'}
          {voters.length > 0 && `, ${voters.length - missing.length} of ${count(voters.length, 'voter')}`}.
        </b>{' '}
        <span class="quiet">
          {group.standby && 'This member is on standby. '}
          {missing.length > 0 && `Unreachable: ${missing.join(', ')}. `}
          {voters.length > 0 && (spare < 0 ? 'There is no quorum.' : `${spare || 'No'} more may fail.`)}
        </span>
      </p>
      <Warning tone="bad" title="This member has no lease." why={group.no_lease} />
      <Warning tone="bad" title="This member cannot write its state, and does not vote." why={group.store_error} />
      <Warning tone="bad" title="No member runs these jobs, because Own or Lead has returned here." why={keyList(group.idle, group.idle_keys)} />
      <Warning tone="warn" title="Cancelled jobs have outlasted Drain, and may run twice." why={keyList(group.overdue, group.overdue_keys)} />
      <Warning tone="warn" title="The group cannot recover from a lost quorum." why={group.roster_error} />
      <Warning tone="warn" title="Two leaders are possible." why={group.exposed} />
    </section>
  );
}

// marksOf returns a member's parts in the group. Without a lease this node cannot know who leads now.
export function marksOf(group: Status | undefined, name: string) {
  const seat = group?.voters?.find((v) => v.name === name);
  return [group?.leader === name && (group.no_lease ? 'last leader' : 'leader'), seat && 'voter', seat?.coordinator && 'coordinator'].filter(Boolean);
}

function describe(change: Change, epoch: number) {
  const reasons = (['failed', 'left', 'joined', 'standby', 'active'] as const).map((reason) => {
    const names = change[reason];
    return names ? `; ${names.slice(0, NAMED).join(', ')}${names.length > NAMED ? ` and ${names.length - NAMED} more` : ''} ${reason}` : '';
  });
  return `${change.number}${change.epoch === epoch ? '' : ' of an earlier epoch'}, ${leaderText(change.leader)}${reasons.join('')}`;
}

// withChanges returns the events and the group's last views, the newest first.
export function withChanges(events: { time: string }[], group?: Status) {
  if (!group?.changes) return events;
  const views = group.changes.map((c) => ({ id: `${c.epoch}/${c.number}`, time: c.time, event: 'view', text: describe(c, group.epoch) }));
  return [...views.reverse(), ...events].sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
}

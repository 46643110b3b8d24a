// What is broken, in words.
import { useMemo } from 'preact/hooks';
import { Old, timeShown } from './parts.jsx';
import { age, clock, count, prose, sentence, span } from './words.js';

// lengthOf writes ns in whole minutes, unless it is less than one.
const lengthOf = (ns) => span(ns > 60e9 ? Math.round(ns / 60e9) * 60_000 : ns / 1e6);

const FETCHING = ['quiet', 'Fetching the members’ probes…'];

// summary returns the tone, headline and explanation for a page without findings. Only evidence makes it good.
function summary({ info, poll, roster, problems, alone, unknown, at }) {
  const report = poll.data;
  if (info.map === 'off') return ['quiet', 'The map is switched off on this member.', 'Open the page of another one, or start this one with -map on-demand.'];
  if (unknown) return ['quiet', 'The state of the cluster is not known.'];
  if (alone) return ['quiet', 'This member is alone.', `The map appears when another member joins ${info.addr}.`];
  if (!report || poll.loading || roster.loading) return FETCHING;
  if (report.unjudged) return ['quiet', 'This member was not looking for faults at that time, or no longer keeps them.', 'The map still shows the probes. With -map always it looks all the time.'];
  if (report.coverage.pending > report.coverage.logs) return FETCHING;
  // A member stays failed for a day, and its finding lasts for an hour.
  const failed = roster.data.filter((m) => m.state === 'failed').length;
  if (failed) return ['bad', `${count(failed, 'member')} ${at ? 'had' : failed > 1 ? 'have' : 'has'} failed.`, 'The probes point to no other fault.'];
  if (problems.length && !at) return ['quiet', 'The probes point to no host, group or link.', 'This member has a problem of its own, so compare the page of another one.'];
  if (at) return ['good', 'No fault was found at that time.'];
  const basis = `Based on ${report.history_ns ? `${lengthOf(report.history_ns)} of` : 'the'} probes from ${count(report.coverage.logs, 'member')}.`;
  const suspects = roster.data.filter((m) => m.state === 'suspect').length;
  if (suspects) return ['quiet', `No fault found so far, but ${count(suspects, 'member')} ${suspects > 1 ? 'are' : 'is'} suspect.`, basis];
  return report.more_history ? ['quiet', 'No fault found so far.', basis] : ['good', 'No fault found.', basis];
}

// timeOf says how old a finding is. Loss or a slowdown may be older than the map that has noticed it.
function timeOf({ symptom, since }, at) {
  if (symptom === 'down') return `Since ${clock(since)}, for ${age(since, at)}.`;
  return `Noticed at ${clock(since)}, ${age(since, at)} ${at ? 'earlier' : 'ago'}.`;
}

export function Findings(props) {
  const { poll, findings, at, show, explain } = props;
  const [tone, headline, more] = summary(props);
  // A screen reader speaks when a finding comes or goes, but not for each change of its numbers.
  const spoken = useMemo(() => findings.map((f) => sentence(f.text)).join(' ') || headline, [findings.map((f) => f.id + f.symptom).join() || headline]);
  return (
    <section class="findings" aria-label="Findings" aria-busy={findings.length > 0 && poll.loading}>
      <p class="unseen" role="status">{spoken}</p>
      <ul>
        {findings.map((f, i) => (
          <li key={f.id} class={`finding state ${f.symptom === 'down' ? 'bad' : 'warn'}`}>
            <p><b id={`finding-${i}`}>{sentence(f.text)}</b> <span class="quiet since">{timeOf(f, timeShown(poll, at))}</span></p>
            <button aria-describedby={`finding-${i}`} onClick={() => show(f)}>Show</button>
            <button aria-describedby={`finding-${i}`} onClick={() => explain({ finding: f })}>Why</button>
          </li>
        ))}
        {!findings.length && <li class={`summary state ${tone}`}><p><b>{headline}</b> <span class="quiet">{more}</span></p></li>}
      </ul>
      <Old poll={poll} />
      {poll.data?.failures_since && <p class="note">This member knows of failures only since {clock(poll.data.failures_since)}.</p>}
      {!at && poll.data?.more_history && <p class="note">Still reading the history. A slowdown that began earlier may yet appear.</p>}
      {!at && poll.data && <Coverage {...poll.data.coverage} />}
    </section>
  );
}

function Coverage({ members, logs, pending, ambiguous }) {
  const missing = members - logs - pending;
  return (
    <>
      {missing > 0 && <p class="note">The probe logs of {missing} of {count(members, 'member')} are missing: they are unreachable, or run another implementation. The map has the probes to them, but not from them.</p>}
      {ambiguous && <p class="note">Probes to {prose(ambiguous.join(', '))} are left out, because these names have the same hash.</p>}
    </>
  );
}

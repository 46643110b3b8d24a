// The panel that explains one subject: a member, a finding, or the cell from one place to another.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { call, url, usePoll } from './api.js';
import { Chart, lengthFor, useSeries } from './history.jsx';
import { cellLines, holds, overlap, placeOf, same, wayOf } from './matrix.js';
import { measured } from './members.jsx';
import { Old, State } from './parts.jsx';
import { withRefusals } from './refusals.ts';
import { MOST_WATCHES } from './watches.jsx';
import { clock, count, duration, iso, isolated, now, percent, plain, prose, range, sentence, tags } from './words.js';

const SHOWN_BREAKS = 3;

export function Details({ subject, close, ...page }) {
  const panel = useRef();
  useLayoutEffect(() => panel.current.focus(), [subject]);
  const [title, Body] = subject.member ? [plain(subject.member), Member] : subject.finding ? ['Why', Finding] : [wayOf(subject.from, subject.to), Cell];
  return (
    <section class="card details" aria-label="Details" tabIndex={-1} ref={panel} onKeyDown={(e) => e.key === 'Escape' && close()}>
      <div class="bar">
        <h2>{title}</h2>
        {page.at && <span class="note">at {clock(page.at)}</span>}
        <button onClick={close}>Close</button>
      </div>
      <Body key={JSON.stringify([subject, page.at])} {...subject} {...page} />
    </section>
  );
}

// at is a time as text, or null for the present.
const useExplanation = (member, at) => usePoll(member && url('explain', { member, at }), () => 2000);

// end returns the parameter of GET /v1/history for one end of a way.
const end = (side, place) => (place?.member ? { [side]: place.member } : { [`${side}_group`]: place?.group });

function Timeline({ of: m }) {
  return (
    <>
      <h3>Evidence about {plain(m.name)}</h3>
      {m.cause && <p>Cause: {prose(m.cause)}.</p>}
      {!m.evidence.length && <p class="quiet">None is kept.</p>}
      <ol class="timeline">
        {m.summary.map((e) => <li><time class="quiet">{clock(e.at, true)}</time> <span>{prose(e.text)}</span></li>)}
      </ol>
    </>
  );
}

function Related({ findings = [], explain }) {
  return findings.map((finding) => <p key={finding.id}>{sentence(finding.text)} <button onClick={() => explain({ finding })}>Why</button></p>);
}

function Member({ member, members, at, watches, explain }) {
  const poll = useExplanation(member, iso(at));
  const m = poll.data;
  if (!m) return <Old poll={poll} />;
  const obstacle =
    (watches.running.includes(member) && 'This page watches it.') ||
    (watches.running.length >= MOST_WATCHES && `A page watches ${MOST_WATCHES} members at most.`);
  const labels = at ? [] : [m.addr, plain(m.group), tags(m)]; // the member keeps only the present ones
  return (
    <>
      <Old poll={poll} />
      <p><State is={m.state} /> {m.state === 'unknown' ? '(its state of that time is no longer kept)' : `since ${clock(m.since)}`} <span class="quiet">{labels.filter(Boolean).map((text) => ` · ${isolated(text)}`)}</span></p>
      {m.probes > 0 && <p>RTT {duration(m.rtt_ns)}, loss {percent(m.loss)} <span class="quiet">({measured(m)})</span></p>}
      {m.health > 0 && <p>Its local health score is {m.health} (0 is best).</p>}
      {m.held_until && <p>It is back, but hidden until {clock(m.held_until)}, because it is flapping.</p>}
      <Related findings={m.findings?.map((f) => withRefusals(f, members))} explain={explain} />
      <Timeline of={m} />
      {!m.self && !at && ['alive', 'suspect'].includes(m.state) && (
        <p>
          <button aria-disabled={!!obstacle} onClick={() => obstacle || watches.start(member)}>Watch</button>{' '}
          <span class="note">{obstacle || 'Pings it continuously while this tab is visible.'}</span>
        </p>
      )}
    </>
  );
}

// names reports whether a link, which may lack since, names the finding f.
const names = (link) => (f) => f?.id === link.id && (!link.since || f.since === link.since);

function Finding(props) {
  const { finding, findings, report, at } = props;
  const poll = usePoll(url('findings', { ended: finding.id, since: finding.since, at: iso(at), wait: '0s' }), () => 2000);
  const current = findings.find(poll.data?.lasts ? names({ id: finding.id }) : names(finding));
  if (!current) return <Ended {...props} poll={poll} />;
  return (
    <>
      <Old poll={report} />
      <p><b>{sentence(current.text)}</b></p>
      <Breaks poll={poll} />
      <Reasons {...props} f={current} at={iso(at)} until={at} />
    </>
  );
}

function Breaks({ poll }) {
  const all = poll.data?.breaks ?? [];
  const last = all.slice(-SHOWN_BREAKS).map((b) => `from ${clock(b.from)} to ${clock(b.until)}`);
  return all.length > 0 && <p class="breaks">It had {count(all.length, 'break')}: {all.length > last.length && '… '}{last.join(', ')}.</p>;
}

// Ended explains a finding that does not hold at the chosen time, with the evidence from when it was worst.
function Ended(props) {
  const { finding, poll, events, at } = props;
  const f = poll.data?.ended;
  const then = usePoll(f?.symptom === 'down' && url('members', { at: f.worst }), () => 30_000);
  if (!poll.data || poll.data.lasts) return <Old poll={poll} />;
  if (!f) {
    // The finding of a link-slow event is in that event only.
    const told = finding.text ? finding : events.map((e) => e.finding).find(names(finding));
    const absent = `This is not among the ${at ? 'findings of that time' : 'current findings'}`;
    if (!told) return <p class="quiet">{absent}: {prose(finding.id)}. This member has no earlier record of it.</p>;
    return (
      <>
        <p><b>{sentence(told.text)}</b> <span class="quiet">{absent}. It dates from {clock(told.since)}.</span></p>
        {told.symptom !== 'down' && <Reasons {...props} f={told} until={at} />}
      </>
    );
  }
  const members = then.data ?? [];
  const worst = withRefusals(f, members);
  return (
    <>
      <Old poll={poll} />
      <p class="ended">
        {f.until ? `This finding ended at ${clock(f.until)}.` : `This finding was last seen at ${clock(f.last_seen)}. Then this member stopped looking for faults.`}{' '}
        It dates from {clock(f.since)}, and said at its worst:
      </p>
      <p><b>{sentence(worst.text)}</b></p>
      <Breaks poll={poll} />
      <Reasons {...props} f={worst} at={f.worst} until={Date.parse(f.until ?? f.last_seen)} members={members} />
    </>
  );
}

// Reasons shows the evidence for the finding f. members are those of the time at. Its chart ends at until, or now.
function Reasons({ f, at, until, members, info, explain }) {
  const length = lengthFor((until ?? now()) - Date.parse(f.since));
  const failed = f.symptom === 'down' ? members.filter((m) => m.state === 'failed') : [];
  const inside = (m) => f.where?.some((place) => holds(place, placeOf(m)));
  const cutOffHere = members.some((m) => m.self && inside(m)); // then the members outside have failed
  const victims = failed.filter((m) => cutOffHere || inside(m));
  const first = useExplanation(victims[0]?.name, at);
  return (
    <>
      {f.symptom === 'loss' && <p>The map noticed this at {clock(f.since)}. {percent(f.loss)} of the last {count(f.samples, 'probe')} there got no answer to their first ping. No other host, group or link explains that better.</p>}
      {f.symptom === 'slow' && <p>The map noticed this at {clock(f.since)}. The median of {count(f.samples, 'probe')} is {duration(f.rtt_ns)}, and usually {range(f.usual)}. The finding ends when the median has been normal for a while.</p>}
      {victims.length > 0 && (
        <p>
          {count(victims.length, 'member')} failed:{' '}
          {victims.slice(0, 12).map((m) => <><button class="link" onClick={() => explain({ member: m.name })}>{plain(m.name)}</button>{' '}</>)}
          {victims.length > 12 && '…'}
        </p>
      )}
      {victims.length > 0 && <Old poll={first} />}
      {victims.length > 0 ? first.data && <Timeline of={first.data} /> : info.map !== 'off' && <Way from={f.other?.[0]} to={f.where?.[0]} length={length} at={until} />}
    </>
  );
}

function Way({ from, to, length, at }) {
  return <Chart title={to ? 'P50' : 'worst P50'} series={useSeries(length, { ...end('from', from), ...end('to', to) }, { at })} />;
}

function Cell({ from, to, map: poll, findings, members, length, at, explain }) {
  const map = poll.data;
  const [result, setResult] = useState('');
  const [row, col] = [from, to].map((place) => map?.places.findIndex((p) => same(p, place)));
  const touches = (places, place) => !places || places.some((p) => overlap(p, place));
  const related = findings.filter((f) => (touches(f.where, from) && touches(f.other, to)) || (touches(f.where, to) && touches(f.other, from)));
  // One member stands for a group, a live one if there is one.
  const pick = (place, except) => {
    const all = members.filter((m) => m !== except && holds(place, placeOf(m)));
    return all.find((m) => m.state === 'alive') ?? all[0];
  };
  const a = pick(from);
  const b = pick(to, a);
  const measure = () => {
    setResult('Measuring…');
    call(url('between', { from: a.name, to: b.name })).then((path) => path.text, (error) => error.message).then((text) => setResult(`${clock(now())}: ${prose(text)}`));
  };
  return (
    <>
      <Old poll={poll} />
      <Related findings={related} explain={explain} />
      {row >= 0 && col >= 0 && <ul>{cellLines(map, row * map.n + col).map((line) => <li>{line}</li>)}</ul>}
      <Way {...{ from, to, length, at }} />
      {a && b && <p><button onClick={measure}>Measure now</button> <span class="note">Asks {plain(a.name)} to ping {plain(b.name)}.</span></p>}
      <p role="status">{result}</p>
    </>
  );
}

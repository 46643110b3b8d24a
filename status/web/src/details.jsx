// The panel that explains one subject: a member, a finding, or the cell from one place to another.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { call, url, usePoll } from './api.js';
import { Chart, useSeries } from './history.jsx';
import { cellLines, holds, nameOf, overlap, placeOf, same } from './matrix.js';
import { measured } from './members.jsx';
import { Problem, State } from './parts.jsx';
import { MOST_WATCHES } from './watches.jsx';
import { clock, count, duration, now, percent, plain, range, sentence, tags } from './words.js';

export function Details({ subject, close, ...page }) {
  const panel = useRef();
  useLayoutEffect(() => panel.current.focus(), [subject]);
  const [title, Body] = subject.member ? [plain(subject.member), Member] : subject.finding ? ['Why', Finding] : [`${nameOf(subject.from)} → ${nameOf(subject.to)}`, Cell];
  return (
    <section class="card details" aria-label="Details" tabIndex={-1} ref={panel} onKeyDown={(e) => e.key === 'Escape' && close()}>
      <div class="bar">
        <h2>{title}</h2>
        <button onClick={close}>Close</button>
      </div>
      <Body key={JSON.stringify(subject)} {...subject} {...page} />
    </section>
  );
}

const useExplanation = (member) => usePoll(member && url('explain', { member }), () => 2000);

// end returns the parameter of GET /v1/history for one end of a way.
const end = (side, place) => (place?.member ? { [side]: place.member } : { [`${side}_group`]: place?.group });

function Timeline({ of: m }) {
  return (
    <>
      <h3>Evidence about {plain(m.name)}</h3>
      {m.cause && <p>Cause: {plain(m.cause)}.</p>}
      {!m.evidence.length && <p class="quiet">Nothing is recorded.</p>}
      <ol class="timeline">
        {m.summary.map((e) => <li><time class="quiet">{clock(e.at, true)}</time> <span>{plain(e.text)}</span></li>)}
      </ol>
    </>
  );
}

function Related({ findings = [], explain }) {
  return findings.map((finding) => <p key={finding.id}>{sentence(finding.text)} <button onClick={() => explain({ finding })}>Why</button></p>);
}

function Member({ member, info, watches, setWatches, explain }) {
  const { data: m, error } = useExplanation(member);
  if (!m) return <Problem error={error} />;
  const obstacle =
    (!info.writable && 'Watching needs the token.') ||
    (watches.includes(member) && 'This page watches it.') ||
    (watches.length >= MOST_WATCHES && `A page watches ${MOST_WATCHES} members at most.`);
  return (
    <>
      <Problem error={error} />
      <p><State is={m.state} /> since {clock(m.since)} <span class="quiet">{[m.addr, plain(m.group), tags(m)].filter(Boolean).map((text) => ` · ${text}`)}</span></p>
      {m.probes > 0 && <p>RTT {duration(m.rtt_ns)}, loss {percent(m.loss)} <span class="quiet">({measured(m)})</span></p>}
      {m.health > 0 && <p>Its local health score is {m.health} (0 is best).</p>}
      {m.held_until && <p>It is back, but hidden until {clock(m.held_until)}, because it is flapping.</p>}
      <Related findings={m.findings} explain={explain} />
      <Timeline of={m} />
      {!m.self && (
        <p>
          <button aria-disabled={!!obstacle} onClick={() => obstacle || setWatches([...watches, member])}>Watch</button>{' '}
          <span class="note">{obstacle || 'Pings it continuously while this tab is visible.'}</span>
        </p>
      )}
    </>
  );
}

function Finding({ finding, findings, members, info, length, explain }) {
  const current = findings.find((f) => f.id === finding.id);
  const seen = useRef(finding);
  const f = (seen.current = current ?? seen.current);
  const failed = f.symptom === 'down' ? members.filter((m) => m.state === 'failed') : [];
  const inside = (m) => f.where?.some((place) => holds(place, placeOf(m)));
  const cutOffHere = members.some((m) => m.self && inside(m)); // then the members outside have failed
  const victims = failed.filter((m) => cutOffHere || inside(m));
  const { data: first } = useExplanation(victims[0]?.name);
  if (!f.text) return <p class="quiet">This is not among the current findings: {plain(f.id)}.</p>;
  return (
    <>
      <p><b>{sentence(f.text)}</b> {!current && <span class="quiet">This is not among the current findings.</span>}</p>
      {f.symptom === 'loss' && <p>The map noticed this at {clock(f.since)}. Lately, {percent(f.loss)} of {count(f.samples, 'probe')} there got no answer to their first ping. No other host, group or link explains that better.</p>}
      {f.symptom === 'slow' && <p>The map noticed this at {clock(f.since)}. The median of {count(f.samples, 'probe')} is {duration(f.rtt_ns)}, and usually {range(f.usual)}. The finding ends when the median has been normal for a while.</p>}
      {victims.length > 0 && (
        <p>
          {count(victims.length, 'member')} failed:{' '}
          {victims.slice(0, 12).map((m) => <><button class="link" onClick={() => explain({ member: m.name })}>{plain(m.name)}</button>{' '}</>)}
          {victims.length > 12 && '…'}
        </p>
      )}
      {victims.length > 0 ? first && <Timeline of={first} /> : info.map !== 'off' && <Way from={f.other?.[0]} to={f.where?.[0]} length={length} />}
    </>
  );
}

function Way({ from, to, length }) {
  return <Chart title={to ? 'P50' : 'worst P50'} series={useSeries(length, { ...end('from', from), ...end('to', to) })} />;
}

function Cell({ from, to, map, findings, members, length, explain }) {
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
    call(url('between', { from: a.name, to: b.name })).then((path) => path.text, (error) => error.message).then((text) => setResult(`${clock(now())}: ${plain(text)}`));
  };
  return (
    <>
      <Related findings={related} explain={explain} />
      {row >= 0 && col >= 0 && <ul>{cellLines(map, row * map.n + col).map((line) => <li>{line}</li>)}</ul>}
      <Way {...{ from, to, length }} />
      {a && b && <p><button onClick={measure}>Measure now</button> <span class="note">Asks {plain(a.name)} to ping {plain(b.name)}.</span></p>}
      <p role="status">{result}</p>
    </>
  );
}

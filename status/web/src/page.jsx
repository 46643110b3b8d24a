// The page: its header, the state that the cards share, and their layout.
import { render } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { remember, setToken, url, useEvents, usePoll } from './api.js';
import { Details } from './details.jsx';
import { Events } from './events.jsx';
import { Faults } from './faults.jsx';
import { Findings } from './findings.jsx';
import { Group, withChanges } from './group.tsx';
import { History, firstLength } from './history.jsx';
import { cursorParams, linkedSubject, linkedTime, step, subjectParams, useLink, useLinked } from './link.ts';
import { MapCard, firstView, useMap, viewOf } from './map.jsx';
import { Members, STATES } from './members.jsx';
import { Choice, Old, toneOf } from './parts.jsx';
import { Problems } from './problems.tsx';
import { withRefusals, withoutBlame } from './refusals.ts';
import { useTitle } from './title.ts';
import { Watches, useWatches } from './watches.jsx';
import { age, clock, count, iso, now, plain, sentence, setNow } from './words.js';

function Page() {
  const [logins, setLogins] = useState(0);
  const decode = (info) => {
    setNow(info.now);
    return info;
  };
  const { data: info, error, late } = usePoll('info', () => 1000, { decode, nudge: logins });
  if (info && error?.status !== 401) return <Cluster info={info} error={error} late={late} />;
  return (
    <>
      <Header />
      <main>{error?.status === 401 ? <Login error={error} retry={() => setLogins(logins + 1)} /> : <Waiting error={error} />}</main>
    </>
  );
}

function Waiting({ error }) {
  if (error?.status !== 403) return <p class="empty" role="status">{error ? `${sentence(error.message)} Trying again…` : 'Connecting…'}</p>;
  return (
    <div class="card login">
      <h2>The member refuses to show its data</h2>
      <p role="alert">{sentence(error.message)}</p>
    </div>
  );
}

function Login({ error, retry }) {
  const [outdated, setOutdated] = useState(); // the error from before the last try
  const submit = (e) => {
    e.preventDefault();
    setToken(e.target.token.value.trim());
    e.target.reset();
    setOutdated(error);
    retry();
  };
  const wrong = error !== outdated && (error.hadToken || outdated);
  return (
    <form class="card login" onSubmit={submit}>
      <h2>This page needs a token</h2>
      <p>An agent keeps it in its <code>-token-file</code>, or prints it in a link at its start. In a program it is <code>Options.Token</code>.</p>
      <p><input name="token" type="password" aria-label="Token" autocomplete="current-password" required /> <button>Open</button></p>
      {wrong && <p class="bad" role="alert">The token is wrong, or has changed.</p>}
    </form>
  );
}

function Header({ info, offline, roster = {} }) {
  const members = roster.data ?? [];
  const [theme, setTheme] = useState(() => remember('localStorage', 'theme') ?? 'auto');
  useLayoutEffect(() => {
    document.documentElement.dataset.theme = remember('localStorage', 'theme', theme);
  }, [theme]);
  const counts = STATES.map((state) => [state, members.filter((m) => m.state === state).length]).filter(([, n]) => n);
  return (
    <header class={offline ? 'offline' : ''} aria-busy={roster.loading}>
      <h1><img src="icon.svg" alt="" /> memberlist{info?.title && ` · ${info.title}`}</h1>
      <span class="quiet seen">{info && `seen from ${plain(info.name)}`}</span>
      {members.length > 0 && <span>{count(members.length, 'member')}</span>}
      {counts.map(([state, n]) => <span class={`state ${toneOf(state)}`}>{n.toLocaleString('en')} {state}</span>)}
      {roster.stale && roster.data && <span class="old bad">as of {clock(roster.time)}</span>}
      <Choice label="Colours" value={theme} options={['auto', 'light', 'dark'].map((name) => [name, `◐ ${name}`])} onChange={setTheme} />
    </header>
  );
}

function Cluster({ info, error: outage, late }) {
  const offline = outage?.message ?? (late && 'the member does not answer');
  const [at, setAt] = useLinked(() => linkedTime('at', now())); // the moment that the page shows; null is now
  const [length, setLength] = useLinked(() => firstLength(info)); // of the history
  const [view, setView] = useLinked(() => firstView(info));
  const [subject, setSubject] = useLinked(linkedSubject); // of the details
  const watches = useWatches();
  const opener = useRef(); // gets the focus back from the details

  const [events, listening] = useEvents(!outage);
  const nudge = events.find((e) => !e.topic)?.id;
  const roster = usePoll(url('members', { at: iso(at) }), (all) => Math.max(1000, 3 * all.length), { nudge });
  const members = roster.data ?? [];
  const problems = withoutBlame(info.problems ?? [], at ? [] : members);
  const alone = !at && members.length === 1;
  const hasMap = info.map !== 'off' && !alone;
  const report = usePoll(hasMap && url('findings', { at: iso(at), wait: '0s' }), () => 1000);
  const findings = ((hasMap && report.data?.findings) || []).map((f) => withRefusals(f, members));
  const map = useMap(hasMap, view, at);
  const agreed = usePoll(info.has_view && 'view', () => 1000, { nudge });
  const group = info.has_view ? agreed.data : undefined;
  const shownGroup = at ? undefined : group; // for the past, only its changes are known

  useLink({ at: iso(at), ...subjectParams(subject), ...cursorParams(view, subject) });
  const unknown = offline || roster.stale || report.stale;
  useTitle(info.title || plain(info.name), { members, findings, problems: at ? [] : problems, offline: unknown, group: shownGroup }, at && `at ${clock(at)}`, info.has_view);
  const explain = (next) => {
    if (!document.activeElement.closest('.details')) opener.current = document.activeElement;
    step();
    setSubject(next);
  };
  const backToNow = () => {
    step();
    setAt(null);
  };
  const close = () => {
    step();
    setSubject();
    opener.current?.focus();
  };
  const show = (finding) => {
    step();
    setView(viewOf(finding, info, at));
    document.getElementById('twin')?.focus();
  };
  return (
    <>
      <Header {...{ info, roster, offline }} />
      <main class={offline ? 'offline' : ''}>
        {offline && <p class="banner bad" role="alert"><b>{sentence(offline)}</b> The data below is from {clock(info.now)} or earlier. The page keeps trying.</p>}
        {!offline && <Problems name={info.name} problems={problems} />}
        {at && <p class="banner past"><b>Looking back at {clock(at)}</b>, {age(at)} ago. <button onClick={backToNow}>Back to now</button></p>}
        {info.faults && <Faults />}
        {info.has_view && !offline && agreed.stale && <p class="banner bad" role="alert"><b>The group does not answer.</b> Its view and leader may have changed.</p>}
        {shownGroup && <Group group={shownGroup}><Old poll={agreed} /></Group>}
        <Findings poll={report} {...{ info, roster, findings, problems, alone, unknown, at, show, explain }} />
        <Watches own={watches} at={at} />
        <div class="halves">
          {hasMap && <div><MapCard poll={map} {...{ info, findings, view, setView, subject, explain }} /></div>}
          <div>
            {subject && <Details {...{ subject, close, info, at, map, report, members, findings, events, length, watches, explain }} />}
            {hasMap && <History pending={map.data?.coverage.pending} {...{ length, setLength, at, setAt, events }} />}
            <Events events={withChanges(events, group)} {...{ info, listening, at, explain }} />
          </div>
        </div>
        <Members group={agreed.stale ? undefined : shownGroup} poll={roster} {...{ members, at, explain }} />
      </main>
      <footer class="note">Times are in {TIME_ZONE}. <a href="licenses.txt">Licences</a></footer>
    </>
  );
}

const TIME_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

render(<Page />, document.getElementById('page'));

// The page: its header, the state that the cards share, and their layout.
import { render } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { remember, url, useEvents, usePoll } from './api.js';
import { Details } from './details.jsx';
import { Events } from './events.jsx';
import { Faults } from './faults.jsx';
import { Findings } from './findings.jsx';
import { Group, withChanges } from './group.tsx';
import { History, firstLength } from './history.jsx';
import { linkedSubject, linkedTime, subjectParams, useLink } from './link.ts';
import { MapCard, firstView, useMap, viewOf } from './map.jsx';
import { Members, STATES } from './members.jsx';
import { Choice, toneOf } from './parts.jsx';
import { Problems } from './problems.tsx';
import { useTitle } from './title.ts';
import { Watches } from './watches.jsx';
import { age, clock, count, iso, now, plain, sentence, setNow } from './words.js';

function Page() {
  const decode = (info) => {
    setNow(info.now);
    return info;
  };
  const { data: info, error, late } = usePoll('info', () => 1000, { decode });
  if (info && error?.status !== 401) return <Cluster info={info} error={error} late={late} />;
  return (
    <>
      <Header />
      <main>{error?.status === 401 ? <Login /> : <p class="empty" role="status">{error ? `${sentence(error.message)} Trying again…` : 'Connecting…'}</p>}</main>
    </>
  );
}

function Login() {
  const submit = (e) => {
    e.preventDefault();
    location.replace(`#token=${encodeURIComponent(e.target.token.value.trim())}`);
    e.target.reset();
  };
  return (
    <form class="card login" onSubmit={submit}>
      <h2>The token is missing or wrong</h2>
      <p>An agent keeps it in its <code>-token-file</code>. In a program it is <code>Options.Token</code>.</p>
      <p><input name="token" type="password" aria-label="Token" autocomplete="off" required /> <button>Open</button></p>
    </form>
  );
}

function Header({ info, offline, members = [] }) {
  const [theme, setTheme] = useState(() => remember('localStorage', 'theme') ?? 'auto');
  useLayoutEffect(() => {
    document.documentElement.dataset.theme = remember('localStorage', 'theme', theme);
  }, [theme]);
  const counts = STATES.map((state) => [state, members.filter((m) => m.state === state).length]).filter(([, n]) => n);
  return (
    <header class={offline ? 'offline' : ''}>
      <h1><img src="icon.svg" alt="" /> memberlist{info?.title && ` · ${info.title}`}</h1>
      <span class="quiet seen">{info && `seen from ${plain(info.name)}`}</span>
      {members.length > 0 && <span>{count(members.length, 'member')}</span>}
      {counts.map(([state, n]) => <span class={`state ${toneOf(state)}`}>{n.toLocaleString('en')} {state}</span>)}
      <Choice label="Colours" value={theme} options={['auto', 'light', 'dark'].map((name) => [name, `◐ ${name}`])} onChange={setTheme} />
    </header>
  );
}

function Cluster({ info, error: outage, late }) {
  const offline = outage?.message ?? (late && 'the member does not answer');
  const [at, setAt] = useState(() => linkedTime('at', now())); // the moment that the page shows; null is now
  const [length, setLength] = useState(() => firstLength(info)); // of the history
  const [view, setView] = useState(() => firstView(info));
  const [subject, setSubject] = useState(linkedSubject); // of the details
  const [watches, setWatches] = useState([]);
  const opener = useRef(); // gets the focus back from the details

  const events = useEvents(!outage);
  const nudge = events.find((e) => !e.topic)?.id;
  const { data: members = [], error } = usePoll(url('members', { at: iso(at) }), (all) => Math.max(1000, 3 * all.length), { nudge });
  const problems = info.problems ?? [];
  const alone = !at && members.length === 1;
  const hasMap = info.map !== 'off' && !alone;
  const report = usePoll(hasMap && url('findings', { at: iso(at), wait: '0s' }), () => 1000);
  const findings = (hasMap && report.data?.findings) || [];
  const map = useMap(hasMap, view, at);
  const agreed = usePoll(info.has_view && 'view', () => 1000, { nudge });
  const group = info.has_view ? agreed.data : undefined;
  const shownGroup = at ? undefined : group; // for the past, only its changes are known

  useLink({ at: iso(at), ...subjectParams(subject) });
  useTitle(info.title || plain(info.name), { members, findings, problems: at ? [] : problems, offline, group: shownGroup }, at && `at ${clock(at)}`, info.has_view);
  const explain = (next) => {
    if (!document.activeElement.closest('.details')) opener.current = document.activeElement;
    setSubject(next);
  };
  const close = () => {
    setSubject();
    opener.current?.focus();
  };
  const show = (finding) => {
    setView(viewOf(finding, info, at));
    document.getElementById('twin')?.focus();
  };
  return (
    <>
      <Header {...{ info, members, offline }} />
      <main class={offline ? 'offline' : ''}>
        {offline && <p class="banner bad" role="alert"><b>{sentence(offline)}</b> The data below is from {clock(info.now)}. The page keeps trying.</p>}
        {!offline && <Problems name={info.name} problems={problems} />}
        {at && <p class="banner past"><b>Looking back at {clock(at)}</b>, {age(at)} ago. <button onClick={() => setAt(null)}>Back to now</button></p>}
        {info.faults && <Faults writable={info.writable} />}
        {info.has_view && !offline && (agreed.error || agreed.late) && <p class="banner bad" role="alert"><b>The group does not answer.</b> Its view and leader may have changed.</p>}
        {shownGroup && <Group group={shownGroup} />}
        <Findings poll={report} {...{ info, findings, problems, alone, offline, at, show, explain }} />
        <Watches own={watches} stop={(name) => setWatches(watches.filter((other) => other !== name))} />
        <div class="halves">
          {hasMap && <div><MapCard poll={map} {...{ info, findings, view, setView, explain }} /></div>}
          <div>
            {subject && <Details map={map.data} {...{ subject, close, info, members, findings, length, watches, setWatches, explain }} />}
            {hasMap && <History pending={map.data?.coverage.pending} {...{ length, setLength, at, setAt, events }} />}
            <Events events={withChanges(events, group)} {...{ at, explain }} />
          </div>
        </div>
        <Members group={shownGroup} {...{ members, error, at, explain }} />
      </main>
      <footer class="note">Times are in {TIME_ZONE}. <a href="licenses.txt">Licences</a></footer>
    </>
  );
}

const TIME_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

render(<Page />, document.getElementById('page'));

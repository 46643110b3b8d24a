// A line for each watched member.
import { useLayoutEffect, useState } from 'preact/hooks';
import { stream, url, usePoll, useWhileVisible } from './api.js';
import { Card, Old, State } from './parts.jsx';
import { clock, duration, now, plain, sentence } from './words.js';

// A watch of the page holds a connection, as the events do. A browser has six for one server, and the polls need the rest.
export const MOST_WATCHES = 2;

const OVERDUE = 2500; // ms; a watch reports ten times a second

// useWatches holds the watches of this page. ended has all their names, each with nothing or with why it has ended.
export function useWatches() {
  const [ended, setEnded] = useState(new Map());
  const [started, setStarted] = useState(0); // counts the starts
  const set = (name, why) => setEnded((old) => new Map(old).set(name, why));
  return {
    ended,
    started,
    running: [...ended.keys()].filter((name) => !ended.get(name)),
    start(name) {
      set(name);
      setStarted(started + 1);
    },
    end: set,
    remove: (name) => setEnded((old) => new Map([...old].filter(([other]) => other !== name))),
  };
}

// Watches shows the watches of the program and of other clients, and runs those of this page.
export function Watches({ own, at }) {
  const poll = usePoll('watches', (all) => (all.length ? 250 : 3000), { nudge: own.ended });
  // The card may be far from the button that has started a watch.
  useLayoutEffect(() => {
    if (own.started) document.querySelector('.watched').scrollIntoView({ block: 'nearest' });
  }, [own.started]);
  const others = (poll.data ?? []).filter((w) => !own.ended.has(w.name));
  const ownLine = ([name, why]) =>
    why ? (
      <Line key={name} name={name} note={why}>
        {own.running.length < MOST_WATCHES && <button onClick={() => own.start(name)}>Start again</button>}
        <button onClick={() => own.remove(name)}>Remove</button>
      </Line>
    ) : (
      <OwnWatch key={name} name={name} own={own} />
    );
  return (
    own.ended.size + others.length > 0 && (
      <Card title="Watched" tools={at && <span class="note">now, not at {clock(at)}</span>}>
        {others.length > 0 && <Old poll={poll} />}
        <ul>
          {others.map((w) => <Line key={w.name} {...w} />)}
          {[...own.ended].map(ownLine)}
        </ul>
      </Card>
    )
  );
}

function OwnWatch({ name, own }) {
  const [watch, setWatch] = useState({ note: 'starting…' });
  useWhileVisible(name, async (signal) => {
    const handle = (batch) => setWatch({ ...batch.at(-1), received: now() });
    const error = await stream(url('watch', { member: name }), { method: 'POST', signal }, handle).catch((e) => e);
    if (!signal.aborted) own.end(name, `The watch has ended. ${error?.status ? sentence(error.message) : ''}`);
  });
  const note = now() - watch.received > OVERDUE ? `No report since ${clock(watch.received)}.` : watch.note;
  return <Line {...watch} {...{ name, note }}><button onClick={() => own.remove(name)}>Stop</button></Line>;
}

function Line({ name, note, left, up, silent_ns, phi, p50_ns, p99_ns, children }) {
  return (
    <li>
      <b>{plain(name)}</b>
      {note ?? (left ? <State is="left" /> : (
        <>
          <State is={up ? 'up' : 'down'} />
          <span>silent {duration(silent_ns)}</span>
          <span>phi {phi.toFixed(1)}</span>
          <meter aria-label="phi" max={8} low={2} high={6} optimum={0} value={phi} />
          <span class="quiet">P50 {duration(p50_ns)} · P99 {duration(p99_ns)}</span>
        </>
      ))}
      {children}
    </li>
  );
}

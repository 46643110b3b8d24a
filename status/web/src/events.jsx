// The list of events.
import { useRef } from 'preact/hooks';
import { Card, State } from './parts.jsx';
import { clock, plain, prose } from './words.js';

const SHOWN = 100;

// The list is one stop of the tab key, and the arrow keys move between its buttons.
function moveFocus(e) {
  const by = { ArrowDown: 1, ArrowUp: -1 }[e.key];
  const buttons = [...e.currentTarget.querySelectorAll('button')];
  const next = buttons[buttons.indexOf(e.target) + by];
  if (!next) return;
  next.focus();
  e.preventDefault();
}

// useRestarts adds a line for each restart of the member that the page has seen, because the page keeps
// the events from before it.
function useRestarts(events, started) {
  const starts = useRef(new Set()).current.add(started);
  const text = 'This member does not know what happened while it was down.';
  const restarts = [...starts].slice(1).map((time) => ({ id: time, time, event: 'restarted', text }));
  return restarts.length ? [...events, ...restarts].sort((a, b) => Date.parse(b.time) - Date.parse(a.time)) : events;
}

export function Events({ info, events, listening, at, explain }) {
  const shown = useRestarts(events, info.started).filter((e) => !at || Date.parse(e.time) <= at).slice(0, SHOWN);
  const none = events.length ? 'No earlier event is kept.' : listening ? `No event since ${clock(info.started)}.` : 'Waiting for events…';
  return (
    <Card title="Events" tools={<span class="note">{at ? `until ${clock(at)}` : 'the newest first'}</span>}>
      {listening === false && <p class="old bad">No connection. Newer events may be missing.</p>}
      {shown.length ? (
        <ol class="scroll" tabIndex={0} aria-label="Events; the arrow keys reach their buttons" onKeyDown={moveFocus}>
          {shown.map((e) => (
            <li key={e.id}>
              <time class="quiet">{clock(e.time)}</time>
              <State is={e.event} />
              <span>
                {e.name && <button class="link" tabIndex={-1} onClick={() => explain({ member: e.name })}>{plain(e.name)}</button>}{' '}
                {[e.topic, e.payload, e.text].filter(Boolean).map(prose).join(' ')}{' '}
                {e.finding && <button class="link" tabIndex={-1} onClick={() => explain({ finding: e.finding })}>why</button>}
              </span>
            </li>
          ))}
        </ol>
      ) : (
        <p class="empty">{none}</p>
      )}
    </Card>
  );
}

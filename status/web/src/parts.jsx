// Small parts that several cards use.
import { clock, sentence } from './words.js';

// A busy card still shows its previous choice, while the new one is loading.
export function Card({ title, tools, busy, children }) {
  return (
    <section class={`card ${title.toLowerCase()}`} aria-label={title} aria-busy={busy}>
      <div class="bar">
        <h2>{title}</h2>
        {tools}
      </div>
      {children}
    </section>
  );
}

// Choice is a menu. Its options are pairs of value and text.
export function Choice({ label, value, options, onChange }) {
  return (
    <select aria-label={label} value={value} onChange={(e) => onChange(options[e.target.selectedIndex][0])}>
      {options.map(([key, text]) => <option key={key} value={key}>{text}</option>)}
    </select>
  );
}

// Problem shows a refusal. The banner of the page reports a member that does not answer at all.
export const Problem = ({ error }) => error?.status && <p class="bad" role="alert">{sentence(error.message)}</p>;

// Old marks the part of the page around it while its poll is stale.
export function Old({ poll: { stale, error, data, time } }) {
  const refused = !!error?.status;
  return stale && <p class="old bad" role={refused ? 'alert' : undefined}>{refused ? sentence(error.message) : 'No answer.'} {data && `This is from ${clock(time)}.`}</p>;
}

// timeShown returns the time that the data of a poll is about, or null for the present.
export const timeShown = (poll, at) => at ?? (poll.stale ? poll.time : null);

const TONES = {
  good: ['alive', 'joined', 'recovered', 'link-ok', 'up'],
  warn: ['suspect', 'trouble', 'link-slow', 'lost', 'restarted'],
  bad: ['failed', 'down'],
};

export const toneOf = (word) => Object.keys(TONES).find((tone) => TONES[tone].includes(word)) ?? 'quiet';

export const State = ({ is }) => <span class={`state ${toneOf(is)}`}>{is}</span>;

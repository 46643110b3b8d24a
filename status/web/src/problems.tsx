// The current problems of the member that serves the page. The member decides what is a problem, and the page only shows them.
import { count, plain, sentence } from './words.js';

export type Problem = { code: string; text: string; remedy: string };

const stated = (text: string) => text && sentence(text.replace(/(?<=.)\.$/, ''));

export function Problems({ name, problems }: { name: string; problems: Problem[] }) {
  if (!problems.length) return null;
  // Only the code is an alert, so that a screen reader does not speak for each change of a number in the text.
  return (
    <section class="banner bad problems" aria-label="Problems">
      <h2 class="state bad">This member, {plain(name)}, has {count(problems.length, 'problem')} now</h2>
      <ul>
        {problems.map(({ code, text, remedy }) => (
          <li key={code}>
            <p><code class="bad" role="alert">{plain(code)}</code> <b>{stated(text)}</b></p>
            <p>{stated(remedy)}</p>
          </li>
        ))}
      </ul>
    </section>
  );
}

// The switches of `memberlist demo -page`.
import { useState } from 'preact/hooks';
import { call, url, usePoll } from './api.js';
import { Problem } from './parts.jsx';

export function Faults() {
  const [result, setResult] = useState({});
  const { data = [] } = usePoll('faults', () => 3000, { nudge: result });
  const flip = ({ id, on }) => call(url('faults', { id, on: on ? 'no' : 'yes' }), 'POST').then(() => setResult({}), (error) => setResult({ error }));
  return (
    <section class="faults" aria-label="Faults">
      <span class="quiet">Break something:</span>
      {data.map((fault) => <button aria-pressed={fault.on} onClick={() => flip(fault)}>{fault.title}</button>)}
      <Problem error={result.error} />
    </section>
  );
}

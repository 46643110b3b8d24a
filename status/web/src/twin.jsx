// The map as a table. It has only the cells near the cursor, because a map may have a million.
import { shorten } from './labels.ts';
import { cellLines, cellText, nameOf } from './matrix.js';

const [ROWS, COLUMNS] = [12, 6];

const MOVES = {
  ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1],
  PageUp: [-ROWS, 0], PageDown: [ROWS, 0], Home: [0, -Infinity], End: [0, Infinity],
};

export function Twin({ map, cursor, visible, onMove, onPick, onToggle }) {
  const near = (i, size) => Array.from({ length: size }, (_, k) => i - (i % size) + k).filter((k) => k < map.n);
  const columns = near(cursor.col, COLUMNS);
  const rows = near(cursor.row, ROWS);
  const shown = [...new Set([...rows, ...columns])];
  const labels = shorten(shown.map((i) => nameOf(map.places[i])), 16);
  const heading = (i) => <span dir="auto" title={nameOf(map.places[i])}>{labels[shown.indexOf(i)]}</span>;
  const inside = (i) => Math.max(0, Math.min(map.n - 1, i));
  const moveBy = ([down, right]) => onMove({ row: inside(cursor.row + down), col: inside(cursor.col + right) });
  const onKeyDown = (e) => {
    const move = MOVES[e.key];
    if (e.altKey || e.ctrlKey || e.metaKey) return;
    if (move) moveBy(move);
    else if (e.key === 'Enter') onPick(cursor);
    else if (e.key === ' ') onToggle(map.places[cursor.row].group);
    else return;
    e.preventDefault();
  };
  const cell = (row, col) => (
    <td key={col} id={`cell-${row}-${col}`} aria-colindex={col + 2} aria-selected={row === cursor.row && col === cursor.col} onClick={() => onPick({ row, col })}>
      <span aria-hidden="true">{cellText(map, row * map.n + col)}</span>
      <span class="unseen">{cellLines(map, row * map.n + col).join(', ')}</span>
    </td>
  );
  const pager = (noun, range, [down, right]) =>
    range.length < map.n && (
      <span>
        {noun} {range[0] + 1} to {range.at(-1) + 1} of {map.n}{' '}
        <button aria-label={`Previous ${noun}`} aria-disabled={range[0] === 0} onClick={() => moveBy([-down, -right])}>{down ? '↑' : '←'}</button>{' '}
        <button aria-label={`Next ${noun}`} aria-disabled={range.at(-1) === map.n - 1} onClick={() => moveBy([down, right])}>{down ? '↓' : '→'}</button>
      </span>
    );
  const table = (
    <div class={visible ? 'scroll' : 'unseen'}>
      <table
        id="twin" role="grid" tabIndex={0} onKeyDown={onKeyDown} aria-label="Probes from row to column" aria-describedby="keys"
        aria-rowcount={map.n + 1} aria-colcount={map.n + 1} aria-activedescendant={`cell-${cursor.row}-${cursor.col}`}
      >
        <tbody>
          <tr aria-rowindex={1}>
            <th scope="col">from \ to</th>
            {columns.map((col) => <th scope="col" aria-colindex={col + 2}>{heading(col)}</th>)}
          </tr>
          {rows.map((row) => (
            <tr key={row} aria-rowindex={row + 2}>
              <th scope="row">{heading(row)}</th>
              {columns.map((col) => cell(row, col))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
  return (
    <>
      {visible && map.n > COLUMNS && <p class="pager note">{pager('columns', columns, [0, COLUMNS])}{pager('rows', rows, [ROWS, 0])}</p>}
      {table}
    </>
  );
}

// The map as a picture, for the mouse. twin.jsx serves keyboards and screen readers.
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { shorten } from './labels.ts';
import { cellLines, holds, nameOf, partlyFailed, wayOf } from './matrix.js';
import { paint } from './paint.js';

const LABEL = 13; // pixels that a label needs
const LETTERS = 16; // of a label, unless it needs more to differ from the others
const NAMED_ROWS = 48; // a map with up to this many rows is high enough for all their labels

// widthOf counts in the width of a digit. East Asian characters take two.
const widthOf = (text) => text.replace(/[\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{scx=Hangul}]/gu, '00').length;

// labelsOf returns a label for each place. Where they do not fit, it returns those of as many groups as do.
function labelsOf(places, pixels) {
  const needed = (LABEL * places.length) / pixels;
  if (needed <= 1) return places.map((place, start) => ({ place, start, size: 1 }));
  const labels = [];
  for (const group of new Set(places.map((p) => p.group))) {
    const start = places.findIndex((p) => p.group === group);
    const size = places.findLastIndex((p) => p.group === group) + 1 - start;
    const before = labels.at(-1);
    if (!before || start + size / 2 - (before.start + before.size / 2) >= needed) labels.push({ place: { group }, start, size });
  }
  return labels;
}

export function Heatmap({ map, blamed, marked, cursor, onPick, onToggle }) {
  const canvas = useRef();
  const [width, setWidth] = useState(0);
  const least = map.n <= NAMED_ROWS ? Math.max(180, map.n * (LABEL + 1)) : 0;
  const height = Math.max(least, Math.min(width, map.n * 50, 290 + map.n * 6));
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => requestAnimationFrame(() => setWidth(Math.floor(entry.contentRect.width))));
    observer.observe(canvas.current);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    if (!width) return;
    const start = performance.now();
    paint(canvas.current, map, width, height);
    performance.measure('paint', { start, detail: map.n }); // for test/bench.js
    performance.clearMeasures();
  }, [map, width]);

  const labels = useMemo(() => labelsOf(map.places, height), [map, height]);
  const texts = useMemo(() => shorten(labels.map((label) => nameOf(label.place)), LETTERS), [labels]);
  const failed = ({ start, size }) => (size === 1 && partlyFailed(map, start) ? `${map.failed[start]} of ${map.members[start]} failed` : '');
  const tall = height / map.n >= 2.3 * LABEL; // a row has room for two lines
  const share = (cells) => `${(100 * cells) / map.n}%`;
  const axis = (offset, length, every = 1) =>
    labels.map(({ place, start, size }, i) => i % every === 0 && (
      <div
        class={blamed.some((p) => holds(p, place)) ? 'blamed' : ''}
        style={{ [offset]: share(start), [length]: share(size) }}
        title={`${nameOf(place)}: click to ${map.places[start].member ? 'close' : 'open'} the group`}
        onClick={() => onToggle(place.group)}
      >
        <span dir="auto">{texts[i]}</span>
        {tall && offset === 'top' && failed(labels[i]) && <b class="bad">{failed(labels[i])}</b>}
      </div>
    ));
  const longest = Math.min(30, Math.max(...texts.map(widthOf)) + 2);
  const side = Math.max(longest, tall && labels.some(failed) ? 15 : 0);
  const column = (Math.min(...labels.map((label) => label.size)) * width) / map.n;
  const columns = column >= longest * 7 ? 'columns' : column >= Math.max(80, longest * 3.7) ? 'columns wrapped' : 'columns upright';
  return (
    <div class={tall ? 'heatmap tall' : 'heatmap'} aria-hidden="true" style={{ '--label': `${longest}ch`, '--side': `${side}ch` }}>
      <div class="quiet">from \ to</div>
      <div class={columns}>{axis('left', 'width', Math.ceil((LABEL * labels.length) / (width || 1)))}</div>
      <div class={tall ? 'rows wrapped' : 'rows'}>{axis('top', 'height')}</div>
      <div class="cells" style={{ height: `${height}px` }}>
        <canvas ref={canvas} />
        {marked && <div class="ring marked" style={{ top: share(marked.row), left: share(marked.col), width: share(1), height: share(1) }} />}
        <Pointer {...{ map, cursor, share, onPick }} />
      </div>
    </div>
  );
}

// Pointer lies over the canvas, so that moving the mouse paints no cell again.
function Pointer({ map, cursor, share, onPick }) {
  const [mouse, setMouse] = useState();
  useLayoutEffect(() => setMouse(), [cursor.row, cursor.col]);
  const cellAt = (e) => {
    const box = e.currentTarget.getBoundingClientRect();
    const index = (part) => Math.max(0, Math.min(map.n - 1, Math.floor(part * map.n)));
    return { row: index((e.clientY - box.top) / box.height), col: index((e.clientX - box.left) / box.width), n: map.n };
  };
  const hovering = mouse?.n === map.n;
  const { row, col } = hovering ? mouse : cursor;
  const tip = {
    ...(2 * row < map.n ? { top: share(row + 1) } : { bottom: share(map.n - row) }),
    left: share(col + 0.5),
    translate: `-${share(col + 0.5)}`,
  };
  return (
    <div class={hovering ? 'pointer hovering' : 'pointer'} onMouseMove={(e) => setMouse(cellAt(e))} onMouseLeave={() => setMouse()} onClick={(e) => onPick(cellAt(e))}>
      <div class="ring" style={{ top: share(row), left: share(col), width: share(1), height: share(1) }} />
      <div class="tip" style={tip}>
        <b>{wayOf(map.places[row], map.places[col])}</b>
        {cellLines(map, row * map.n + col).map((line) => <div>{line}</div>)}
      </div>
    </div>
  );
}

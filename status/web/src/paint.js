// The colours and the canvas of the map. build.js defines CIVIDIS, 241 colours from dark to light.
import { GUESSED, LAST, LOSSY, NO_VALUE, UNREACHABLE, UNUSUAL, cellText, partlyFailed, showsOutage } from './matrix.js';

export const GRADIENT = `linear-gradient(to right, ${CIVIDIS.filter((_, i) => i % 20 === 0).map((c) => `rgb(${c})`)})`;

// A scale is a list of ticks. Its colours reach from the value of the first to that of the last.
const LOSS_TICKS = [0, 2, 10, 25, 50].map((p) => ({ value: 240 * Math.sqrt(p / 100), text: p < 50 ? `${p}%` : `≥${p}%` }));
const RTT_TICKS = [0.01, 0.1, 1, 10, 100, 1000, 10_000].map((ms) => ({ value: 12 * Math.log2(ms * 100), text: ms < 1000 ? `${ms}ms` : `${ms / 1000}s` }));

let [first, last] = [Infinity, 0]; // the ends of the scale in RTT_TICKS; it only grows, so that colours seldom change

export function scaleOf(map) {
  if (map.show === 'loss') return LOSS_TICKS;
  if (map.filled) {
    first = Math.min(first, 4, RTT_TICKS.findLastIndex((tick) => tick.value <= map.lowest));
    last = Math.max(last, first + 2, RTT_TICKS.findLastIndex((tick) => tick.value < map.highest) + 1);
  }
  return last ? RTT_TICKS.slice(first, last + 1) : RTT_TICKS.slice(1, 5);
}

// position returns where a value lies on a scale, from 0 to 1.
export const position = (scale, value) => Math.min(1, Math.max(0, (value - scale[0].value) / (scale.at(-1).value - scale[0].value)));

const ALARM = [176, 42, 42];
const SMALLEST_MARK = 6; // pixels; smaller cells share a mark

let image; // is reused, because a large one takes 4 MB

export function paint(canvas, map, width, height) {
  const { n, values, marks } = map;
  const scale = scaleOf(map);
  const pixel = (colour) => new Uint32Array(Uint8Array.of(...colour, 255).buffer)[0];
  const palette = Uint32Array.from({ length: 256 }, (_, v) => (v === NO_VALUE ? 0 : pixel(CIVIDIS[Math.round(240 * position(scale, v))])));
  if (image?.width !== n) image = new ImageData(n, n);
  const [pixels, alarm] = [new Uint32Array(image.data.buffer), pixel(ALARM)];
  for (let i = 0; i < n * n; i++) pixels[i] = marks[i] & UNREACHABLE ? alarm : palette[values[i]];
  const cells = new OffscreenCanvas(n, n);
  cells.getContext('2d').putImageData(image, 0, 0);

  [canvas.width, canvas.height] = [width * devicePixelRatio, height * devicePixelRatio];
  const pen = canvas.getContext('2d');
  pen.scale(devicePixelRatio, devicePixelRatio);
  pen.imageSmoothingEnabled = n > canvas.height;
  pen.drawImage(cells, 0, 0, width, height);
  cells.width = 0; // frees its memory now

  const [w, h] = [width / n, height / n];
  paintMarks(pen, map, scale, w, h);
  for (let i = 0; i < n; i++) if (partlyFailed(map, i)) paintCorner(pen, (i + 1) * w, i * h, Math.min(w, h, 60) * 0.5);
  for (let i = 1; i < n; i++) {
    const gap = (h >= SMALLEST_MARK) + (map.places[i].group !== map.places[i - 1].group) * (h >= 12 ? 2 : 1);
    pen.clearRect(Math.round(i * w - gap / 2), 0, gap, height);
    pen.clearRect(0, Math.round(i * h - gap / 2), width, gap);
  }
}

// paintCorner paints a red triangle into the upper right corner at x and y.
function paintCorner(pen, x, y, size) {
  const corner = new Path2D(`M${x} ${y}v${size}l${-size} ${-size}z`);
  [pen.fillStyle, pen.strokeStyle] = [`rgb(${ALARM})`, '#fff'];
  pen.fill(corner);
  pen.stroke(corner);
}

// paintMarks adds shapes and numbers, so that colour never carries a meaning alone.
function paintMarks(pen, map, scale, cellWidth, cellHeight) {
  const { n } = map;
  const step = Math.ceil(SMALLEST_MARK / Math.min(cellWidth, cellHeight));
  const [w, h] = [cellWidth * step, cellHeight * step];
  const r = Math.min(w, h, 32) * 0.3;
  const line = (x1, y1, x2, y2) => {
    pen.beginPath();
    pen.moveTo(x1, y1);
    pen.lineTo(x2, y2);
    pen.stroke();
  };
  Object.assign(pen, { textAlign: 'center', textBaseline: 'middle', lineWidth: h > 20 ? 1.5 : 1 });
  pen.font = `${Math.min(w > 90 ? 14 : w >= 54 ? 11 : 10, h + 1)}px system-ui, sans-serif`;
  for (let row = 0; row < n; row += step) {
    for (let col = 0; col < n; col += step) {
      const [i, x, y] = [row * n + col, col * cellWidth + w / 2, row * cellHeight + h / 2];
      const marks = marksOfBlock(map, row, col, step);
      const hasText = w >= 36 && h >= 16 && (map.values[i] !== NO_VALUE || showsOutage(map, i));
      if (!marks && !hasText) continue;
      if (marks & UNREACHABLE) {
        pen.fillStyle = `rgb(${ALARM})`;
        pen.fillRect(x - w / 2, y - h / 2, w, h);
        pen.strokeStyle = '#fff';
        line(x - r, y - r, x + r, y + r);
        line(x - r, y + r, x + r, y - r);
        continue;
      }
      const ink = map.values[i] === NO_VALUE ? '#777' : position(scale, map.values[i]) < 0.47 ? '#fff' : '#000';
      [pen.fillStyle, pen.strokeStyle] = [ink, `${ink}6`];
      if (marks & GUESSED) {
        line(x - w / 2, y, x, y - h / 2);
        line(x, y + h / 2, x + w / 2, y);
      }
      if (marks & LAST && h >= 12) pen.fillRect(x - w / 2 + 3, y - h / 2 + 3, 2, 2);
      if (hasText) pen.fillText(cellText(map, i), x, y, w - 4);
      else if (marks & (UNUSUAL | LOSSY)) pen.fillText('!', x, y);
      else if (showsOutage(map, i)) pen.fillText('+', x, y);
    }
  }
}

// marksOfBlock lets one failed member show among a thousand. A cross needs as many cells as a row or column of
// the block has, because in so large a map one lost probe makes a cell unreachable.
function marksOfBlock({ n, marks }, top, left, size) {
  let [all, unreachable] = [0, 0];
  for (let row = top; row < Math.min(n, top + size); row++) {
    for (let col = left; col < Math.min(n, left + size); col++) {
      all |= marks[row * n + col];
      unreachable += marks[row * n + col] & UNREACHABLE;
    }
  }
  if (unreachable < Math.min(size, n - top, n - left)) all &= ~UNREACHABLE;
  return size > 1 ? all & ~LAST : all;
}

// Measures the page: node test/bench.js MINUTES. It reads memory from /proc, so it needs Linux.
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { TOKEN, fixture, launch, launchAlone, mapHas, newTab } from './rig.js';

const minutes = Number(process.argv[2] ?? 1);

function report(what, times, target) {
  times.sort((a, b) => a - b);
  console.log(`${what}: median ${times[times.length >> 1].toFixed(1)} ms, worst ${times.at(-1).toFixed(1)} ms of ${times.length} (target ${target})`);
}

function recordPaints() {
  window.paints = [];
  new PerformanceObserver((list) => paints.push(...list.getEntries())).observe({ type: 'measure' });
}

async function open(cluster) {
  const page = await newTab(browser);
  await page.addInitScript(recordPaints);
  await page.goto(`${cluster.url}open/#token=${TOKEN}`);
  await page.waitForFunction(() => paints.length);
  return page;
}

// firstMap is the time from navigation to the first painted map. Each call starts a new cluster, so no map is collected yet.
async function firstMap() {
  const cluster = await fixture(100, 10);
  const page = await open(cluster);
  const time = await page.evaluate(() => paints[0].startTime + paints[0].duration);
  await page.close();
  cluster.stop();
  return time;
}

// draw is the time from the last byte of a map to its pixels: parsing, decoding and painting.
async function draw(page) {
  await page.getByLabel('Grouping').selectOption('0');
  await mapHas(page, 20);
  const drawn = page.evaluate(() => new Promise((resolve) => {
    performance.clearResourceTimings();
    new PerformanceObserver((list, observer) => {
      if (list.getEntries().at(-1).detail !== 1000) return;
      observer.disconnect();
      document.querySelector('canvas').getContext('2d').getImageData(0, 0, 1, 1); // a canvas delays its work until it is read
      resolve(performance.now() - performance.getEntriesByType('resource').findLast((e) => e.name.includes('by=member')).responseEnd);
    }).observe({ type: 'measure' });
  }));
  await page.getByLabel('Grouping').selectOption('member');
  return drawn;
}

// hover is the time from a mouse event to the layout of the new tip.
const hover = (page, i) => page.evaluate((i) => new Promise((resolve) => {
  const pointer = document.querySelector('.pointer');
  const [box, start] = [pointer.getBoundingClientRect(), performance.now()];
  new MutationObserver((_, observer) => {
    observer.disconnect();
    pointer.lastChild.getBoundingClientRect();
    resolve(performance.now() - start);
  }).observe(pointer, { subtree: true, characterData: true });
  pointer.dispatchEvent(new MouseEvent('mousemove', { clientX: box.x + 9 + 4 * i, clientY: box.y + 3 * i }));
}), i);

// eventToRow is the time from the member's event "failed" to the frame in which the row says so.
async function eventToRow(page, cluster, name) {
  const shown = page.waitForFunction((name) => [...document.querySelectorAll('.members tr:has(.bad) button')].some((b) => b.textContent === name) && Date.now(), name);
  await fetch(`${cluster.url}kill?member=${name}`);
  const time = await (await shown).jsonValue();
  const { since } = await (await fetch(`${cluster.url}open/v1/explain?member=${name}`)).json();
  return time - Date.parse(since);
}

// memory prints the private memory and swap of a tab that shows every member. Playwright is disconnected
// meanwhile, because it makes the tab keep a copy of each answer.
async function memory(cluster) {
  const alone = await launchAlone();
  let connection = await alone.connect();
  const tab = () => connection.contexts()[0].pages()[0];
  await tab().goto(`${cluster.url}open/#token=${TOKEN}`);
  await tab().getByLabel('Grouping').selectOption('member');
  await mapHas(tab(), 1000);
  await tab().evaluate(recordPaints);
  const { processInfo } = await (await connection.newBrowserCDPSession()).send('SystemInfo.getProcessInfo');
  const status = ({ id }) => (existsSync(`/proc/${id}`) ? readFileSync(`/proc/${id}/status`, 'utf8') : '');
  const megabytes = (p) => [...status(p).matchAll(/(?:RssAnon|VmSwap):\s*(\d+)/g)].reduce((sum, [, kb]) => sum + kb * 0.001024, 0);
  await connection.close();
  for (let minute = 1; minute <= minutes; minute++) {
    await setTimeout(60_000);
    const largest = Math.max(...processInfo.filter((p) => p.type === 'renderer').map(megabytes));
    console.log(`1,000 members, tab after ${minute} min: ${largest.toFixed(0)} MB (target 150)`);
  }
  connection = await alone.connect();
  console.log(`the tab has painted ${await tab().evaluate(() => paints.length)} maps in that time`);
  await connection.close();
  alone.stop();
}

async function repeat(n, measure) {
  const times = [];
  while (times.length < n) times.push(await measure(times.length));
  return times;
}

const browser = await launch();
report('100 members, first map', await repeat(5, firstMap), 1000);

const cluster = await fixture(1000, 20, '5s');
const page = await open(cluster);
report('1,000 members, event to row', await repeat(5, (i) => eventToRow(page, cluster, `m${110 + 170 * i}`)), 500);
report('1,000 members, draw', await repeat(5, () => draw(page)), 200);
report('1,000 members, hover', await repeat(100, (i) => hover(page, i)), 16);
await browser.close();
await memory(cluster);
cluster.stop();

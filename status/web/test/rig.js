// Starts clusters and the browser for the tests, the benchmark and the screenshots.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { chromium } from 'playwright-core';

export const TOKEN = 'secret+of+the+tests='; // of the fixture and the agents
export const PATIENCE = 90_000; // ms; only a test that fails waits this long

export const scratch = mkdtempSync(join(tmpdir(), 'page-'));
process.on('exit', () => rmSync(scratch, { recursive: true, maxRetries: 5 }));

// start runs a program, and waits for the address that it prints.
async function start(program, args, output = 'stdout') {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', output === 'stderr' ? 'pipe' : 'inherit'] });
  const stop = () => child.kill();
  process.prependListener('exit', stop);
  const url = await new Promise((resolve, reject) => {
    createInterface(child[output]).on('line', (line) => line.includes('://127.0.0.1') && resolve(line.split(' ').at(-1)));
    child.on('exit', () => reject(new Error(`${program} has ended without an address`)));
  });
  return { url, stop };
}

// build returns the path of a Go program, and compiles it on the first call.
function build(name, folder) {
  const path = join(scratch, name);
  if (!existsSync(path)) execFileSync('go', ['build', '-o', path, folder], { stdio: 'inherit' });
  return path;
}

export const command = () => build('memberlist', '../../cmd/memberlist');
export const demo = () => start(command(), ['demo', '-page']);
export const fixture = (members, racks, every = '1s', names = 'm%d') =>
  start(build('fixture', './test/fixture'), ['-n', members, '-racks', racks, '-every', every, '-names', names]);

// The browser can resolve no name, as in a closed network.
const FLAGS = ['--disable-gpu', '--disable-lcd-text', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'];

function executable() {
  const onPath = process.env.PATH.split(delimiter).flatMap((dir) => ['chromium', 'chromium-browser', 'google-chrome'].map((name) => join(dir, name)));
  const path = process.env.CHROMIUM ?? onPath.find(existsSync);
  if (!path) throw new Error('install chromium, or set CHROMIUM to its path');
  return path;
}

export const launch = () => chromium.launch({ executablePath: executable(), args: FLAGS });

// launchAlone starts a browser that keeps running while Playwright is disconnected.
export async function launchAlone() {
  const flags = ['--headless', '--remote-debugging-port=0', '--window-size=1280,1000', '--no-first-run', '--disable-background-networking', '--disable-dev-shm-usage'];
  if (process.getuid() === 0) flags.push('--no-sandbox');
  const { url, stop } = await start(executable(), [...FLAGS, ...flags, `--user-data-dir=${join(scratch, 'profile')}`, 'about:blank'], 'stderr');
  return { connect: () => chromium.connectOverCDP(url), stop };
}

export async function newTab(browser, options) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 }, ...options });
  page.setDefaultTimeout(PATIENCE);
  return page;
}

export const button = (within, name) => within.getByRole('button', { name, exact: true }).first();

// see waits for an element that has this text.
export const see = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor({ state: 'attached' });

// mapHas waits for a map with this number of rows.
export const mapHas = (page, rows) => see(page, `[aria-busy=false] #twin[aria-rowcount="${rows + 1}"]`);

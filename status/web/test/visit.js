// The frame of the browser tests.
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import axe from 'axe-core';
import { TOKEN, launch, newTab } from './rig.js';

let browser;

// cluster is what the running suite has started.
export let cluster;

// suite runs its tests on one cluster. With fresh, each test gets a new one.
export function suite(title, start, tests, { fresh } = {}) {
  describe(title, () => {
    (fresh ? beforeEach : before)(async () => (cluster = await start()));
    (fresh ? afterEach : after)(() => cluster?.stop());
    before(async () => (browser = await launch()));
    after(() => browser?.close());
    tests();
  });
}

// visit is a test in a tab of its own. It adds the token to an address without a "#". It fails if the
// page opens a dialog, requests an address outside of path, or logs an unexpected error.
export function visit(title, path, steps, { expected, prepare, ...options } = {}) {
  test(title, async (t) => {
    const page = await newTab(browser, options);
    const address = cluster.url + path;
    const wrong = [];
    page.on('console', (m) => m.type() === 'error' && !expected?.test(m.text()) && wrong.push(m.text()));
    page.on('pageerror', (error) => wrong.push(error.stack));
    page.on('dialog', (dialog) => wrong.push('a script ran') && dialog.dismiss());
    page.on('request', (r) => r.url().startsWith(address.split(/[?#]/)[0]) || wrong.push(r.url()));
    try {
      await prepare?.(page);
      await page.goto(address.includes('#') ? address : `${address}#token=${TOKEN}`);
      await steps(page, t);
    } finally {
      await page.close();
      assert.deepEqual(wrong, []);
    }
  });
}

export async function accessible(page) {
  await page.evaluate(axe.source);
  const backgrounds = new Set();
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme });
    const { violations } = await page.evaluate(() => window.axe.run());
    assert.deepEqual(violations.map((v) => `${colorScheme} ${v.id}: ${v.nodes[0].html} ${v.nodes[0].failureSummary}`), []);
    backgrounds.add(await page.evaluate(() => getComputedStyle(document.body).backgroundColor));
  }
  assert.equal(backgrounds.size, 2);
}

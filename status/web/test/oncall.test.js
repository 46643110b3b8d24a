// The page during an incident, on real agents: it says only what it knows, and behaves like a web page.
import assert from 'node:assert/strict';
import { agents, behindHTTPS, until } from './agents.js';
import { TOKEN, button, demo, mapHas, see } from './rig.js';
import { accessible, cluster, suite, visit } from './visit.js';

const clock = (time) => new Date(time).toTimeString().slice(0, 8);
const textOf = (page, selector) => page.locator(selector).first().textContent();
const gone = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor({ state: 'detached' });
const hang = (page, path) => page.route(path, () => {});
const finding = (page, hasText) => page.locator('.finding', { hasText });
const DISCONNECTED = { expected: /net::ERR/ };

const FRESH = { fresh: true };

const three = () => agents(['a', 'b', 'c'], { a: ['-map', 'always'] });

suite('agents that crash', three, () => {
  visit('two crashes are named, and the survivor is not blamed', '', async (page) => {
    await see(page, '.summary.good');
    for (const name of ['b', 'c']) {
      const { since } = await cluster.crash(name);
      await see(page, '.finding', new RegExp(`Member ${name} is down: its process has ended.*Since.* ${clock(since)}`));
    }
    assert.equal(await finding(page).count(), 2, 'findings');
  });

  visit('two crashes at once are blamed on the ports that refuse connections', '', async (page) => {
    await see(page, '.summary.good');
    await cluster.crash('b', 'c');
    await see(page, 'header', '2 failed');
    await see(page, '.events li', /trouble.*this node \(a\) gets no answer/);
    assert.match(await textOf(page, '.finding'), /^Members b, c are down: their ports refuse connections/);
    await button(page, 'Why').click();
    await see(page, '.timeline li', 'its port refuses connections');
    await see(page, '.problems');
    assert.match(await textOf(page, '.problems'), /has 1 problem now.*Their ports refuse connections/);
    assert.doesNotMatch(await textOf(page, 'main'), /CPU/);
  }, {
    // The agent would take a minute or more to report its problems.
    prepare: (page) => page.route(/v1\/info/, async (route) => {
      const alone = (await cluster.read('members')).filter((m) => m.state === 'failed').length === 2;
      const problems = [{ code: 'isolated', text: 'all others have failed', remedy: 'Check the network.' }, { code: 'degraded', text: 'unhealthy', remedy: 'Check the CPU.' }];
      return route.fulfill({ json: { ...(await cluster.read('info')), problems: alone ? problems : [] } });
    }),
  });

  visit('a second crash has its own time', '', async (page) => {
    await cluster.crash('c');
    await see(page, '.events li', /trouble.*member c/); // the map remembers a fault once it has raised an alert
    await cluster.start('c');
    await gone(page, '.finding');
    const { since } = await cluster.crash('c');
    await see(page, '.finding', 'Member c');
    assert.match(await textOf(page, '.finding .since'), new RegExp(clock(since)));
  });

  visit('the headline is not green beside a failed member whose finding has expired', '', async (page) => {
    await cluster.crash('c');
    await see(page, 'header', '1 failed');
    await see(page, '.summary', /No fault|failed/);
    assert.match(await textOf(page, '.summary'), /^1 member has failed/);
    assert.equal(await page.locator('.summary.good').count(), 0, 'green headlines');
  }, {
    prepare: (page) => page.route(/v1\/findings/, async (route) => route.fulfill({ json: { ...(await cluster.read('findings')), findings: [] } })),
  });

  visit('the headline is not green beside a suspect', '', async (page) => {
    await see(page, 'header', '1 suspect');
    await see(page, '.summary', /No fault/);
    assert.match(await textOf(page, '.summary'), /^No fault found so far, but 1 member is suspect/);
    assert.equal(await page.locator('.summary.good').count(), 0, 'green headlines');
  }, {
    prepare: (page) => page.route(/v1\/members/, async (route) => {
      const members = await cluster.read('members');
      return route.fulfill({ json: members.map((m) => (m.name === 'c' ? { ...m, state: 'suspect' } : m)) });
    }),
  });

  visit('after a restart the page says since when failures are known', '', async (page) => {
    await cluster.crash('c');
    await see(page, '.finding', 'Member c');
    await cluster.end('a');
    const restarted = Date.now();
    await cluster.start('a');
    await see(page, '.summary', 'No fault found');
    const since = (await cluster.read('findings')).failures_since;
    assert.match(await textOf(page, '.findings'), new RegExp(`knows of failures only since.* ${clock(since)}`));
    assert.ok(Date.parse(since) >= restarted, `failures are known since ${since}, want after the restart at ${new Date(restarted)}`);
  }, DISCONNECTED);

  visit('the gap of a restart shows in the events, and beside a finding', '', async (page) => {
    await see(page, '.events li', 'joined');
    await cluster.end('a');
    await cluster.start('a');
    await Promise.all(['b', 'c'].map((name) => cluster.shows(name, 'alive')));
    await cluster.crash('c');
    await see(page, '.finding');
    await see(page, '.events li', 'failed');
    const { failures_since } = await cluster.read('findings');
    assert.match(await textOf(page, '.findings'), new RegExp(`knows of failures only since.* ${clock(failures_since)}`));
    assert.match(await textOf(page, '.events ol'), /failed.*restarted This member does not know what happened.*joined/);
  }, DISCONNECTED);
}, FRESH);

suite('two faults in turn', three, () => {
  visit('looking back shows the evidence and the state of that time', '', async (page) => {
    const first = await cluster.crash('b');
    await see(page, '.finding', 'Member b');
    const during = new Date();
    await cluster.start('b');
    await until('the finding has ended', async () => !(await cluster.read('findings')).findings.length);
    await page.goto(`${cluster.url}?at=${during.toISOString()}&member=b`);
    await see(page, '.details .state');
    assert.match(await textOf(page, '.details p:has(.state)'), new RegExp(`^failed since.* ${clock(first.since)}`));

    await cluster.crash('b');
    await button(finding(page), 'Why').click();
    await see(page, '.timeline li');
    const times = await page.locator('.timeline time').allTextContents();
    const limit = clock(during) + during.toISOString().slice(19, 23);
    assert.deepEqual(times.filter((time) => time > limit), [], `evidence after ${limit}`);
    await accessible(page);
  });

  visit('the link to a finding that has ended says what it was, and when it ended', '', async (page) => {
    const { since } = await cluster.crash('b');
    await button(finding(page), 'Why').click();
    await see(page, '.details', 'Member b is down');
    await cluster.start('b');
    await gone(page, '.finding');
    await page.reload();
    await see(page, '.details p', /finding/);
    const { ended } = await cluster.read('findings?ended=host+b');
    assert.match(await textOf(page, '.details'), new RegExp(`ended at.* ${clock(ended?.until)}\\. It dates from.* ${clock(since)}.*Member b is down`));
    await see(page, '.timeline li:last-child', /failed$/);
    await accessible(page);
  });

  visit('the alert of an earlier fault, and its link, lead to that fault', '', async (page) => {
    const earlier = await cluster.crash('c');
    await see(page, '.events li', /trouble.*member c/);
    await cluster.start('c');
    await gone(page, '.finding');
    await cluster.crash('c');
    await see(page, '.finding');
    await button(page.locator('.events li', { hasText: /trouble.*member c/ }), 'why').click();
    await see(page, '.details .ended', clock(earlier.since));
    await page.reload();
    await see(page, '.details .ended', clock(earlier.since));
  });
}, FRESH);

suite('requests that hang, and watches that end', three, () => {
  visit('members that do not arrive are marked as old', '', async (page) => {
    await see(page, '.summary.good');
    await hang(page, /v1\/members/);
    await see(page, '.summary', 'not known');
    await cluster.crash('c');
    await see(page, '.finding', 'is down');
    await see(page, 'header', /3 alive.*as of \d/);
    await see(page, '.members .old', /This is from \d/);
    assert.equal(await page.locator('.findings .old').count(), 0, 'marks on the findings, which do arrive');
    await accessible(page);
  });

  visit('findings that do not arrive are marked as old', '', async (page) => {
    await cluster.crash('c');
    await see(page, '.finding', 'is down');
    await hang(page, /v1\/findings/);
    await cluster.start('c');
    await see(page, 'header', '3 alive');
    await see(page, '.findings .old', /This is from \d/);
    assert.equal(await page.locator('header .old, .members .old').count(), 0, 'marks on the members, which do arrive');
  });

  visit('the present is not shown in place of a time that does not arrive', '', async (page) => {
    await see(page, '.summary.good');
    await hang(page, /v1\/(members|findings|map)\?.*at=/);
    await page.getByLabel('Look back').press('ArrowLeft');
    for (const part of ['.members', '.findings', '.map']) await see(page, `${part} .old`);
    assert.equal(await page.locator('.members td, canvas, .summary.good, header .state').count(), 0, 'parts that show the present');
  });

  visit('events that are refused do not look like a quiet cluster', '', async (page) => {
    await see(page, '.events .old', 'may be missing');
  }, { expected: /503/, prepare: (page) => page.route(/v1\/events/, (route) => route.fulfill({ status: 503 })) });

  visit('the time axis stops while the page is disconnected', '', async (page) => {
    await see(page, '.history rect');
    await page.context().setOffline(true);
    await see(page, '.banner', 'does not answer');
    const before = await textOf(page, '.history .times span');
    await page.clock.runFor(60_000);
    assert.equal(await textOf(page, '.history .times span'), before, 'the start of the axis a minute later');
    assert.doesNotMatch(await textOf(page, '.history .times'), /now/);
  }, { ...DISCONNECTED, prepare: (page) => page.clock.install() });

  visit('a watch ends with the agent, and starts again', '?member=b', async (page) => {
    await button(page, 'Watch').click();
    await see(page, '.watched li', 'bup');
    await cluster.end('a');
    await cluster.start('a');
    await cluster.shows('b', 'alive');
    await see(page, '.watched li', /watch has ended/i);
    assert.doesNotMatch(await textOf(page, '.details'), /This page watches it/);
    await button(page, 'Start again').click();
    await see(page, '.watched li', 'bup');
  }, { expected: /net::ERR|404/ });

  visit('a watch is offered only for a member that runs', '?member=c', async (page) => {
    for (const [signal, state] of [['SIGTERM', 'left'], ['SIGKILL', 'failed']]) {
      await button(page, 'Watch').waitFor();
      await cluster.end('c', signal);
      await see(page, '.details .state', state);
      assert.equal(await button(page, 'Watch').count(), 0, `buttons to watch a member that has ${state}`);
      await cluster.start('c');
    }
  });

  visit('a watched member that leaves is not down', '?member=c', async (page) => {
    await button(page, 'Watch').click();
    await see(page, '.watched li', 'cup');
    await cluster.end('c', 'SIGTERM');
    await see(page, '.details .state', 'left');
    await gone(page, '.watched .good');
    await see(page, '.watched li', /^cleft|silent [\d.]+s/);
    assert.equal(await textOf(page, '.watched .state'), 'left');
    await cluster.start('c');
    await see(page, '.watched li', 'cup');
  });

  visit('on a phone the card of a new watch comes into view', '?member=b', async (page) => {
    await mapHas(page, 3);
    await button(page, 'Watch').click();
    await see(page, '.watched li', 'bup');
    const { y, height } = await page.locator('.watched').boundingBox();
    assert.ok(y >= -1 && y + height <= 480, `the card reaches from ${y} to ${y + height}, want it within 0 to 480`);
  }, { viewport: { width: 320, height: 480 } });
}, FRESH);

suite('a rack that is cut off', demo, () => {
  const openLink = (page) => page.goto(new URL('?from_group=a/a1&to_group=b/b2', cluster.url).href);
  const loss = (page) => textOf(page, '.details .chart .note:has-text("loss") b');

  visit('a chart without data has a dash', '', async (page) => {
    await hang(page, /v1\/history/);
    await openLink(page);
    assert.equal(await loss(page), '–', 'the loss while it is loading');
    await page.route(/v1\/history/, (route) => route.fulfill({ status: 500 }));
    await openLink(page);
    await see(page, '.details [role=alert]', '500');
    assert.equal(await loss(page), '–', 'the loss after a failed request');
  }, { expected: /500/ });

  visit('the outage shows in the chart, also when nothing is probed', '', async (page) => {
    await button(page, 'Cut off rack b2').click();
    await see(page, 'header', '6 failed');
    await openLink(page);
    await see(page, '.details li', 'no answer');
    await see(page, '.details .latency rect');
    await see(page, '.details rect.bad', 'no answer, 0 probes');
    assert.equal(await loss(page), 'up to 100%');
    assert.doesNotMatch(await textOf(page, '.details'), /loss 0%/);
    await accessible(page);
  });

  visit('a link to a cell marks it in the map', '', async (page) => {
    await openLink(page);
    await mapHas(page, 4);
    await see(page, '.details h2', 'a/a1 → b/b2');
    assert.equal(await page.locator('.ring:visible').count(), 1, 'marked cells');
    const [ring, map] = await Promise.all(['.ring:visible', 'canvas'].map((selector) => page.locator(selector).boundingBox()));
    assert.deepEqual([(ring.y - map.y) / ring.height, (ring.x - map.x) / ring.width].map(Math.round), [0, 3], 'its row and column');
  });

  visit('a touch screen reaches the whole table', '', async (page) => {
    await page.getByLabel('Grouping').selectOption('member');
    await mapHas(page, 24);
    await button(page, 'Table').tap();
    for (const name of ['Next rows', 'Next columns', 'Next columns', 'Next columns']) await button(page, name).tap();
    await page.locator('#cell-23-22').tap();
    await see(page, '.details h2', 'b2-6 → b2-5');
    await accessible(page);
  }, { hasTouch: true, viewport: { width: 320, height: 640 } });

  visit('the events are one stop of the tab key, and the arrow keys reach their buttons', '', async (page) => {
    await see(page, '.events li:nth-child(6) button'); // from the rack that was cut off
    await page.locator('.events ol').press('Tab');
    assert.equal(await page.evaluate(() => document.activeElement.ariaLabel), 'Filter members', 'the control after the events');
    await page.locator('.events ol').press('ArrowDown');
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await see(page, '.details:focus');
  });

  visit('on a narrow screen the banner of the past leaves the title free', '', async (page) => {
    await page.getByLabel('Look back').press('ArrowLeft');
    await see(page, '.past');
    await page.evaluate(() => scrollTo(0, 0));
    const [header, banner] = await Promise.all(['header', '.past'].map((selector) => page.locator(selector).boundingBox()));
    assert.ok(banner.y >= header.y + header.height, `the banner begins at ${banner.y}, want below the header of ${header.height} px`);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 320);
  }, { viewport: { width: 320, height: 640 } });

  visit('after a click on the history, Back returns to the present', '', async (page) => {
    await see(page, '.history rect');
    await page.getByLabel('Look back').click();
    await see(page, '.past');
    await page.goBack();
    assert.equal(page.url(), new URL('.', cluster.url).href);
    await gone(page, '.past');
  });

  visit('afterwards the link has no figure for its loss, and the rack no outage inside', '', async (page) => {
    await page.goto(new URL('?show=loss&since=10m&table=yes', cluster.url).href);
    await page.locator('.faults [aria-pressed=true]').click();
    await see(page, 'header', '24 alive');
    await see(page, '#cell-3-3', /^[\d.]+%/);
    await see(page, '#cell-0-3', /^[^×]/);
    assert.match(await textOf(page, '#cell-0-3'), /^outage/);
    assert.doesNotMatch(await textOf(page, '#cell-0-3'), /loss/);
    await see(page, '.history .note', 'and failures');
    await page.locator('#cell-3-3').click();
    await see(page, '.details .latency rect');
    assert.equal(await page.locator('.details rect.bad').count(), 0, 'red bars inside the rack');
  });
});

suite('over HTTPS, under the path of a proxy', async () => behindHTTPS(await three()), () => {
  const https = { ignoreHTTPSErrors: true };

  visit('a wrong token gets a message, and the right one opens the link', '?member=b#', async (page) => {
    const logIn = async (token) => {
      await page.getByLabel('Token').fill(token);
      await button(page, 'Open').click();
    };
    await see(page, '.login');
    assert.equal(await page.locator('[role=alert]').count(), 0, 'messages before the first try');
    await logIn('wrong');
    await see(page, '.login [role=alert]', 'The token is wrong');
    await accessible(page);
    await logIn(TOKEN);
    await button(page, 'Watch').click();
    await see(page, '.watched li', 'bup');
    await page.reload();
    await see(page, '.details h2', 'b');
    assert.doesNotMatch(page.url(), /token/);
  }, { ...https, expected: /401/ });

  visit('a token in the query leaves the address', `?member=b&token=${TOKEN}#`, async (page) => {
    await see(page, 'h1');
    assert.equal(page.url(), `${cluster.url}?member=b`);
    await see(page, '.details h2', 'b');
  }, https);

  visit('Back and Forward go through panels and cells, but not through each move of the slider', '', async (page) => {
    const entries = () => page.evaluate(() => history.length);
    await cluster.crash('c');
    await button(page, 'Table').click();
    await see(page, '.finding');
    const atFirst = await entries();
    await button(page, 'Show').click();
    await button(page, 'Why').click();
    await page.locator('#cell-1-0').click();
    await page.locator('#cell-1-0').click();
    await see(page, '.details h2', 'b → a');
    assert.equal(await entries(), atFirst + 3, 'entries of the history after Show, Why and one cell twice');

    await page.goBack();
    await see(page, '.details', 'Member c is down');
    await see(page, '#cell-0-2[aria-selected=true]');
    await page.goBack();
    await gone(page, '.details');
    await page.reload();
    await see(page, '#cell-0-2[aria-selected=true]');
    await page.goForward();
    await page.goForward();
    await see(page, '.details h2', 'b → a');
    await see(page, '#cell-1-0[aria-selected=true]');

    await page.getByLabel('Look back').press('ArrowLeft');
    await see(page, '.past');
    const first = page.url();
    await page.getByLabel('Look back').press('ArrowLeft');
    await page.waitForURL((address) => address.href !== first);
    await page.getByLabel('Filter members').pressSequentially('alive');
    assert.equal(await entries(), atFirst + 4, 'entries of the history after the slider and the filter');
    await page.goBack();
    await gone(page, '.past');
    assert.equal(await page.getByLabel('Filter members').inputValue(), '');
  }, https);

  visit('the proxy\'s error for a stopped agent says that the member does not answer', '', async (page) => {
    await see(page, 'header', 'alive');
    await Promise.all([page.waitForResponse((r) => r.status() === 502 && r.url().endsWith('/info')), cluster.end('a')]);
    await see(page, '.banner', 'The page keeps trying');
    assert.match(await textOf(page, '.banner:has-text("keeps trying")'), /^The member does not answer/);
    assert.doesNotMatch(await textOf(page, 'main'), /HTTP status/);
  }, { ...https, expected: /502|net::ERR/ });
});

const UMLAUT = 'schlüssel-für-ключ';

suite('a token that is not ASCII', () => agents(['a'], {}, UMLAUT), () => {
  const isLoggedIn = async (page) => {
    await see(page, '.summary, .login [role=alert]');
    assert.match(await textOf(page, 'header'), /seen from a/);
  };

  visit('it works in a link', `#token=${UMLAUT}`, isLoggedIn, { expected: /401/ });

  visit('it works in the form, also with an invisible character from a paste', '#', async (page) => {
    await page.getByLabel('Token').fill(`\u200b${UMLAUT}`);
    await button(page, 'Open').click();
    await isLoggedIn(page);
  }, { expected: /401/ });
});

// leftToRight returns the words in the order in which the element shows them.
const leftToRight = (element, words) =>
  element.evaluate((e, words) => {
    const walker = document.createTreeWalker(e, NodeFilter.SHOW_TEXT);
    const left = {};
    while (walker.nextNode()) {
      for (const word of words.filter((word) => walker.currentNode.data.includes(word))) {
        const range = new Range();
        range.setStart(walker.currentNode, walker.currentNode.data.indexOf(word));
        range.setEnd(walker.currentNode, range.startOffset + word.length);
        left[word] = range.getBoundingClientRect().left;
      }
    }
    return Object.keys(left).sort((a, b) => left[a] - left[b]);
  }, words);

const [HEBREW, ARABIC, JAPANESE, PERSIAN] = ['שרת', 'خادم', '東京サーバー', 'سرویس\u200cدهنده'];
const TAGS = {
  [HEBREW]: ['-tag', 'role=web', '-tag', 'version=1.2.3'],
  [ARABIC]: ['-tag', `rack=${'long'.repeat(60)}`],
};

suite('names in other scripts', () => agents([HEBREW, ARABIC, JAPANESE, PERSIAN], TAGS), () => {
  visit('the arrow points from the source to the target', '?table=yes&by=member', async (page) => {
    await mapHas(page, 4);
    const names = await page.locator('#twin th[scope=row]').allTextContents();
    const cell = `#cell-${names.indexOf(HEBREW)}-${names.indexOf(ARABIC)}`;
    await page.locator(cell).click();
    assert.deepEqual(await leftToRight(page.locator('.details h2'), [HEBREW, '→', ARABIC]), [HEBREW, '→', ARABIC]);
  });

  visit('upright labels turn Japanese as they turn Latin, and do not cut it off', '?by=member', async (page) => {
    const label = page.locator('.upright span', { hasText: JAPANESE });
    assert.equal(await label.evaluate((e) => getComputedStyle(e).textOrientation), 'sideways');
    assert.ok(await label.evaluate((e) => e.scrollHeight <= e.clientHeight + 1), 'the label is cut off');
  }, { viewport: { width: 320, height: 640 } });

  visit('one long tag leaves room for the tags of the others', '', async (page) => {
    await see(page, '.members td', 'longlong');
    for (const width of [1280, 820]) {
      await page.setViewportSize({ width, height: 900 });
      const box = await page.locator('.members .tags', { hasText: 'role=web' }).boundingBox();
      assert.ok(box.width >= 140 && box.x + box.width <= width, `on ${width} px the tags have ${box.width} px from ${box.x} on, want 140 on the screen`);
    }
  });

  visit('a joiner in a Persian name is no escape, also in a finding', '', async (page) => {
    await cluster.crash(PERSIAN);
    await see(page, '.finding');
    await see(page, 'header', '1 failed');
    assert.doesNotMatch(await textOf(page, 'main'), /u200c/);
    await see(page, '.finding', PERSIAN);
  });
});

const NUMBERED = 'שרת 2 ראשי';

suite('a name with a number between words from right to left', () => agents(['a', 'b', NUMBERED], { a: ['-map', 'always'], b: ['-tag', `peer=${NUMBERED}`] }), () => {
  visit('it reads the same in the table, the headline, a tag and an event', '', async (page) => {
    await cluster.crash(NUMBERED);
    await see(page, '.events li', /trouble.*שרת/);
    const order = (selector) => leftToRight(page.locator(selector, { hasText: 'ראשי' }).first(), ['שרת', 'ראשי']);
    const places = ['.members .name', '.finding b', '.members .tags', '.events li:has(.warn)'];
    assert.deepEqual(await Promise.all(places.map(order)), places.map(() => ['ראשי', 'שרת']), `from left to right in ${places}`);
  });
});

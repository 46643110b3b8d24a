// Makes the pictures in docs/images from `memberlist demo -page`.
import { button, demo, launch, mapHas, newTab, see } from './rig.js';

const [cluster, browser] = [await demo(), await launch()];
const page = await newTab(browser, { viewport: { width: 1280, height: 1040 } });
const shoot = (name) => page.screenshot({ path: `../../docs/images/page-${name}.png` });

await page.goto(cluster.url);
await page.waitForTimeout(90_000); // fills the history
await shoot('healthy');

await button(page, 'Cut off rack b2').click();
await see(page, '.finding', 'b/b2 does not answer');
await see(page, 'header', '6 failed');
await button(page, 'Why').click();
await see(page, '.timeline li');
await page.waitForTimeout(2000);
await shoot('rack-down');
await button(page, 'Cut off rack b2').click();
await button(page, 'Close').click();
await see(page, '.summary', 'No fault');
await page.waitForTimeout(30_000); // until the outage has left the map

await page.emulateMedia({ colorScheme: 'dark' });
await button(page, 'Make rack b1 lossy').click();
await see(page, '.events li', /trouble.*b\/b1 loses/);
await button(page, 'Show').click();
await page.keyboard.press('Enter');
await button(page, 'Measure now').click();
await see(page, '.details [role=status]', 'b1-1');
await page.locator('.rows div', { hasText: 'b/b1' }).click();
await mapHas(page, 9);
await page.locator('.pointer').hover({ position: { x: 200, y: 20 } });
await shoot('rack-lossy');

await browser.close();
cluster.stop();

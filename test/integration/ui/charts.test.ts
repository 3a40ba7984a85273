import type { Page } from 'puppeteer-core';
import { expect, test } from 'vitest';
import { parseUsageRange } from '../../../src/handlers/metrics/usage/ranges.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { addChartsResponses } from '../../support/fake-responses/charts.ts';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const APP = '#/app/shop_main.41111';
const NOON = Date.UTC(2026, 2, 1, 12);

const poll = <T>(read: () => T) => expect.poll(read, { timeout: 20_000 });
const sliderOf = (title: string) => `.chart input[aria-label="${title}"]`;
const readingOf = (page: Page, title: string) =>
  poll(() => page.$eval(sliderOf(title), (slider) => slider.getAttribute('aria-valuetext')));
const selectedRange = (page: Page) =>
  poll(() => page.$eval('[aria-label="Time range"] [aria-pressed=true]', (button) => button.textContent));

/** Returns the traffic of an app that has existed for three intervals, with a gap in the first. */
const shortTraffic = (range = '') => ({
  since: NOON,
  intervalMs: parseUsageRange(range).intervalMs,
  sites: [
    { host: 'a.example.com', requests: [0, -1, 40, 20], errors: [0, -1, 10, 0], slowMs: [0, -1, 250, 90] },
    { host: 'b.example.com', requests: [0, -1, 0, 60], errors: [0, -1, 0, 0], slowMs: [0, -1, 0, 5] },
  ],
  past: [{ node: 'node1', cpuHundredths: [-1, 10, 25, 50], memoryMb: [-1, 200, 200, 300], lagS: [] }],
  services: [],
  certificates: [],
  problems: ['node3: It is unreachable.'],
});

test("a new app's charts show the last hour, and the keyboard reads their values and markers", async () => {
  const { page, navigate, waitForText, errors, responses } = await openUi();
  const history = (await responses.History?.({})) as { operations: object[] };
  const move = { operation: 'deploy', outcome: 'done', fromMaster: 'node2', toMaster: 'node1' };
  responses.History = () => ({
    operations: [{ ...history.operations[0], ...move, ended: NOON - 20_000 }],
    problems: [],
  });
  responses.Traffic = ({ range }) => shortTraffic(range);
  await navigate(APP);
  await selectedRange(page).toBe('1 h');
  await waitForText('120 requests, 10 failed');
  await waitForText('node3: It is unreachable.');
  await page.focus(sliderOf('Requests'));
  await page.keyboard.press('ArrowLeft');
  await readingOf(page, 'Requests').toContain('Requests: 2/s. 5xx errors: 0.5/s. Moved node2 → node1');
  await readingOf(page, 'CPU').toContain('CPU: 0.25%');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await page.keyboard.press('Home');
  await readingOf(page, 'Requests').toContain('Requests: no data');
  await page.select('[aria-label=Metrics] select', 'b.example.com');
  await waitForText('60 requests, none failed');
  expect(errors).toEqual([]);
});

test('the tooltip shows French dates and units in the selected range', async () => {
  const { page, navigate, byRole, responses } = await openUi({ language: 'fr' });
  // The page reads its key from the URL only after it has loaded the translations.
  await page.waitForSelector('h1');
  responses.Traffic = ({ range }) => shortTraffic(range);
  await navigate(APP);
  await byRole('button', '7 j').click();
  await page.locator('.chart-overlay').hover();
  await poll(() => page.$eval('.chart:last-child .chart-tooltip', (tip) => tip.textContent)).toMatch(
    /mars 2026.*190,7 Mio/,
  );
});

test("a node's charts request only that node, and follow the theme and the width", async () => {
  const { page, navigate, byRole, waitForText, errors, responses } = await openUi({
    prepare: addChartsResponses,
  });
  await navigate('#/nodes/node2');
  await selectedRange(page).toBe('24 h');
  await page.waitForSelector('.chart canvas');
  const image = () => page.$eval('.chart canvas', (canvas) => canvas.toDataURL());
  const light = await image();
  await page.evaluate('document.documentElement.dataset.theme = "dark"');
  await poll(image).not.toBe(light);
  await page.setViewport({ width: 390, height: 800 });
  await poll(() => page.$eval('.chart canvas', (canvas) => canvas.width)).toBeLessThan(390);
  responses.Loads = ({ node, range }) => {
    throw new CoveyError('failed', `Cannot read the ${range} of ${node}.`);
  };
  await byRole('button', '7 d').click();
  await waitForText('Cannot read the week of node2.');
  responses.Loads = () => ({ since: NOON, intervalMs: 20_000, nodes: [] });
  await byRole('button', '1 h').click();
  await waitForText('No data in this period.');
  expect(errors).toEqual([]);
});

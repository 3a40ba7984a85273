import { expect, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { logEvent } from '../../support/fake-responses/data.ts';
import { createFeed } from '../../support/feed.ts';
import { findAccessibilityViolations, useBrowser } from './browser.ts';
import { openDataPage, SHOP } from './data-pages.ts';

useBrowser();

async function openLog() {
  const feed = createFeed<object>();
  const ui = await openDataPage(`#/app/${SHOP}/logs/web`, {
    Logs: async function* (_, signal) {
      for await (const event of feed.watch(signal as AbortSignal)) {
        if (event instanceof Error) throw event;
        yield event;
      }
    },
  });
  // A locator does not notice a change inside an existing text node, such as a counter.
  const waitForText = (text: string) =>
    ui.page.waitForFunction(`document.body.textContent.includes(${JSON.stringify(text)})`);
  return { ...ui, put: feed.put, waitForText };
}

test('the log shows readable colors, highlights and downloads matches, and shows saved logs', async () => {
  const { page, put, byRole, waitForText, textsOf, requestsOf, download, errors } = await openLog();
  const codes = [30, 40, 90, 100].flatMap((base) => Array.from({ length: 8 }, (_, at) => base + at));
  put(logEvent(0, codes.map((code) => `\x1b[${code}mcolor\x1b[0m`).join(' ')));
  put(logEvent(1, '<b>GET</b> \x1b[1m200'));
  await waitForText('2 lines');
  expect(await textsOf('[data-ansi]')).toHaveLength(33);
  expect(await findAccessibilityViolations(page)).toEqual([]);

  await byRole('searchbox', 'Search the logs').fill('get');
  await waitForText('1 of 2 lines');
  expect(await textsOf('mark')).toEqual(['GET']);
  expect(String(await download('Download the logs'))).toBe('2026-03-01T10:00:00.001Z web <b>GET</b> 200\n');

  await byRole('combobox', 'Containers').fill('FAILED');
  await waitForText('c0ffee1 on node1');
  expect(requestsOf('PreviousLogs')).toMatchObject([{ app: SHOP, service: 'web', outcome: 'FAILED' }]);
  expect(errors).toEqual([]);
});

test('the log loses and repeats no line across a pause and a reconnect, and stays still if scrolled up', async () => {
  const { page, put, byRole, waitForText, textsOf, requestsOf } = await openLog();
  put(logEvent(0, 'first'));
  await waitForText('1 line');
  await byRole('button', 'Pause').click();
  put(new CoveyError('unavailable', 'node1 is restarting.'));
  await waitForText('node1 is restarting.');
  put(logEvent(0, 'first'));
  put(logEvent(1, 'second'));
  await waitForText('1 new line');
  expect(await textsOf('samp')).toEqual(['first']);
  await byRole('button', 'Resume').click();
  expect(await textsOf('samp')).toEqual(['first', 'second']);
  expect(requestsOf('Logs')).toMatchObject([
    { service: 'web', tail: 1000 },
    { since: '2026-03-01T09:59:00.000Z' },
  ]);

  for (let at = 2; at < 1_000; at += 1) put(logEvent(at, `request ${at}`));
  await waitForText('request 999');
  expect(await textsOf('samp')).toHaveLength(300);
  await byRole('button', 'Show earlier lines').click();
  await waitForText('Go to the end');
  put(logEvent(1_000, 'newest'));
  await waitForText('1 new line');
  expect(await textsOf('samp')).toHaveLength(600);
  await byRole('button', '1 new line').click();
  expect(await (await page.waitForSelector('::-p-text(newest)'))?.isIntersectingViewport()).toBe(true);
});

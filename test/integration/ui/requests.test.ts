import { expect, test } from 'vitest';
import { logEvent } from '../../support/fake-responses/data.ts';
import { findAccessibilityViolations, useBrowser } from './browser.ts';
import { openPage } from './configuration-pages.ts';
import { openDataPage, SHOP } from './data-pages.ts';

useBrowser();

const total = (name: string) => ({ name, requests: 900, errors: 880, durationMs: 45_000 });
const request = {
  time: '2026-03-01T02:00:10Z',
  client: '192.0.2.7',
  method: 'POST',
  status: 401,
  durationMs: 50,
};

test("the archive is searched for a minute in the browser's time zone, and its warnings are shown", async () => {
  const { page, byRole, waitForText, requestsOf, errors } = await openDataPage(`#/app/${SHOP}/logs/web`, {
    async *SearchLogs({ pattern }) {
      yield { warning: 'The entries on node2 are missing.' };
      yield { line: logEvent(0, pattern ? 'fatal error' : 'an old line') };
    },
  });
  await page.emulateTimezone('Europe/Paris');
  await byRole('combobox', 'Containers').fill('archive');
  await waitForText('an old line');
  for (const input of await page.$$('[type=datetime-local]'))
    await input.asLocator().fill('2026-03-01T03:00');
  await byRole('textbox', 'Regular expression').fill('fatal');
  await page.keyboard.press('Enter');
  await waitForText('fatal error');
  await waitForText('The entries on node2 are missing.');
  const minute = '2026-03-01T02:00Z';
  expect(requestsOf('SearchLogs').at(-1)).toMatchObject({
    services: ['web'],
    since: minute,
    until: minute,
    pattern: 'fatal',
  });
  expect([await findAccessibilityViolations(page), errors]).toEqual([[], []]);
});

test('a top client is blocked in one step', async () => {
  const { page, byRole, click, shows, sent, submit, errors } = await openPage(
    `#/app/${SHOP}/requests`,
    undefined,
    ({ responses }) => {
      responses.Requests = () => ({
        total: 900,
        warnings: [],
        clients: [total('192.0.2.7')],
        paths: [total('shop.example/<b>login')],
        requests: [{ ...request, host: 'shop.example', path: '/<b>login' }],
      });
      responses.Describe = () => ({
        apps: [{ app: SHOP, rows: [{ key: 'block', items: ['198.51.100.0/24'] }] }],
      });
    },
  );
  await shows('POST shop.example/<b>login');
  await shows('198.51.100.0/24');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await click('Block 192.0.2.7');
  await byRole('combobox', 'Duration').fill('');
  await submit('Block');
  expect(sent.Block).toMatchObject({ entries: ['192.0.2.7'] });
  expect(errors).toEqual([]);
});

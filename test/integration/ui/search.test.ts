import { expect, test } from 'vitest';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

test('a search finds apps, releases and operations by their fields', async () => {
  const { page, navigate, waitForText, errors, responses } = await openUi();
  const all = responses.Releases?.({}) as { releases: object[] };
  const old = {
    app: 'gone_main.00000',
    deployId: 'x',
    deployedAt: 1e12,
    commit: 'abcdef1234567',
    master: 'node9',
  };
  responses.Releases = () => ({ ...all, releases: [...all.releases, { ...old, endedAt: 2e12 }] });
  await navigate('#/history');
  await page.locator('.history li').wait();
  await page.keyboard.press('/');
  await page.keyboard.type('ABCDEF12');
  await waitForText('gone_main.00000');
  const count = (selector: string) => page.$$eval(selector, (found) => found.length);
  expect(await count('.states li')).toBe(1);
  expect(await count('.history li')).toBe(0);
  await page.locator('.search input').fill('mail healthcheck');
  await waitForText('The healthcheck of web fails since 60 s');
  expect(await count('.history li')).toBe(1);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await page.locator('.search input').fill('shop');
  await page.locator('.node .apps a ::-p-text(shop.example.com)').wait();
  expect(errors).toEqual([]);
});

test('searches the logs of all apps on request', async () => {
  const { page, byRole, waitForText, errors } = await openUi();
  await page.locator('.search input').fill('blog pay');
  await byRole('button', 'Search the logs').click();
  await waitForText('1 line found in the logs of 5 of 5 apps');
  const found = await page.$$eval('section[aria-label=Logs] li', (all) =>
    all.map((each) => (each as unknown as { textContent: string }).textContent),
  );
  expect(found).toEqual([expect.stringContaining('blog.example.com web: GET /cart/pay 200')]);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});

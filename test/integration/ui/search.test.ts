import { expect, test } from 'vitest';
import { expectTexts, findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const APP = 'shop_main.41111';

test("the command palette opens an app's tab and an action with the keyboard", async () => {
  const { page, waitForText, errors } = await openUi();
  await waitForText('No problems');
  await page.keyboard.press('/');
  await page.keyboard.type('shop');
  await page.keyboard.press('ArrowDown');
  await expectTexts(page, '[aria-selected=true] span').toEqual(['Deployments']);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await page.keyboard.press('Enter');
  await expectTexts(page, '.tabs [aria-current]').toEqual(['Deployments']);
  await page.waitForFunction("!document.querySelector('dialog')");
  await page.keyboard.down('Control');
  await page.keyboard.press('k');
  await page.keyboard.up('Control');
  await page.keyboard.type('restart shop\n');
  await expectTexts(page, 'dialog .command code').toEqual([`covey restart ${APP}`]);
  expect(errors).toEqual([]);
});

test('a search finds releases and operations by their fields, and log lines on request', async () => {
  const { page, navigate, byRole, waitForText, errors, responses } = await openUi();
  const all = responses.Releases?.({}) as { releases: object[] };
  const old = {
    app: 'gone_main.00000',
    deployId: 'x',
    deployedAt: 1e12,
    commit: 'abcdef1234567',
    endedAt: 2e12,
  };
  responses.Releases = () => ({ ...all, releases: [...all.releases, old] });
  await waitForText('No problems');
  await byRole('button', 'Search').click();
  await page.keyboard.type('ABCDEF12\n');
  await expectTexts(page, 'tbody th').toEqual(['gone_main.00000']);
  await navigate('#/search/mail healthcheck');
  await expectTexts(page, 'tbody tr').toEqual([expect.stringContaining('The healthcheck of web fails')]);
  await navigate('#/search/blog pay');
  await waitForText('Search: blog pay');
  await byRole('button', 'Search the logs').click();
  await waitForText('1 line found in the logs of 5 of 5 apps');
  await expectTexts(page, 'tbody tr').toEqual([expect.stringContaining('blog_mainwebGET /cart/pay 200')]);
  expect(errors).toEqual([]);
});

import { expect, test } from 'vitest';
import { expectTexts, findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const NAMES = 'tbody th b';

/** A page with more elements would not scroll smoothly. */
const MAX_PAGE_ELEMENTS = 2_000;

test('the overview counts the apps that survive a node failure, and sorts and filters them', async () => {
  const { page, byRole, errors } = await openUi();
  await expectTexts(page, '.stat b').toEqual(['5 of 5', '4 of 5', '46 s', '4 of 5']);
  await byRole('button', 'Replica lag').click();
  await byRole('button', 'Replica lag').click();
  await expectTexts(page, NAMES).toEqual([
    'wiki_main',
    'search_main',
    'blog_main',
    'shop_main',
    'mail_stable',
  ]);
  await expectTexts(page, '[aria-sort=descending]').toEqual(['Replica lag']);
  await byRole('button', 'At risk').click();
  await expectTexts(page, NAMES).toEqual(['mail_stable']);
  await byRole('button', 'All').click();
  await byRole('searchbox', 'Filter apps').fill('agency');
  await expectTexts(page, NAMES).toEqual(['search_main']);
  expect(errors).toEqual([]);
});

test('with 2,000 apps on 50 nodes, only the visible rows exist, and every app can be reached', async () => {
  const { page, byRole, waitForText, errors } = await openUi({ more: { nodes: 47, apps: 1_995 } });
  await waitForText('2,000 apps');
  await waitForText('node50');
  await page.evaluate('scrollTo(0, document.body.scrollHeight)');
  const last = await byRole('link', 'site1998_main').waitHandle();
  expect(await last.isIntersectingViewport()).toBe(true);
  expect(await page.$$eval('*', ({ length }) => length)).toBeLessThan(MAX_PAGE_ELEMENTS);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await byRole('searchbox', 'Filter apps').fill('site77');
  await waitForText('11 of 2,000 apps');
  await expectTexts(page, NAMES).toHaveLength(11);
  expect(errors).toEqual([]);
});

import { expect, test } from 'vitest';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

/**
 * The limit for the compressed start page and its assets, so that it loads quickly on any
 * connection.
 */
const MAX_PAGE_BYTES = 150_000;

test("uses the browser's language until the user selects another one, and remembers that choice", async () => {
  const { page, waitForText, errors } = await openUi({ language: 'fr-CH' });
  await waitForText('Aucun problème');
  expect(await page.evaluate('document.documentElement.lang')).toBe('fr');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await Promise.all([page.waitForNavigation(), page.select('.preferences select', 'en')]);
  await waitForText('No problems');
  await page.reload();
  await waitForText('No problems');
  expect(errors).toEqual([]);
});

test(`the start page is smaller than ${MAX_PAGE_BYTES / 1000} kB`, async () => {
  const { page, waitForText } = await openUi();
  const sizes = new Map<string, number>();
  page.on('response', (response) => {
    const { pathname } = new URL(response.url());
    if (!pathname.startsWith('/api/')) sizes.set(pathname, Number(response.headers()['content-length']));
  });
  await page.reload();
  await waitForText('No problems');
  expect([...sizes.keys()]).toEqual(expect.arrayContaining(['/', '/main.js', '/style.css']));
  const size = [...sizes.values()].reduce((sum, each) => sum + each, 0);
  expect(size).toBeGreaterThan(10_000);
  expect(size).toBeLessThan(MAX_PAGE_BYTES);
});

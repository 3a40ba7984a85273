import { expect, test } from 'vitest';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

/** A long timeout, because the machine may be busy. */
const POLL_OPTIONS = { timeout: 30_000 };

/**
 * The limits for the elements on the page and for those added in one frame. More would not render
 * within a frame.
 */
const [MAX_PAGE_ELEMENTS, MAX_ELEMENTS_PER_FRAME] = [5_000, 400];

test('with 2,000 apps on 50 nodes, typing a search adds only a few elements per frame', async () => {
  const { page, waitForText, errors } = await openUi({ more: { nodes: 47, apps: 1_995 } });
  await waitForText('2,000 apps');
  await waitForText('node50');
  await page.evaluate(`
    window.added = [0];
    const count = (node) => 1 + (node.querySelectorAll?.('*').length ?? 0);
    new MutationObserver((changes) => {
      for (const { addedNodes } of changes) for (const node of addedNodes) added[added.length - 1] += count(node);
    }).observe(document.body, { childList: true, subtree: true });
    const next = () => requestAnimationFrame(() => { added.push(0); next(); });
    next();
  `);
  const cards = () => page.$$eval('.node:not([hidden] *) .apps a', ({ length }) => length);
  const before = await cards();
  await page.keyboard.press('/');
  await page.keyboard.type('site77');
  await waitForText('11 of 2,000 apps');
  await expect.poll(cards, POLL_OPTIONS).toBe(11);
  for (const _ of 'site77') await page.keyboard.press('Backspace');
  await expect.poll(cards, POLL_OPTIONS).toBe(before);
  expect(before).toBeGreaterThan(300);
  const added = (await page.evaluate('added')) as number[];
  expect(Math.max(...added)).toBeGreaterThan(0);
  expect(Math.max(...added)).toBeLessThan(MAX_ELEMENTS_PER_FRAME);
  expect(await page.$$eval('*', ({ length }) => length)).toBeLessThan(MAX_PAGE_ELEMENTS);
  expect(errors).toEqual([]);
});

test('groups apps by owner or state, and remembers the grouping after a reload', async () => {
  const { page, byRole, errors } = await openUi();
  const titles = () =>
    page.$$eval('.node h2', (all) =>
      all.map((each) => (each as unknown as { textContent: string }).textContent),
    );
  await expect.poll(titles, POLL_OPTIONS).toEqual(['node1', 'node2', 'node3']);
  await byRole('radio', 'by owner').click();
  await expect.poll(titles, POLL_OPTIONS).toEqual(['agency', 'No tenant']);
  await byRole('radio', 'by state').click();
  await expect.poll(titles, POLL_OPTIONS).toEqual(['In maintenance', 'Healthy']);
  await page.reload();
  await expect.poll(titles, POLL_OPTIONS).toEqual(['In maintenance', 'Healthy']);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});

import { expect, test } from 'vitest';
import { barriers, opened, useBrowser } from './browser.ts';

useBrowser();

/** A busy machine takes its time. */
const PATIENT = { timeout: 30_000 };

/** Elements that the page may have, and one frame may add: more would take longer than that. */
const [ON_PAGE, IN_FRAME] = [5_000, 400];

test('2,000 apps on 50 nodes: no frame has much to do while somebody types', async () => {
  const { page, says, errors } = await opened({ more: { nodes: 47, apps: 1_995 } });
  await says('2,000 apps');
  await says('node50');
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
  await says('11 of 2,000 apps');
  await expect.poll(cards, PATIENT).toBe(11);
  for (const _ of 'site77') await page.keyboard.press('Backspace');
  await expect.poll(cards, PATIENT).toBe(before);
  expect(before).toBeGreaterThan(300);
  const added = (await page.evaluate('added')) as number[];
  expect(Math.max(...added)).toBeGreaterThan(0);
  expect(Math.max(...added)).toBeLessThan(IN_FRAME);
  expect(await page.$$eval('*', ({ length }) => length)).toBeLessThan(ON_PAGE);
  expect(errors).toEqual([]);
});

test('apps are grouped by what else they have in common, as somebody has chosen last', async () => {
  const { page, named, errors } = await opened();
  const titles = () =>
    page.$$eval('.node h2', (all) =>
      all.map((each) => (each as unknown as { textContent: string }).textContent),
    );
  await expect.poll(titles, PATIENT).toEqual(['node1', 'node2', 'node3']);
  await named('radio', 'by owner').click();
  await expect.poll(titles, PATIENT).toEqual(['agency', 'No tenant']);
  await named('radio', 'by state').click();
  await expect.poll(titles, PATIENT).toEqual(['In maintenance', 'Healthy']);
  await page.reload();
  await expect.poll(titles, PATIENT).toEqual(['In maintenance', 'Healthy']);
  expect(await barriers(page)).toEqual([]);
  expect(errors).toEqual([]);
});

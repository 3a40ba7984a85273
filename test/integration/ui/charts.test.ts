import { expect, test } from 'vitest';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const APP = '#/app/shop_main.41111';

test('the app page charts traffic and usage, and the arrow keys select an earlier time', async () => {
  const { page, navigate, waitForText, errors, responses } = await openUi();
  const hour = Date.UTC(2026, 2, 1, 12);
  const site = (host: string, requests: number[], errors: number[], slowMs: number[]) => ({
    host,
    requests,
    errors,
    slowMs,
  });
  responses.Traffic = () => ({
    since: hour,
    sites: [
      site('shop.example.com', [-1, 1_200, 600], [-1, 6, 0], [-1, 250, 90]),
      site('www.shop.example.com', [-1, 0, 30], [-1, 0, 0], [-1, 0, 5]),
    ],
    services: [{ node: 'node1', service: 'web', cpuMs: 1, memoryBytes: 3 * 1024 ** 2, at: 1 }],
    problems: ['node3: it does not answer'],
    past: [{ node: 'node1', cpu: [-1, 30, 150], memoryMb: [-1, 200, 300], lagS: [-1, 50, 80] }],
    certificates: [{ host: '*.example.com', issuer: 'An Authority', until: Date.now() + 1_000 }],
  });
  await navigate(APP);
  await waitForText('certificate from An Authority, valid until');
  await waitForText('Requests: 1 per second');
  await waitForText('95th percentile response time: 90 ms');
  await waitForText('node3: it does not answer');
  await waitForText('3 MB');
  await waitForText('CPU: 150 %');
  await waitForText('Memory: 286 MB');
  await waitForText('Replica age: 80 s');
  const slider = await page.waitForSelector('.charts input');
  await slider?.focus();
  await page.keyboard.press('ArrowLeft');
  await waitForText('Requests: 2 per second');
  await waitForText('Errors: 6 of 1,200 requests');
  expect(await slider?.evaluate((each) => each.getAttribute('aria-valuetext'))).toContain(
    'Requests: 2 per second. Errors: 6 of 1,200 requests. 95th percentile response time: 250 ms',
  );
  await page.keyboard.press('ArrowLeft');
  await waitForText('Requests: unknown');
  await page.select('.which select', 'www.shop.example.com');
  await waitForText('Requests: 3 per minute');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});

test("a node's column charts its last 24 hours", async () => {
  const { page, waitForText } = await openUi();
  await page.locator('.node summary ::-p-text(Last 24 hours)').click();
  await waitForText('peak');
  expect(await findAccessibilityViolations(page)).toEqual([]);
});

import { expect, test } from 'vitest';
import { barriers, opened, useBrowser } from './browser.ts';

useBrowser();

const APP = '#/app/shop_main.41111';

test('an app shows what its sites were asked, and by keys what that was at any time', async () => {
  const { page, go, says, errors, told } = await opened();
  const hour = Date.UTC(2026, 2, 1, 12);
  const site = (host: string, requests: number[], errors: number[], slowMs: number[]) => ({
    host,
    requests,
    errors,
    slowMs,
  });
  told.Traffic = () => ({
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
  await go(APP);
  await says('certificate from An Authority, valid until');
  await says('Requests: 1 per second');
  await says('95th percentile response time: 90 ms');
  await says('node3: it does not answer');
  await says('3 MB');
  await says('CPU: 150 %');
  await says('Memory: 286 MB');
  await says('Replica age: 80 s');
  const slider = await page.waitForSelector('.charts input');
  await slider?.focus();
  await page.keyboard.press('ArrowLeft');
  await says('Requests: 2 per second');
  await says('Errors: 6 of 1,200 requests');
  expect(await slider?.evaluate((each) => each.getAttribute('aria-valuetext'))).toContain(
    'Requests: 2 per second. Errors: 6 of 1,200 requests. 95th percentile response time: 250 ms',
  );
  await page.keyboard.press('ArrowLeft');
  await says('Requests: unknown');
  await page.select('.which select', 'www.shop.example.com');
  await says('Requests: 3 per minute');
  expect(await barriers(page)).toEqual([]);
  expect(errors).toEqual([]);
});

test('a node shows its day', async () => {
  const { page, says } = await opened();
  await page.locator('.node summary ::-p-text(Last 24 hours)').click();
  await says('peak');
  expect(await barriers(page)).toEqual([]);
});

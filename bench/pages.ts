// Measures whether the web UI stays responsive with a large cluster. Requires Chromium.
// Usage: `npm run build`, then `npm run bench:pages`
// bench/README.md explains the table that it prints.
import puppeteer from 'puppeteer-core';
import { sleep } from '../src/lib/sleep.ts';
import { serveUi } from '../src/ui/server.ts';
import { fakeCluster, fakeUiSession } from '../test/support/fake-cluster.ts';
import { markdown } from './markdown.ts';
import { quantile } from './statistics.ts';

const KEY = 'k'.repeat(32);
const WEB_DIRECTORY = new URL('../dist/web/', import.meta.url);
const ROUNDS = 2;
/** A frame lasts 16.7 ms, so a gap longer than this means that a frame was dropped. */
const DROPPED_FRAME_MS = 25;
/** The search text, typed at ten letters per second. */
const TYPED = 'site1234';

const cluster = fakeCluster({ nodes: 47, apps: 1_995 });
const ui = await serveUi(
  { session: fakeUiSession(cluster, async function* () {}), key: KEY, directory: WEB_DIRECTORY },
  0,
);
const browser = await puppeteer.launch({ executablePath: '/usr/bin/chromium', args: ['--no-sandbox'] });
const page = await browser.newPage();
await page.setViewport({ width: 1200, height: 900 });
await page.goto(`http://127.0.0.1:${ui.port}/#${KEY}`);
await page.locator('::-p-text(node50)').wait();
const { signal } = new AbortController();
await sleep(2_000, signal);
await page.evaluate(`
  window.frames = [];
  const next = (last) => requestAnimationFrame((now) => { frames.push(now - last); next(now); });
  next(performance.now());
`);

const client = await page.createCDPSession();
// Measure thread time, so that other processes do not affect the result.
await client.send('Performance.enable', { timeDomain: 'threadTicks' });
/** Returns the time that the page has spent on tasks, in milliseconds. */
async function taskDurationMs(): Promise<number> {
  const { metrics } = await client.send('Performance.getMetrics');
  return (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Number.NaN) * 1_000;
}

const results = new Map<string, { frames: number[]; work: number }>();
async function measure(label: string, interact: () => Promise<void>): Promise<void> {
  const before = await taskDurationMs();
  await page.evaluate('frames.length = 0');
  await interact();
  await sleep(300, signal);
  const frames = (await page.evaluate('frames')) as number[];
  const last = results.get(label) ?? { frames: [], work: 0 };
  results.set(label, {
    frames: [...last.frames, ...frames],
    work: last.work + (await taskDurationMs()) - before,
  });
}

for (let round = 0; round < ROUNDS; round += 1) {
  await page.mouse.move(600, 500);
  await measure('scroll', async () => {
    for (let turn = 0; turn < 60; turn += 1) {
      await page.mouse.wheel({ deltaY: 120 });
      await sleep(16, signal);
    }
  });
  await page.evaluate('scrollTo(0, 0)');
  await page.focus('.filter input');
  await measure('type a filter', () => page.keyboard.type(TYPED, { delay: 100 }));
  await measure('delete the filter', async () => {
    for (const _ of TYPED) await page.keyboard.press('Backspace', { delay: 100 });
  });
  await page.evaluate('document.activeElement.blur()');
}

const rows = [...results].map(([label, { frames, work }]) => [
  ...[label, String(frames.length), `${(work / frames.length).toFixed(1)} ms`],
  ...[
    String(frames.filter((each) => each > DROPPED_FRAME_MS).length),
    `${quantile(frames, 0.95).toFixed(1)} ms`,
  ],
]);
const head = ['action', 'frames', 'work per frame', 'dropped frames', 'p95 frame time'];
process.stdout.write(`${markdown(head, rows)}\n`);
await browser.close();
await ui.close();

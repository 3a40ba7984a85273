// Whether the pages of a large cluster stay smooth: `npm run bench:pages`, after `npm run build`.
// Needs Chromium. Prints a table; docs/design/benchmarks.md says what stands in it.
import puppeteer from 'puppeteer-core';
import { sleep } from '../src/lib/sleep.ts';
import { serveUi } from '../src/ui/server.ts';
import { deskOf, madeUpCluster } from '../test/support/made-up-desk.ts';
import { markdown } from './markdown.ts';
import { quantile } from './statistics.ts';

const KEY = 'k'.repeat(32);
const PAGES = new URL('../dist/web/', import.meta.url);
const ROUNDS = 2;
/** A frame of a screen takes 16.7 ms: who took so many has left one out. */
const DROPPED = 25;
/** What somebody types, one letter each tenth of a second. */
const TYPED = 'site1234';

const cluster = madeUpCluster({ nodes: 47, apps: 1_995 });
const ui = await serveUi({ desk: deskOf(cluster, async function* () {}), key: KEY, folder: PAGES }, 0);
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
// Of its thread: what others have of the processor meanwhile does not count.
await client.send('Performance.enable', { timeDomain: 'threadTicks' });
/** Milliseconds that the page has worked. */
async function worked(): Promise<number> {
  const { metrics } = await client.send('Performance.getMetrics');
  return (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Number.NaN) * 1_000;
}

const found = new Map<string, { frames: number[]; work: number }>();
async function measure(what: string, act: () => Promise<void>): Promise<void> {
  const before = await worked();
  await page.evaluate('frames.length = 0');
  await act();
  await sleep(300, signal);
  const frames = (await page.evaluate('frames')) as number[];
  const last = found.get(what) ?? { frames: [], work: 0 };
  found.set(what, { frames: [...last.frames, ...frames], work: last.work + (await worked()) - before });
}

for (let round = 0; round < ROUNDS; round += 1) {
  await page.mouse.move(600, 500);
  await measure('scroll through all', async () => {
    for (let turn = 0; turn < 60; turn += 1) {
      await page.mouse.wheel({ deltaY: 120 });
      await sleep(16, signal);
    }
  });
  await page.evaluate('scrollTo(0, 0)');
  await page.keyboard.press('/');
  await measure('type what to find', () => page.keyboard.type(TYPED, { delay: 100 }));
  await measure('take it back', async () => {
    for (const _ of TYPED) await page.keyboard.press('Backspace', { delay: 100 });
  });
  await page.evaluate('document.activeElement.blur()');
}

const rows = [...found].map(([what, { frames, work }]) => [
  ...[what, String(frames.length), `${(work / frames.length).toFixed(1)} ms`],
  ...[String(frames.filter((each) => each > DROPPED).length), `${quantile(frames, 0.95).toFixed(1)} ms`],
]);
const head = ['what one does', 'frames', 'work for one', 'late', '95 of 100 within'];
process.stdout.write(`${markdown(head, rows)}\n`);
await browser.close();
await ui.close();

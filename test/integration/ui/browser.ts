import axe from 'axe-core';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import type { Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { serveUi } from '../../../src/ui/server.ts';
import { launchChromium } from '../../support/chromium.ts';
import { deskOf, madeUpCluster } from '../../support/made-up-desk.ts';

const KEY = 'k'.repeat(32);
const PAGES = new URL('../../../dist/web/', import.meta.url);
let browser: Browser;

/** For a file of tests: a Chromium for all. */
export function useBrowser(): void {
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(() => browser?.close());
}

type Run = (method: string, request: object, signal: AbortSignal) => AsyncIterable<Progress>;
type Follow = Parameters<typeof deskOf>[2];

/** The pages of a made-up cluster, with nothing of a visit before. */
export async function opened({
  run = async function* () {},
  follow,
  language = 'en',
  more,
}: {
  run?: Run;
  follow?: Follow;
  language?: string;
  /** Nodes and apps beside the usual ones. */
  more?: Parameters<typeof madeUpCluster>[0];
} = {}) {
  const cluster = madeUpCluster(more);
  const ui = await serveUi({ desk: deskOf(cluster, run, follow), key: KEY, folder: PAGES }, 0);
  const context = await browser.createBrowserContext();
  const page = await context.newPage();
  onTestFinished(async () => {
    await context.close();
    await ui.close();
  });
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error)));
  // What the policy refuses is told there.
  page.on('console', (message) => {
    if (message.type() === 'error') errors.push(message.text());
  });
  await page.setViewport({ width: 1200, height: 900 });
  await page.evaluateOnNewDocument(
    `Object.defineProperty(navigator, 'languages', { get: () => ['${language}', 'en'] })`,
  );
  const base = `http://127.0.0.1:${ui.port}/`;
  await page.goto(`${base}#${KEY}`);
  return {
    ...cluster,
    page,
    errors,
    base,
    go: (place: string) => page.evaluate(`location.hash = ${JSON.stringify(place)}`),
    says: (text: string) => page.locator(`::-p-text(${text})`).wait(),
    named: (role: string, name: string) => page.locator(`::-p-aria([name="${name}"][role="${role}"])`),
  };
}

/** What a screen reader, or somebody who sees little, would stumble over, in both themes. */
export async function barriers(page: Page): Promise<string[]> {
  const found: string[] = [];
  for (const value of ['dark', 'light']) {
    await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value }]);
    await page.evaluate(axe.source);
    const { violations } = (await page.evaluate('axe.run()')) as {
      violations: { id: string; nodes: object[] }[];
    };
    found.push(...violations.map(({ id, nodes }) => `${value}: ${id}, ${JSON.stringify(nodes[0])}`));
  }
  return found;
}

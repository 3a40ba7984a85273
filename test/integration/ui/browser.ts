import axe from 'axe-core';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import type { Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { serveUi } from '../../../src/ui/server.ts';
import { launchChromium, waitForPageText } from '../../support/chromium.ts';
import { fakeCluster, fakeUiSession } from '../../support/fake-cluster.ts';

const KEY = 'k'.repeat(32);
const WEB_DIRECTORY = new URL('../../../dist/web/', import.meta.url);
let browser: Browser;

/** Launches one Chromium for all tests in the calling file. */
export function useBrowser(): void {
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(() => browser?.close());
}

type Run = (method: string, request: object, signal: AbortSignal) => AsyncIterable<Progress>;
type Follow = Parameters<typeof fakeUiSession>[2];

/** Opens the web UI of a fake cluster in a fresh browser context. */
export async function openUi({
  run = async function* () {},
  follow,
  language = 'en',
  more,
  prepare,
}: {
  run?: Run;
  follow?: Follow;
  language?: string;
  /** The number of nodes and apps to add to the default ones. */
  more?: Parameters<typeof fakeCluster>[0];
  /** Changes the cluster or its responses before the page loads. */
  prepare?: (cluster: ReturnType<typeof fakeCluster>) => void;
} = {}) {
  const cluster = fakeCluster(more);
  prepare?.(cluster);
  const ui = await serveUi(
    { session: fakeUiSession(cluster, run, follow), key: KEY, directory: WEB_DIRECTORY },
    0,
  );
  const context = await browser.createBrowserContext();
  const page = await context.newPage();
  onTestFinished(async () => {
    await context.close();
    await ui.close();
  });
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error)));
  // Violations of the Content Security Policy are logged to the console.
  page.on('console', (message) => {
    if (message.type() === 'error') errors.push(message.text());
  });
  await page.setViewport({ width: 1200, height: 900 });
  await page.evaluateOnNewDocument(
    `Object.defineProperty(navigator, 'languages', { get: () => ['${language}', 'en'] })`,
  );
  const base = `http://127.0.0.1:${ui.port}/`;
  await page.goto(`${base}#${KEY}`);
  // The page reads the key only after it has loaded its translations.
  await page.waitForSelector('.shell');
  return {
    ...cluster,
    page,
    errors,
    base,
    navigate: (hash: string) => page.evaluate(`location.hash = ${JSON.stringify(hash)}`),
    waitForText: (text: string) => waitForPageText(page, text),
    byRole: (role: string, name: string) => page.locator(`::-p-aria([name="${name}"][role="${role}"])`),
  };
}

/** Returns the accessibility violations that axe finds in the dark and the light theme. */
export async function findAccessibilityViolations(page: Page): Promise<string[]> {
  const found: string[] = [];
  // Loading axe is slow, and it stays in the page.
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(axe.source);
  for (const value of ['dark', 'light']) {
    await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value }]);
    const { violations } = (await page.evaluate('axe.run()')) as {
      violations: { id: string; nodes: object[] }[];
    };
    found.push(...violations.map(({ id, nodes }) => `${value}: ${id}, ${JSON.stringify(nodes[0])}`));
  }
  return found;
}

/** Returns an `expect.poll` for the texts of the elements that match a selector. */
export const expectTexts = (page: Page, selector: string) =>
  expect.poll(
    () =>
      page.$$eval(selector, (all) =>
        all.map((each) => (each as unknown as { textContent: string }).textContent),
      ),
    { timeout: 30_000 },
  );

/** Drags the row of an app to a node. A drag starts asynchronously, so the drop waits for its highlight. */
export async function dragAppToNode(page: Page, app: string, node: string): Promise<void> {
  const centerOf = async (selector: string) => (await page.locator(selector).waitHandle()).clickablePoint();
  const start = await centerOf(`tr[draggable]:has(a[title="${app}"])`);
  await page.mouse.move(start.x, start.y);
  await page.mouse.down();
  await page.mouse.move(start.x, start.y - 20, { steps: 5 });
  const card = `.node-card[aria-label="${node}"]`;
  const hoverCard = async () => {
    const { x, y } = await centerOf(card);
    await page.mouse.move(x, y, { steps: 2 });
    return (await page.$(`${card}.drop-target`)) !== null;
  };
  await expect.poll(hoverCard, { timeout: 30_000 }).toBe(true);
  await page.mouse.up();
}

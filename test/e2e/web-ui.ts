import type { Browser } from 'puppeteer-core';
import { waitForPageText } from '../support/chromium.ts';
import { must } from './support.ts';

/** Creates a user, and returns a token for them. */
export async function createUserToken(name: string, ...options: string[]): Promise<string> {
  await must('node1', 'covey', 'user', 'add', name, ...options);
  return (await must('node1', 'covey', 'user', 'token', 'add', name)).trim();
}

export type WebUi = Awaited<ReturnType<typeof openWebUi>>;

/** Opens the sign-in page of the lab's web UI in a new browser profile. */
export async function openWebUi(browser: Browser, url: string) {
  const page = await (await browser.createBrowserContext()).newPage();
  page.setDefaultTimeout(120_000);
  await page.setViewport({ width: 1440, height: 900 });
  /** Uncaught errors, violations of the content security policy, and requests to other origins. */
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error)));
  page.on('console', (message) => message.text().includes('Content Security') && errors.push(message.text()));
  page.on('request', (request) => {
    if (/^https?:/.test(request.url()) && new URL(request.url()).origin !== new URL(url).origin)
      errors.push(request.url());
  });
  await page.goto(url);
  const byRole = (role: string, name: string) => page.locator(`::-p-aria([name="${name}"][role="${role}"])`);
  const click = (name: string) => byRole('button', name).click();
  const fill = (name: string, value: string) => byRole('textbox', name).fill(value);
  const waitUntilLoaded = async () => {
    await page.evaluate(
      'new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))',
    );
    await page.waitForFunction("document.querySelector('h1') && !document.querySelector('.loading')");
  };
  return {
    page,
    errors,
    byRole,
    click,
    fill,
    waitUntilLoaded,
    waitForText: (text: string) => waitForPageText(page, text),
    textsOf: (selector: string) =>
      page.$$eval(selector, (all) =>
        all.map((each) => (each as unknown as { textContent: string }).textContent),
      ),
    async signIn(token: string) {
      await fill('Your token', token);
      await click('Sign in');
      await page.waitForSelector('.sidebar nav a');
    },
    /** Opens the page `#/PATH`. */
    async open(path: string) {
      await page.evaluate(`location.hash = ${JSON.stringify(`#/${path}`)}`);
      await waitUntilLoaded();
    },
    /** Submits the open dialog with the button of this name, which waits for the plan if there is one. */
    async submit(name: string) {
      await page
        .locator(
          `::-p-xpath(//dialog//button[@type="submit" and not(@aria-disabled) and not(@disabled) and .="${name}"])`,
        )
        .click();
      await page.waitForSelector('dialog', { hidden: true });
    },
  };
}

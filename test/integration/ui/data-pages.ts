import { addDataResponses } from '../../support/fake-responses/data.ts';
import { openUi } from './browser.ts';

export const SHOP = 'shop_main.41111';

type Responses = Parameters<typeof addDataResponses>[0]['responses'];

/** Opens a page with fake logs, files and backups, and records its calls and operations. */
export async function openDataPage(hash: string, overrides: Responses = {}) {
  const calls: { method: string; request: object }[] = [];
  const ui = await openUi({
    run: async function* (method, request) {
      calls.push({ method, request });
      yield { outcome: { app: SHOP } };
    },
    prepare: (cluster) => {
      addDataResponses(cluster);
      for (const [method, respond] of Object.entries({ ...cluster.responses, ...overrides }))
        cluster.responses[method] = (request, signal) => {
          calls.push({ method, request });
          return respond(request, signal);
        };
    },
  });
  const { page } = ui;
  await ui.navigate(hash);
  return {
    ...ui,
    requestsOf: (method: string) =>
      calls.filter((call) => call.method === method).map(({ request }) => request),
    textsOf: (selector: string) => page.$$eval(selector, (all) => all.map((each) => each.textContent)),
    submit: async () => {
      await page.locator('dialog [type=submit]:not([aria-disabled])').click();
      await page.waitForSelector('dialog', { hidden: true });
    },
    /** Clicks a button, and returns the file that the page saves. */
    download: async (button: string) => {
      await page.evaluate(`HTMLAnchorElement.prototype.click = () => {};
        void (window.saved = new Promise((resolve) => { URL.createObjectURL = resolve; }))`);
      await ui.byRole('button', button).click();
      return Buffer.from(
        (await page.evaluate(
          'saved.then(async (blob) => [...new Uint8Array(await blob.arrayBuffer())])',
        )) as number[],
      );
    },
  };
}

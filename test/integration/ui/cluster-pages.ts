import { expect } from 'vitest';
import { addClusterResponses } from '../../support/fake-responses/cluster.ts';
import { findAccessibilityViolations, openUi } from './browser.ts';

type Prepare = NonNullable<Parameters<typeof openUi>[0]>['prepare'];

/** Opens a page for nodes, activity, access or settings, and records its calls. */
export async function openClusterPage(hash: string, prepare?: Prepare) {
  const requests: Record<string, object[]> = {};
  const ui = await openUi({
    prepare: (cluster) => {
      addClusterResponses(cluster);
      prepare?.(cluster);
      for (const [method, respond] of Object.entries(cluster.responses))
        cluster.responses[method] = (request) => {
          requests[method] = [...(requests[method] ?? []), request];
          return respond(request);
        };
    },
  });
  const { page, byRole } = ui;
  await page.waitForSelector('h1');
  await ui.navigate(hash);
  const textsOf = (selector: string) => page.$$eval(selector, (all) => all.map((each) => each.textContent));
  return {
    ...ui,
    requests,
    textsOf,
    click: (name: string) => byRole('button', name).click(),
    fill: (name: string, value: string) => byRole('textbox', name).fill(value),
    select: (name: string, value: string) => byRole('combobox', name).fill(value),
    canSubmit: async () => (await page.$('dialog [type=submit]:enabled')) !== null,
    /** Submits the open dialog, which must show this command, and waits until it has closed. */
    submit: async (command: string) => {
      await page.waitForSelector('dialog form');
      expect(await textsOf('dialog .command code')).toEqual([command]);
      await page.locator('dialog [type=submit]').click();
      await page.waitForSelector('dialog form', { hidden: true });
    },
    expectNoDefects: async () =>
      expect([...(await findAccessibilityViolations(page)), ...ui.errors]).toEqual([]),
  };
}

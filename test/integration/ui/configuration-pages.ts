import { vi } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { fakeOperation } from '../../support/fake-cluster.ts';
import { addConfigResponses } from '../../support/fake-responses/config.ts';
import { openUi } from './browser.ts';

/** Opens a page, and records the last request of each call and operation. */
export async function openPage(
  hash: string,
  me: object = { role: 'admin' },
  prepare?: NonNullable<Parameters<typeof openUi>[0]>['prepare'],
) {
  const sent: Record<string, object> = {};
  const step = vi.fn(async () => undefined);
  const ui = await openUi({
    run: (method, request) => {
      sent[method] = request;
      return fakeOperation(method, request, step);
    },
    prepare: (cluster) => {
      addConfigResponses(cluster);
      cluster.responses.WhoAmI = () => ({ name: 'alice', ...me });
      prepare?.(cluster);
      for (const [method, respond] of Object.entries(cluster.responses))
        cluster.responses[method] = (request, signal) => {
          sent[method] = request;
          return respond(request, signal);
        };
    },
  });
  await ui.navigate(hash);
  const shows = (text: string) =>
    ui.page.waitForFunction(`document.body.innerText.includes(${JSON.stringify(text)})`);
  return {
    ...ui,
    sent,
    shows,
    failNextOperation: () => step.mockRejectedValueOnce(new CoveyError('failed', 'web has exited.')),
    click: (name: string) => ui.byRole('button', name).click(),
    fill: (name: string, value: string) => ui.byRole('textbox', name).fill(value),
    submit: async (label: string) => {
      await ui.page.locator(`dialog [type=submit]:not([aria-disabled])::-p-text(${label})`).click();
      await ui.page.waitForSelector('dialog', { hidden: true });
    },
  };
}

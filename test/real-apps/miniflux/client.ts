import { expect } from 'vitest';
import { type Browser, bodyOf, hiddenField } from '../browser.ts';
import { type AppClient, GATEWAY, notesIn, PASSWORD } from '../client.ts';

export const MINIFLUX_HOST = 'reader.apps.lab';

/** Logs in through the web UI, and stores notes as categories. Without feeds, Miniflux contacts no other host. */
export async function minifluxClient(site: Browser): Promise<AppClient> {
  const csrf = hiddenField(await site.ask(GATEWAY, '/'), 'csrf');
  bodyOf(
    await site.ask(GATEWAY, '/login', { form: { csrf, username: 'operator', password: PASSWORD } }),
    302,
  );
  return {
    async write(title, signal) {
      const { headers } = await site.ask(GATEWAY, '/category/save', { form: { csrf, title }, signal });
      expect(headers.location).toBe('/categories');
    },
    read: async (signal) => notesIn(bodyOf(await site.ask(GATEWAY, '/categories', { signal }))),
  };
}

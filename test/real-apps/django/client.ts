import { expect } from 'vitest';
import { z } from 'zod';
import { type Browser, bodyOf, hiddenField } from '../browser.ts';
import { type AppClient, GATEWAY, notesIn, PASSWORD } from '../client.ts';

/** The host in the project's ALLOWED_HOSTS. */
export const DJANGO_HOST = 'notes.apps.lab';

const LOGIN = '/accounts/login/';
const rowsSchema = z.object({ notes: z.array(z.looseObject({ letters: z.number().nullable() })) });

/** Returns the rows of the notes table, with the columns that the running code has. */
export async function readRows(site: Browser): Promise<z.infer<typeof rowsSchema>['notes']> {
  return rowsSchema.parse(JSON.parse(bodyOf(await site.ask(GATEWAY, '/')))).notes;
}

/** Logs in as `operator`, who must exist. */
export async function djangoClient(site: Browser): Promise<AppClient> {
  const headers = { origin: `https://${site.host}` };
  const csrfField = async () => ({
    csrfmiddlewaretoken: hiddenField(await site.ask(GATEWAY, LOGIN), 'csrfmiddlewaretoken'),
  });
  const form = { ...(await csrfField()), username: 'operator', password: PASSWORD };
  bodyOf(await site.ask(GATEWAY, LOGIN, { form, headers }), 302);
  // A login changes the token.
  const csrf = await csrfField();
  return {
    async write(text, signal) {
      bodyOf(await site.ask(GATEWAY, '/', { form: { ...csrf, text }, headers, signal }), 201);
    },
    read: async (signal) => notesIn(bodyOf(await site.ask(GATEWAY, '/', { signal }))),
    async verify() {
      const waitingForWorker = async () => (await readRows(site)).filter(({ letters }) => letters === null);
      await expect.poll(waitingForWorker, { timeout: 15_000, interval: 200 }).toEqual([]);
    },
  };
}

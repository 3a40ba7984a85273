import { z } from 'zod';
import { type Browser, bodyOf } from '../browser.ts';
import { type AppClient, GATEWAY, notesIn, PASSWORD } from '../client.ts';

/** The server name in the project's compose file. */
export const SYNAPSE_HOST = 'chat.apps.lab';

const API = '/_matrix/client/v3';
/** The timeout that Matrix clients usually request. */
const SYNC_TIMEOUT_MS = 30_000;

const sessionSchema = z.object({ user_id: z.string(), access_token: z.string() });
const messagesSchema = z.object({ chunk: z.array(z.unknown()) });

/** Returns a function that calls the API and parses the response. It sends a POST if there is a body. */
function apiOf(site: Browser, token?: string) {
  const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
  return async (path: string, json?: object, signal?: AbortSignal): Promise<unknown> => {
    const body = json && { body: Buffer.from(JSON.stringify(json)) };
    return JSON.parse(bodyOf(await site.ask(GATEWAY, path, { ...body, headers, signal })));
  };
}

/** Logs in as a server administrator, and stores notes as messages in a new room. */
export async function synapseClient(site: Browser, user: string): Promise<AppClient> {
  const login = { type: 'm.login.password', identifier: { type: 'm.id.user', user }, password: PASSWORD };
  const session = sessionSchema.parse(await apiOf(site)(`${API}/login`, login));
  const call = apiOf(site, session.access_token);
  // By default, a user may send one message in 5 seconds.
  await call(`/_synapse/admin/v1/users/${session.user_id}/override_ratelimit`, {});
  const { room_id } = z.object({ room_id: z.string() }).parse(await call(`${API}/createRoom`, {}));
  const room = `${API}/rooms/${encodeURIComponent(room_id)}`;

  // The filter hides the notes, so that a poll stays open as in a quiet room.
  const filter = JSON.stringify({ room: { not_rooms: [room_id] }, presence: { not_types: ['*'] } });
  const sync = async (parameters: Record<string, string>, signal?: AbortSignal) => {
    const response = await call(
      `${API}/sync?${new URLSearchParams({ filter, ...parameters })}`,
      undefined,
      signal,
    );
    return z.object({ next_batch: z.string() }).parse(response).next_batch;
  };
  let since = await sync({});

  return {
    async write(body, signal) {
      await call(`${room}/send/m.room.message`, { msgtype: 'm.text', body }, signal);
    },
    async read(signal) {
      const path = `${room}/messages?dir=f&limit=1000`;
      const { chunk } = messagesSchema.parse(await call(path, undefined, signal));
      return notesIn(JSON.stringify(chunk));
    },
    async poll(signal) {
      since = await sync({ since, timeout: `${SYNC_TIMEOUT_MS}` }, signal);
    },
  };
}

import { expect } from 'vitest';
import { type Browser, bodyOf } from '../browser.ts';
import { type AppClient, GATEWAY, notesIn, PASSWORD } from '../client.ts';

/** The host in the project's Traefik labels. */
export const NODE_RED_HOST = 'flows.apps.lab';

const GREETING = 'Hello from a flow';
/** Responds to `GET /greeting`. */
const GREETING_NODES = [
  { id: 'in', type: 'http in', method: 'get', url: '/greeting', wires: [['text']] },
  { id: 'text', type: 'template', field: 'payload', syntax: 'plain', template: GREETING, wires: [['out']] },
  { id: 'out', type: 'http response', wires: [] },
].map((node) => ({ ...node, x: 0, y: 0 }));

/** Returns the header that logs in as the user in the project's Traefik labels. */
const loginHeader = (password = PASSWORD): Record<string, string> => ({
  authorization: `Basic ${btoa(`operator:${password}`)}`,
});

/** Deploys a flow that serves a page, and stores notes as further flows, through the editor's API. */
export async function nodeRedClient(site: Browser): Promise<AppClient> {
  const headers = loginHeader();
  const statusOf = async (path: string, sent = {}) =>
    (await site.visit(GATEWAY, path, { headers: sent })).status;
  const addFlow = async (flow: object, signal?: AbortSignal) => {
    const body = Buffer.from(JSON.stringify(flow));
    await site.ask(GATEWAY, '/flow', {
      body,
      headers: { ...headers, 'content-type': 'application/json' },
      signal,
    });
  };
  const wait = { timeout: 30_000, interval: 500 };
  await expect.poll(() => statusOf('/', headers), wait).toBe(200);
  await addFlow({ label: 'Greeting', nodes: GREETING_NODES });
  await expect.poll(() => statusOf('/greeting', headers), wait).toBe(200);
  return {
    write: (label, signal) => addFlow({ label, nodes: [] }, signal),
    async read(signal) {
      const [greeting, flows] = await Promise.all([
        site.ask(GATEWAY, '/greeting', { headers, signal }),
        site.ask(GATEWAY, '/flows', { headers, signal }),
      ]);
      expect(greeting.body).toBe(GREETING);
      return notesIn(bodyOf(flows));
    },
    async verify() {
      expect(await statusOf('/')).toBe(401);
      expect(await statusOf('/flows')).toBe(401);
      expect(await statusOf('/', loginHeader('wrong'))).toBe(401);
    },
  };
}

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { initCa, issueCertificate } from '../../../src/rpc/ca.ts';
import { HOST, type HoldNodes, names, startHoldNodes } from './hold-nodes.ts';
import { type ClientCertificate, connectRawClient, type RawClient } from './raw-client.ts';

let held: HoldNodes;
const clients: RawClient[] = [];
afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  await held.dispose();
});

let dir: string;
let ann: ClientCertificate;
let trusted: string;
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-visitors-'));
  const ca = await initCa({ dir });
  const issued = await issueCertificate({ name: 'ann', role: 'operator', dir, out: dir });
  const [root, cert, key] = await Promise.all(
    [ca.cert, issued.cert, issued.key].map((at) => readFile(at, 'utf8')),
  );
  ann = { cert: cert ?? '', key: key ?? '' };
  trusted = (root ?? '').replace(/-----[^-]+-----|\s/g, '');
});
afterAll(() => rm(dir, { recursive: true, force: true }));

const USER_HEADER = 'header_up X-User {http.request.tls.client.subject}';
const startNodes = async (mode: string) => {
  const clientAuth = `client_auth {\nmode ${mode}\ntrust_pool inline {\ntrust_der ${trusted}\n}\n}`;
  held = await startHoldNodes({ proxied: USER_HEADER, secured: `tls internal {\n${clientAuth}\n}` });
  await held.apply(...names);
  for (const name of names)
    await expect
      .poll(async () => userOf(await connectClient(name, ann)).catch(String), { timeout: 15_000 })
      .toMatch('ann');
};

async function connectClient(
  node: (typeof names)[number],
  certificate?: ClientCertificate,
): Promise<RawClient> {
  const client = await connectRawClient(held.nodes[node].address, 'https', certificate);
  clients.push(client);
  return client;
}

/**
 * Returns the certificate subject that the app sees, or the status if the request did not reach it.
 */
async function userOf(client: RawClient): Promise<string> {
  const { status, body } = await client.send(`GET /echo HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`);
  if (status !== 200) return String(status);
  const { headers } = JSON.parse(body) as { headers: string[] };
  return headers[headers.indexOf('X-User') + 1] ?? 'no header';
}

const redeploy = { node: 'n1', from: 'n1' } as const;

describe('clients of a site that requests client certificates', () => {
  it('are held like other clients, and keep their identity when the app is back', async () => {
    await startNodes('require_and_verify');
    const authenticated = await Promise.all(names.map((name) => connectClient(name, ann)));
    const before = await userOf(authenticated[0] as RawClient);
    await held.hold(redeploy, 'held');
    await held.apps.n1.stop();
    const waiting = [
      ...authenticated,
      ...(await Promise.all(names.map((name) => connectClient(name, ann)))),
    ].map(userOf);
    await held.another();
    await held.apps.n1.start('second');
    await held.hold(redeploy, 'open', names, 'n1');
    expect(await Promise.all(waiting)).toEqual(waiting.map(() => before));
  }, 120_000);

  it('get 421 instead of a wrong identity if the app has moved or its site has changed', async () => {
    await startNodes('verify_if_given');
    const authenticated = await connectClient('n1', ann);
    const before = await userOf(authenticated);
    const anonymous = await connectClient('n1');
    expect(await userOf(anonymous)).toBe('');
    await held.hold(redeploy, 'held');
    const waiting = [authenticated, anonymous].map(userOf);
    held.change(`${USER_HEADER}\nheader_up X-Release second`);
    await held.hold(redeploy, 'open', names, 'n1');
    expect(await Promise.all(waiting)).toEqual(['421', '']);
    expect(await userOf(await connectClient('n1', ann))).toBe(before);

    const keepAlive = await connectClient('n1', ann);
    const move = { node: 'n2', from: 'n1' } as const;
    for (const state of ['preparing', 'held'] as const) await held.hold(move, state);
    const moved = ['n1', 'n3'] as const;
    const waited = Promise.all(moved.map(async (node) => userOf(await connectClient(node, ann))));
    expect(await userOf(keepAlive)).toBe('421');
    await expect(userOf(keepAlive)).rejects.toThrow('closed');
    await held.hold(move, 'open', names, 'n2');
    expect(await waited).toEqual([before, before]);
    for (const node of names) expect(await userOf(await connectClient(node, ann))).toBe(before);
  }, 180_000);
});

import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { json, text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { pino } from 'pino';
import { beforeEach, expect, test } from 'vitest';
import { createNodePages } from '../../../src/peer/pages.ts';
import type { Handlers } from '../../../src/rpc/handler.ts';
import { strangersPatience } from '../../../src/rpc/strangers.ts';
import { createPeople } from '../rpc/tokens.ts';
import { apps, cleanup, node1, start, useCertificates } from './server-clients.ts';

useCertificates();

/** A peer with users, and a browser that trusts it. */
async function opened(Cluster: Partial<Handlers['Cluster']>, patience = strangersPatience) {
  const people = createPeople();
  const token = people.tokenFor({ name: 'bob', role: 'viewer' });
  const again: (() => void)[] = [];
  people.admission.onRightsChanged(() => {
    for (const each of again) each();
  });
  const access = {
    ...people.admission,
    onRightsChanged: (each: () => void) => void again.push(each),
  };
  const pages = createNodePages({
    node: 'node1',
    ca: () => node1.ca,
    access,
    patience,
    logger: pino({ level: 'silent' }),
    answerHook: (_, response) => response.writeHead(404).end(),
    listens: () => ({ host: '127.0.0.1', port: served.port }),
  });
  cleanup.add(() => pages.close());
  const served = await start({ Cluster }, { ...access, onBrowser: pages.take });
  const agent = new Agent({ ca: node1.ca, keepAlive: true });
  cleanup.add(() => agent.destroy());
  const ask = async (path: string, key?: string, method = 'POST') => {
    const headers = { 'content-length': 2, ...(key !== undefined && { 'x-covey-key': key }) };
    const asking = request({ port: served.port, path, method, headers, agent });
    asking.end('{}');
    const [response] = await once(asking, 'response');
    return response;
  };
  return { ...served, people, token, ask };
}

let peer: Awaited<ReturnType<typeof opened>>;
beforeEach(async () => {
  peer = await opened({ Apps: apps });
});

test('a browser gets the pages where gRPC is, and asks as whose token it shows', async () => {
  const { ask, token } = peer;
  expect(await text(await ask('/', undefined, 'GET'))).toContain('<title>covey</title>');
  expect(await json(await ask('/api/Apps', token))).toMatchObject({ reply: { apps: [{ name: 'bob' }] } });
  for (const wrong of [undefined, '', 'x', `${token}0`]) {
    const refused = await ask('/api/Apps', wrong);
    expect(refused.statusCode).toBe(401);
    expect(await json(refused)).toMatchObject({
      error: { message: expect.stringContaining('is not a covey token') },
    });
  }
});

test('who tries many tokens has to wait, and whoever is in does not', async () => {
  const { ask, token } = peer;
  expect((await ask('/api/Apps', token)).statusCode).toBe(200);
  // An open page whose token has ended shows it with each request.
  for (let time = 0; time < 20; time += 1) expect((await ask('/api/Apps', 'same')).statusCode).toBe(401);
  for (let tried = 1; tried < 10; tried += 1)
    expect((await ask('/api/Apps', `wrong${tried}`)).statusCode).toBe(401);
  const refused = await ask('/api/Apps', 'wrong10');
  expect(refused.statusCode).toBe(429);
  expect(await json(refused)).toMatchObject({
    error: { message: 'Too many invalid tokens from 127.0.0.1.', hint: 'Try again in a minute.' },
  });
  expect((await ask('/api/Apps', token)).statusCode).toBe(200);
});

test('a page hears of the node while it waits for an answer', async () => {
  const goOn = Promise.withResolvers<void>();
  const { ask, token } = await opened({
    Apps: async () => {
      await goOn.promise;
      return { apps: [] };
    },
  });
  const answer = await ask('/api/Apps', token);
  const [first] = await once(answer, 'data');
  expect(String(first)).toBe('\n');
  goOn.resolve();
  expect(await json(answer)).toMatchObject({ reply: { apps: [] } });
}, 30_000);

test('files come as they are, whatever is in them', async () => {
  const data = Buffer.from([0, 27, 91, 255]);
  const { ask, token } = await opened({
    async *Files() {
      yield { entry: { name: 'uploads', kind: 'FOLDER' } };
      yield { data };
    },
  });
  const lines = (await text(await ask('/api/Files', token))).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line).reply)).toMatchObject([
    { entry: { name: 'uploads', kind: 'FOLDER' } },
    { data: data.toString('base64') },
  ]);
});

test('who offers both ways of HTTP gets the pages, and who offers that of gRPC alone gets gRPC', async () => {
  const spoken = async (ALPNProtocols: string[]) => {
    const socket = connectTls({ port: peer.port, ca: node1.ca, ALPNProtocols });
    await once(socket, 'secureConnect');
    socket.destroy();
    return socket.alpnProtocol;
  };
  expect(await spoken(['h2', 'http/1.1'])).toBe('http/1.1');
  expect(await spoken(['h2'])).toBe('h2');
});

test('what a page follows ends with the token', async () => {
  const { ask, token, people } = peer;
  const live = await ask('/api/live', token);
  await once(live, 'data');
  people.forget('bob');
  await text(live);
  expect((await ask('/api/live', token)).statusCode).toBe(401);
});

test('who signs in within no time is cut off, and who has signed in is not', async () => {
  const { ask, token, port } = await opened({ Apps: apps }, { silence: 500, strangers: 100 });
  const live = await ask('/api/live', token);
  const stranger = connectTls({ port, ca: node1.ca, ALPNProtocols: ['http/1.1'] });
  await once(stranger, 'secureConnect');
  await once(stranger.resume(), 'close');
  expect(live.socket.destroyed).toBe(false);
  live.destroy();
});

// A trusted proxy terminates TLS and forwards to port 80. The tests run in order, on one app whose
// host has no certificate.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { holdId } from '../../../src/render/haproxy/hold.ts';
import { dockerGateway } from '../../support/gateway.ts';
import { visitAt } from './direct-client.ts';
import { HOST, type HoldNodes, type Name, names, startHoldNodes } from './hold-nodes.ts';
import { get } from './http-client.ts';
import { CLIENT, OFFLOADED, WITHOUT_CERTIFICATES } from './offloading-proxy.ts';
import { readStatistic } from './statistics.ts';

const POLL = { timeout: 15_000 };
const SAME_NODE = { node: 'n1', from: 'n1' } as const;

let held: HoldNodes;
let proxy: string;

beforeAll(async () => {
  proxy = await dockerGateway();
  held = await startHoldNodes({
    trusted: [proxy],
    caddySettings: WITHOUT_CERTIFICATES,
    secured: 'header X-Site secure',
    leaving: 500,
  });
  await held.apply(...names);
});
afterAll(() => held?.dispose());

const visitAll = (path: string) =>
  names.map((name) =>
    visitAt(held.nodes[name].address, 'http', HOST, { path, headers: OFFLOADED, timeoutMs: 60_000 }),
  );

/** Sends a POST through Docker's published port, which also connects from the gateway's address. */
const post = async (name: Name) =>
  get(
    { port: await held.nodes[name].port(80) },
    { host: HOST, url: '/', method: 'POST', headers: OFFLOADED, body: 'some body' },
  );

const heldCountOn = (name: Name) =>
  readStatistic(held.nodes[name], `hold-${holdId('held')}-https,BACKEND`, 'scur');

async function expectServed(requests: ReturnType<typeof visitAll>, expected: object): Promise<void> {
  for (const { status, headers, body } of await Promise.all(requests)) {
    expect([status, headers['x-site']]).toEqual([200, 'secure']);
    expect(JSON.parse(body)).toMatchObject({ client: `${CLIENT}, ${proxy}`, ...expected });
  }
}

it('no write fails while both proxies reload', async () => {
  let isReloading = true;
  const write = async (name: Name) => {
    while (isReloading) await expectServed([post(name)], { body: 'some body', proto: 'https' });
  };
  const reload = async () => {
    for (let count = 0; count < 3; count++) await held.another();
  };
  const reloaded = reload().finally(() => {
    isReloading = false;
  });
  await Promise.all([reloaded, ...names.map(write)]);
});

it('requests are held in a deploy, and are sent to the changed site', async () => {
  await held.hold(SAME_NODE, 'held', ['n1']);
  await held.apps.n1.stop();
  const waiting = [...visitAll('/'), post('n2')];
  await expect.poll(() => heldCountOn('n1'), POLL).toBe(waiting.length);
  await held.apps.n1.start('second');
  held.change('header_down X-Release 2');
  await held.hold(SAME_NODE, 'open', names, 'n1');
  await expectServed(waiting, { by: 'second', proto: 'https' });
  for (const { headers } of await Promise.all(waiting)) expect(headers['x-release']).toBe('2');
  await held.end();
});

it('requests and long polls follow the app in a move, also through a node that has not seen it', async () => {
  const polls = visitAll('/events-since');
  await expect.poll(held.apps.n1.polling, POLL).toBe(polls.length);
  const move = { node: 'n2', from: 'n1' } as const;
  await held.hold(move, 'preparing', ['n2']);
  await held.apps.n2.stop();
  await held.hold(move, 'held', ['n2', 'n1']);
  await held.apps.n1.stop();
  const waiting = [...visitAll('/'), post('n3')];
  await expect.poll(() => heldCountOn('n2'), POLL).toBe(polls.length + waiting.length);
  await held.apps.n2.start('moved');
  await held.hold(move, 'open', ['n1', 'n2'], 'n2');
  await expectServed([...waiting, ...visitAll('/')], { by: 'moved', proto: 'https' });
  await expect.poll(held.apps.n2.polling, POLL).toBe(polls.length);
  held.apps.n2.finish();
  await expectServed(polls, { by: 'moved' });
});

it('the maintenance page is served if the app is down', async () => {
  await held.end();
  await held.apps.n2.stop();
  for (const { status, headers } of await Promise.all(visitAll('/')))
    expect([status, headers['retry-after']]).toEqual([503, '60']);
});

import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { formatHold } from '../../../../src/app/hold.ts';
import { projectOf } from '../../../../src/app/identity.ts';
import { viewOf } from '../../../../src/cluster/view.ts';
import { translatedSourceOf } from '../../../../src/docker/connections.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { createStartupCallCheck } from '../../../../src/peer/proxies/startup-calls.ts';
import { holdId } from '../../../../src/render/haproxy/hold.ts';

const HELD_SINCE = 1_000;

const container = (service: string, address: string, startedAt: number, app = 'shop') =>
  ({
    id: service,
    name: `${app}-${service}-1`,
    service,
    project: projectOf(app),
    aliases: {},
    networks: { cluster_default: address },
    startedAt: new Date(startedAt),
  }) as unknown as Container;

/** The local connections come from port 40000 of 172.18.0.2, 172.18.0.3 and 172.18.0.4. */
const SOCKETS = [2, 3, 4].map((last) => ` 0: 0100000A:01BB 0${last}0012AC:9C40 01 0:0 \n`).join('');

async function setUp({ settings = {}, next }: { settings?: object | null; next?: object } = {}) {
  const tables = await mkdtemp(join(tmpdir(), 'covey-tables-'));
  onTestFinished(() => rm(tables, { recursive: true }));
  await writeFile(join(tables, 'tcp'), SOCKETS);
  const fields = { repo_url: 'r', branch: 'b', master: 'n1', ...(settings && { settings }) };
  const record = JSON.stringify(fields);
  const nextRecord = next && { next: JSON.stringify({ ...fields, ...next }) };
  const hold = formatHold({ node: 'n1', from: 'n1', operation: 'o', state: 'held', ...nextRecord });
  const view = viewOf({
    apps: [{ key: 'app/shop', value: record, modifyIndex: 1 }],
    holds: [{ key: 'covey/hold/shop', value: hold, modifyIndex: 2 }],
    maintenance: [],
    members: [],
  });
  const containers = [
    container('web', '172.18.0.2', 2_000),
    container('worker', '172.18.0.3', 0),
    container('web', '172.18.0.4', 2_000, 'blog'),
  ];
  const check = createStartupCallCheck({
    view: () => view,
    containers: () => containers,
    heldSince: () => HELD_SINCE,
    tables,
  });
  const skipsHold = (client: string, upstream = '') =>
    check({ id: holdId('shop'), client, upstream }, AbortSignal.timeout(5_000));
  return { skipsHold, containers };
}

it('lets only a container of the app that has started during the hold skip it', async () => {
  const [{ skipsHold }, withoutSettings] = [await setUp(), await setUp({ settings: null })];
  const results = {
    starting: skipsHold('172.18.0.2:40000'),
    keptRunning: skipsHold('172.18.0.3:40000'),
    otherApp: skipsHold('172.18.0.4:40000'),
    sameAddressOnOtherNode: skipsHold('172.18.0.2:40001'),
    outside: skipsHold('192.0.2.9:40000'),
    loopback: skipsHold('127.0.0.1:40000'),
    unknown: skipsHold(''),
    withoutSettings: withoutSettings.skipsHold('172.18.0.2:40000'),
  };
  const skipping = await Promise.all(
    Object.entries(results).map(async ([name, result]) => ((await result) ? name : [])),
  );
  expect(skipping.flat()).toEqual(['starting']);
});

it('lets the containers of the new name skip the hold of a rename', async () => {
  const { skipsHold } = await setUp({ next: { ct: { web: 'blog-web-1' } } });
  expect(await skipsHold('172.18.0.4:40000')).toBe(true);
});

it('lets a call to a sibling continue once the sibling listens, and a call to the caller at once', async () => {
  const { skipsHold, containers } = await setUp();
  const server = createServer((socket) => socket.destroy());
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const toSibling = skipsHold('172.18.0.2:40000', `shop-auth-1:${port}`);
  expect(await skipsHold('172.18.0.2:40000', 'shop-web-1:1')).toBe(true);
  expect(await Promise.race([toSibling, skipsHold('172.18.0.2:40000').then(() => 'waiting')])).toBe(
    'waiting',
  );
  containers.push(container('auth', '127.0.0.1', 3_000));
  expect(await toSibling).toBe(true);
});

it('finds the container behind a connection that leaves the node', () => {
  const line = (source: string, port: number) =>
    `ipv4 2 tcp 6 431999 ESTABLISHED src=${source} dst=192.0.2.2 sport=40000 dport=443 src=192.0.2.2 dst=192.0.2.1 sport=443 dport=${port} [ASSURED] use=2\n`;
  const table = line('172.18.0.2', 40000) + line('172.18.0.3', 5123);
  const sourceOf = (address: string, port: number) => translatedSourceOf(table, { address, port });
  expect([sourceOf('192.0.2.1', 5123), sourceOf('192.0.2.1', 512), sourceOf('192.0.2.2', 443)]).toEqual([
    '172.18.0.3',
    undefined,
    undefined,
  ]);
});

import { once } from 'node:events';
import { createServer, request, type ServerResponse } from 'node:http';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { readStatistic } from './statistics.ts';
import { type Node, startNode } from './support.ts';
import { listening, type Upstream } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
const PORT = 2222;
const POLL = { timeout: 15_000 };
/** The requests that the container has received, each with its pending response. */
const received: { url: string; response: ServerResponse }[] = [];
let container: Upstream;
let node: Node;

beforeAll(async () => {
  container = await listening(
    createServer(({ url = '' }, response) => void received.push({ url, response })),
  );
  node = await startNode({ publish: [PORT] });
  const [ct = '', port] = container.address.split(':');
  const backend = { name: 'shop', ct, port: Number(port), peer_port: PORT, server_option: 'maxconn 1' };
  const app = {
    name: 'shop',
    master: 'n1',
    ip: '192.0.2.7',
    domains: [],
    maintenance: false,
    haproxy: { shop: { frontend: { mode: 'http', bind: [`*:${PORT}`] }, backends: [backend] } },
  } as const;
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [app] });
  await node.haproxy.apply({ config, map: new Map() }, signal);
});
afterAll(async () => {
  await node?.dispose();
  container?.close();
});

async function visit(path: string) {
  const client = request({ host: '127.0.0.1', port: await node.port(PORT), path, agent: false });
  client.on('error', () => undefined); // The client disconnects on purpose, or the test has finished.
  client.end();
  return client;
}

/** Returns the number of requests in HAProxy's queue for the container. */
const queued = () => readStatistic(node, 'backend-shop,BACKEND', 'qcur');

it('removes the request of a disconnected client from the queue, so it never reaches the container', async () => {
  await visit('/first');
  await expect.poll(() => received.map(({ url }) => url), POLL).toEqual(['/first']);
  const second = await visit('/second');
  await expect.poll(queued, POLL).toBe(1);
  second.destroy();
  await expect.poll(queued, POLL).toBe(0);
  const third = await visit('/third');
  await expect.poll(queued, POLL).toBe(1);
  received[0]?.response.end();
  await expect.poll(() => received.map(({ url }) => url), POLL).toEqual(['/first', '/third']);
  received[1]?.response.end('bye');
  const [{ statusCode }] = await once(third, 'response');
  expect(statusCode).toBe(200);
});

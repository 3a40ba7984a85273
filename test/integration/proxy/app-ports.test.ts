import { once } from 'node:events';
import { createServer, request, type ServerResponse } from 'node:http';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { type Node, startNode } from './support.ts';
import { listening, type Upstream } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
const PORT = 2222;
const PATIENCE = { timeout: 15_000 };
/** What the container was asked, with what answers it. */
const asked: { url: string; response: ServerResponse }[] = [];
let container: Upstream;
let node: Node;

beforeAll(async () => {
  container = await listening(createServer(({ url = '' }, response) => void asked.push({ url, response })));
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
  const visitor = request({ host: '127.0.0.1', port: await node.port(PORT), path, agent: false });
  visitor.on('error', () => undefined); // he gives up, or the test is over
  visitor.end();
  return visitor;
}

/** How many wait for their turn at the container. */
async function queued(): Promise<number> {
  const [head = '', ...lines] = (await node.runtime('show stat', signal)).split('\n');
  const line = lines.find((each) => each.startsWith('backend-shop,BACKEND,'));
  return Number(line?.split(',')[head.split(',').indexOf('qcur')]);
}

it('who gives up holds no place in the queue of a container, which never hears of him', async () => {
  await visit('/first');
  await expect.poll(() => asked.map(({ url }) => url), PATIENCE).toEqual(['/first']);
  const second = await visit('/second');
  await expect.poll(queued, PATIENCE).toBe(1);
  second.destroy();
  await expect.poll(queued, PATIENCE).toBe(0);
  const third = await visit('/third');
  await expect.poll(queued, PATIENCE).toBe(1);
  asked[0]?.response.end();
  await expect.poll(() => asked.map(({ url }) => url), PATIENCE).toEqual(['/first', '/third']);
  asked[1]?.response.end('bye');
  const [{ statusCode }] = await once(third, 'response');
  expect(statusCode).toBe(200);
});

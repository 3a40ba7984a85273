import { afterAll, beforeAll, expect, it } from 'vitest';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { withReplacedUpstreams } from '../../../src/render/caddyfile/transform.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { get } from './http-client.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, type Upstream } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
const HOST = 'a.example.com';
/** Only the last of these containers is still running, but Caddy's configuration lists them all. */
const names = Array.from({ length: 12 }, (_, index) => `web-${index + 1}`);
let web: Upstream;
let node: Node;

beforeAll(async () => {
  web = await httpUpstream('web');
  const hosts = names.map((name, index) => [name, index === 11 ? 'host-gateway' : '127.0.0.1']);
  node = await startNode({ hosts: Object.fromEntries(hosts) });
  const proxy = `http://${HOST} {\n\treverse_proxy web-1:${web.address.split(':')[1]}\n}`;
  const app = { name: 'a', master: 'n1', caddyfile: withReplacedUpstreams(proxy, { 'web-1': names }) };
  const apps = [{ ...app, maintenance: false }];
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
});
afterAll(async () => {
  await node?.dispose();
  web?.close();
});

it.each(['GET', 'POST'])(
  'a %s reaches the only running container among many dead upstreams',
  async (method) => {
    const port = await node.port(80);
    const runClient = async () => {
      const statuses = new Set<number>();
      for (let visit = 0; visit < 50; visit++)
        statuses.add((await get({ port }, { host: HOST, url: '/', method, body: 'some text' })).status);
      return [...statuses];
    };
    expect(await Promise.all([runClient(), runClient()])).toEqual([[200], [200]]);
  },
);

import { afterAll, beforeAll, expect, it } from 'vitest';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, type Upstream, type UpstreamRequest } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
const hosts = ['a.example.com', 'b.example.com', 'c.example.com'];
let node: Node;
let upstreams: Upstream[];
beforeAll(async () => {
  [node, upstreams] = await Promise.all([startNode(), Promise.all(hosts.map(httpUpstream))]);
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map(hosts.map((host) => [host, 'node-n1'])) }, signal);
  const caddyfile = (host: string, at: number) => `http://${host}, https://${host} {
    header X-App ${host}
    header ?X-Own {http.request.host}
    ${at === 2 ? 'handle_path /shop/* {\n' : ''}
    reverse_proxy ${upstreams[at]?.address}
    ${at === 2 ? '}\n' : ''}
  }`;
  const apps = hosts.map((host, at) => ({
    name: `app${at}`,
    master: 'n1',
    maintenance: false,
    caddyfile: caddyfile(host, at),
  }));
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
}, 120_000);
afterAll(async () => {
  for (const upstream of upstreams ?? []) upstream.close();
  await node?.dispose();
});

/** A site's route in Caddy's configuration. */
interface Site {
  match?: { host?: string[] }[];
  handle: { handler: string; name?: string }[];
}

it('a site with only a proxy and headers has two handlers, and shares the second with other such sites', async () => {
  const live = (await node.caddyConfig()) as {
    apps: { http: { servers: Record<string, { routes: Site[] }> } };
  };
  for (const { routes } of Object.values(live.apps.http.servers)) {
    const [a, b] = hosts.map((host) => routes.find(({ match }) => match?.[0]?.host?.[0] === host)?.handle);
    expect(a?.map(({ handler }) => handler)).toEqual(['vars', 'invoke']);
    expect(a?.[1]).toEqual(b?.[1]);
  }
});

it.each([
  ['a.example.com', '/'],
  ['b.example.com', '/'],
  ['B.Example.com:80', '/'],
  ['c.example.com', '/shop/'],
])('%s uses its own upstream and headers, whatever headers the client sends', async (host, path) => {
  const own = host.toLowerCase().replace(':80', '');
  const other = upstreams[own === hosts[0] ? 1 : 0]?.address ?? '';
  const { body, headers } = await node.visit(host, path, 'GET', {
    covey_upstream: other,
    'covey-upstream': other,
    'x-app': 'mine',
  });
  const received = JSON.parse(body) as UpstreamRequest;
  expect({ by: received.by, host: received.headers.host, url: received.url }).toEqual({
    by: own,
    host,
    url: '/',
  });
  expect(headers['x-app']).toBe(own);
  expect(headers['x-own']).toBe(host.replace(':80', ''));
});

it('a path that a site does not handle returns an empty page', async () => {
  expect(await node.visit('c.example.com', '/')).toMatchObject({ status: 200, body: '' });
});

import { createServer } from 'node:http';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, listening, type Upstream, type UpstreamRequest } from './upstream.ts';

const signal = AbortSignal.timeout(900_000);
const host = 'a.example.com';
let node: Node;
let web: Upstream;
/** An upstream that accepts requests and never responds. */
let unresponsive: Upstream;
beforeAll(async () => {
  node = await startNode();
  [web, unresponsive] = await Promise.all([httpUpstream('web'), listening(createServer(() => undefined))]);
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[host, 'node-n1']]) }, signal);
}, 120_000);
afterAll(async () => {
  for (const upstream of [web, unresponsive]) upstream?.close();
  await node?.dispose();
});

/** Validates and loads a site with these directives, preceded by the snippets. */
async function serve(directives: string, snippets = ''): Promise<void> {
  const caddyfile = `${snippets}\nhttp://${host}, https://${host} {\n${directives}\n}`;
  const app = { name: 'foo_master.ddb14', master: 'n1', caddyfile, maintenance: false };
  const text = renderCaddy({ node: 'n1', apps: [app], settings: { internalCa: true } });
  await node.caddy.validate(text, signal);
  await node.caddy.load(text, signal);
}

/** Sends a request, and returns the headers that the upstream received. */
const upstreamHeaders = async (headers: Record<string, string> = {}): Promise<UpstreamRequest['headers']> =>
  (JSON.parse((await node.visit(host, '/', 'GET', headers)).body) as UpstreamRequest).headers;

/** The parts of Caddy's live configuration that these tests read. */
interface LiveConfig {
  apps: { http: { servers: Record<string, { routes: unknown[]; named_routes?: Record<string, unknown> }> } };
}

/**
 * Returns the transport of each reverse proxy in a site, including shared proxies. Skips the routes
 * that hold requests and close idle connections.
 */
async function transports(): Promise<unknown[]> {
  const found: unknown[] = [];
  const { apps } = (await node.caddyConfig()) as LiveConfig;
  for (const { routes, named_routes: named = {} } of Object.values(apps.http.servers)) {
    const collect = (part: unknown) => {
      JSON.stringify(part, (_, value) => {
        if (value?.handler === 'reverse_proxy') found.push(value.transport);
        if (value?.handler === 'invoke' && !['covey-aside', 'covey-close-idle'].includes(value.name))
          collect(named[value.name]);
        return value;
      });
    };
    collect(routes);
  }
  return found;
}

it('a plain reverse proxy has no response timeouts', async () => {
  await serve(`reverse_proxy ${web.address}\nhandle /x {\n reverse_proxy http://${unresponsive.address}\n}`);
  expect(await transports()).toEqual(
    Array.from({ length: 4 }, () => ({
      protocol: 'http',
      dial_timeout: '20s',
      keep_alive: { max_idle_conns_per_host: 100, idle_timeout: '4s' },
    })),
  );
  expect((await node.visit(host)).status).toBe(200);
});

describe("an app's own proxy settings", () => {
  const settings =
    'header_up X-Real-IP mine\nstream_close_delay 7m\ntransport http {\n response_header_timeout 200ms\n}';
  it.each([
    ['in the site', settings, ''],
    ['in a snippet', 'import up', `(up) {\n${settings}\n}`],
    [
      'in a snippet that imports a later snippet',
      'import up',
      `(up) {\n import more\n}\n(more) {\n${settings}\n}`,
    ],
    ['in the block of an import', `import up {\n${settings}\n}`, '(up) {\n {block}\n}'],
    [
      'in named blocks and arguments',
      'import up mine {\n times {\n  response_header_timeout 200ms\n }\n}',
      '(up) {\n header_up X-Real-IP {args[0]}\n stream_close_delay 7m\n transport http {\n  {blocks.times}\n }\n}',
    ],
  ])('override the defaults if they are written %s', async (_, inside, snippets) => {
    await serve(`reverse_proxy ${web.address} {\n${inside}\n}`, snippets);
    expect((await upstreamHeaders())['x-real-ip']).toBe('mine');
    expect(JSON.stringify(await node.caddyConfig())).toContain('"stream_close_delay":420000000000');
    await serve(`reverse_proxy ${unresponsive.address} {\n${inside}\n}`, snippets);
    expect((await node.visit(host)).status).toBe(504);
  });

  it.each([
    'request_header X-Real-IP {http.request.header.From-Afar}',
    'request_header /* X-Real-IP {http.request.header.From-Afar}',
  ])("can set the client's address with %s", async (line) => {
    await serve(`${line}\nreverse_proxy ${web.address}`);
    expect((await upstreamHeaders({ 'from-afar': '192.0.2.9' }))['x-real-ip']).toBe('192.0.2.9');
  });

  it("default to sending the client's real address to the upstream", async () => {
    await serve(`import up ${web.address}`, '(up) {\n handle {\n  reverse_proxy {args[:]}\n }\n}');
    const { 'x-real-ip': address, 'x-forwarded-for': forwarded } = await upstreamHeaders({
      'x-real-ip': '192.0.2.9',
    });
    expect(address).toMatch(/^\d+\.\d+\.\d+\.\d+$/);
    expect(address).toBe(forwarded);
  });
});

it('If-Match reaches the app with its original ETag, even if the response was compressed', async () => {
  await serve(`reverse_proxy ${web.address}`);
  const query = `/?etag=%22v1%22&content-type=text/plain&x=${'x'.repeat(2_000)}`;
  for (const encoding of ['gzip', 'zstd', 'identity']) {
    const { headers } = await node.visit(host, query, 'GET', { 'accept-encoding': encoding });
    const etag = String(headers.etag);
    expect((await upstreamHeaders({ 'if-match': `"v0", ${etag}` }))['if-match']).toBe('"v0", "v1"');
  }
});

describe('quoted text with Caddyfile syntax characters', () => {
  it.each(['{', '}', '{}', '{ }', '\\{', '{"a":{}}', '`', 'x # {'])(
    'is served literally: %s',
    async (text) => {
      const quoted = text.includes('`') ? `"${text}"` : `\`${text}\``;
      await serve(`header X-Text ${quoted}\nhandle {\n respond ${quoted}\n}`);
      const { body, headers } = await node.visit(host);
      // Caddy treats the backslash as an escape character, as it does without covey.
      const expected = text.replace('\\', '');
      expect({ body, text: headers['x-text'] }).toEqual({ body: expected, text: expected });
    },
  );
});

it('a site that configures TLS in the block of an import gets no second tls directive', async () => {
  await serve(
    'import common {\n tls internal {\n  on_demand\n }\n}\nrespond ok',
    '(common) {\n {block}\n encode gzip\n}',
  );
  const open = await node.open(host);
  expect(await open.get()).toBe('ok');
  open.close();
});

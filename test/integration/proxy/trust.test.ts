import { request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { asHttpConnection } from '../../../src/lib/http-connection.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { readHaproxy } from '../../../src/render/haproxy/checks.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import type { Scheme } from './direct-client.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, type Upstream, type UpstreamRequest } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
const HOST = 'a.example.com';
const DIRECT = 'direct.example.com';
const CLIENT = '203.0.113.9';
/** The network of another proxy of the same CDN, which forwards to the proxy that connects here. */
const INNER_PROXIES = '198.51.100.0/24';

let node: Node;
let web: Upstream;
/** Two addresses of this machine: one acts as the trusted CDN, and the other is untrusted. */
let cdn: string;
let untrusted: string;

beforeAll(async () => {
  const subnet = '{{(index .IPAM.Config 0).Subnet}}';
  const bridge = (await run(['docker', 'network', 'inspect', '--format', subnet, 'bridge'])).trim();
  const trusted = [bridge, INNER_PROXIES, '2001:db8::/32'];
  node = await startNode({ hosts: { web: 'host-gateway' }, trusted: () => trusted });
  // Docker's bridge has an address only once a container is attached.
  web = await httpUpstream('web');
  const [host = '', port] = web.address.split(':');
  cdn = host;
  const others = Object.values(networkInterfaces()).flatMap((found) => found ?? []);
  const other = others.find(
    ({ family, internal, address }) => family === 'IPv4' && !internal && address !== cdn,
  );
  if (other === undefined) throw new Error('this machine has one address only');
  untrusted = other.address;
  const caddyfile = `http://${HOST}, https://${HOST} {
\t@office client_ip ${CLIENT}
\theader @office X-Office yes
\treverse_proxy web:${port}
}`;
  const app = { name: 'foo', master: 'n1', caddyfile, maintenance: false };
  await node.caddy.load(renderCaddy({ node: 'n1', apps: [app], settings: { internalCa: true } }), signal);
  await serve({ trusted });
});
afterAll(async () => {
  await node?.dispose();
  web?.close();
});

/**
 * Applies HAProxy's configuration, with an app whose rule bypasses Caddy and matches only one
 * client address.
 */
async function serve(settings: Partial<typeof haproxyDefaults>) {
  const rule = `if { hdr(host) ${DIRECT} } { src ${CLIENT} }`;
  const [ct, port] = web.address.split(':');
  const backend = { name: 'direct', use_backend_option: rule, port: Number(port), peer_port: 99, ct };
  const config = renderHaproxy({
    node: 'n1',
    members: [{ name: 'n1', address: '192.0.2.7' }],
    apps: [
      {
        name: 'direct',
        master: 'n1',
        ip: '192.0.2.7',
        domains: [],
        maintenance: false,
        haproxy: readHaproxy({ 'http-in': { backends: [backend] } }),
      },
    ],
    settings: { ...haproxyDefaults, ...settings },
  });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
}

interface ClientOptions {
  localAddress: string;
  headers?: Record<string, string>;
  /** Text to send before the request, such as a PROXY header. */
  preamble?: string;
  host?: string;
}

/** Sends a request from one of this machine's addresses. */
async function send(
  scheme: Scheme,
  { localAddress, headers = {}, preamble = '', host = HOST }: ClientOptions,
) {
  const { promise, resolve, reject } = Promise.withResolvers<{
    status?: number;
    office: unknown;
    body: string;
  }>();
  const plain: Socket = connect({ host: node.address, port: scheme === 'http' ? 80 : 443, localAddress });
  plain.on('error', reject);
  plain.write(preamble);
  const socket =
    scheme === 'http' ? plain : connectTls({ socket: plain, servername: host, rejectUnauthorized: false });
  const options = { headers: { host, ...headers }, createConnection: () => asHttpConnection(socket) };
  const outgoing = request({ ...options, signal: AbortSignal.timeout(10_000) }, (response) => {
    let body = '';
    response.on('data', (chunk) => {
      body += chunk;
    });
    response.on('end', () =>
      resolve({ status: response.statusCode ?? 0, office: response.headers['x-office'], body }),
    );
  });
  outgoing.on('error', reject);
  outgoing.end();
  return promise.finally(() => plain.destroy());
}

/**
 * Returns the client address and scheme that the app saw, and whether the site's `client_ip`
 * matcher matched. Waits for the certificate, which Caddy issues in the background.
 */
async function seenByApp(scheme: Scheme, from: ClientOptions) {
  const attempt = () => send(scheme, from).catch((error: Error) => error.message);
  await expect.poll(attempt, { timeout: 15_000 }).toMatchObject({ status: 200 });
  const { body, office } = await send(scheme, from);
  const { headers } = JSON.parse(body) as UpstreamRequest;
  return { for: headers['x-forwarded-for'], proto: headers['x-forwarded-proto'], office };
}

describe.each(['http', 'https'] as const)('forwarded headers over %s', (scheme) => {
  const other = scheme === 'http' ? 'https' : 'http';

  it("a trusted CDN determines the client's address and scheme", async () => {
    const headers = { 'x-forwarded-for': CLIENT, 'x-forwarded-proto': other };
    expect(await seenByApp(scheme, { localAddress: cdn, headers })).toEqual({
      for: `${CLIENT}, ${cdn}`,
      proto: other,
      office: 'yes',
    });
  });

  it('the last untrusted address in X-Forwarded-For is the client, and forged entries before it are dropped', async () => {
    const chain = (...addresses: string[]) => ({ 'x-forwarded-for': addresses.join(', ') });
    const through = { localAddress: cdn, headers: chain('192.0.2.66', CLIENT, '198.51.100.7') };
    expect(await seenByApp(scheme, through)).toMatchObject({ for: `${CLIENT}, ${cdn}`, office: 'yes' });
    const forged = { localAddress: cdn, headers: chain(CLIENT, '192.0.2.66') };
    expect(await seenByApp(scheme, forged)).toMatchObject({ for: `192.0.2.66, ${cdn}`, office: undefined });
  });

  it('the forwarded headers of an untrusted client are ignored', async () => {
    const headers = { 'x-forwarded-for': CLIENT, 'x-forwarded-proto': other };
    expect(await seenByApp(scheme, { localAddress: untrusted, headers })).toEqual({
      for: untrusted,
      proto: scheme,
      office: undefined,
    });
  });
});

it("an app's HAProxy rules see the forwarded client address, and it cannot be forged", async () => {
  const from = async (localAddress: string, forwardedFor: string) =>
    (await send('http', { localAddress, host: DIRECT, headers: { 'x-forwarded-for': forwardedFor } })).status;
  expect(await from(cdn, CLIENT)).toBe(200);
  expect(await from(cdn, `192.0.2.66, ${CLIENT}, 198.51.100.7`)).toBe(200);
  expect(await from(cdn, `${CLIENT}, 192.0.2.66`)).toBe(503);
  expect(await from(untrusted, CLIENT)).toBe(503);
});

describe('behind a load balancer that uses the PROXY protocol', () => {
  const preamble = `PROXY TCP4 ${CLIENT} 192.0.2.1 5000 80\r\n`;

  it.each(['http', 'https'] as const)(
    "the client's address is taken from the PROXY header, over %s",
    async (scheme) => {
      await serve({ proxyProtocol: [untrusted] });
      expect(await seenByApp(scheme, { localAddress: untrusted, preamble })).toEqual({
        for: CLIENT,
        proto: scheme,
        office: 'yes',
      });
    },
  );

  it('a PROXY header from any other address is rejected', async () => {
    await serve({ proxyProtocol: [untrusted] });
    expect((await send('http', { localAddress: cdn, preamble })).status).toBe(400);
    await expect(send('https', { localAddress: cdn, preamble })).rejects.toThrow();
  });
});

import { request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { readHaproxy } from '../../../src/render/haproxy/definition.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import type { Scheme } from './direct-visitor.ts';
import { type Node, startNode } from './support.ts';
import { type Asked, httpUpstream, type Upstream } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
const HOST = 'a.example.com';
const DIRECT = 'direct.example.com';
const VISITOR = '203.0.113.9';
/** Another proxy of the same CDN, behind the one that comes here. */
const INNER = '198.51.100.0/24';

let node: Node;
let web: Upstream;
/** Addresses of this machine: one is a CDN's, the other one is anybody's. */
let cdn: string;
let anybody: string;

beforeAll(async () => {
  const subnet = '{{(index .IPAM.Config 0).Subnet}}';
  const bridge = (await run(['docker', 'network', 'inspect', '--format', subnet, 'bridge'])).trim();
  const trusted = [bridge, INNER, '2001:db8::/32'];
  node = await startNode({ hosts: { web: 'host-gateway' }, trusted });
  // Docker's bridge has an address once a container is on it
  web = await httpUpstream('web');
  const [host = '', port] = web.address.split(':');
  cdn = host;
  const others = Object.values(networkInterfaces()).flatMap((found) => found ?? []);
  const other = others.find(
    ({ family, internal, address }) => family === 'IPv4' && !internal && address !== cdn,
  );
  if (other === undefined) throw new Error('this machine has one address only');
  anybody = other.address;
  const caddyfile = `http://${HOST}, https://${HOST} {
\t@office client_ip ${VISITOR}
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
 * HAProxy's part, with an app whose container is asked without Caddy, by visitors from one address
 * alone.
 */
async function serve(settings: Partial<typeof haproxyDefaults>) {
  const rule = `if { hdr(host) ${DIRECT} } { src ${VISITOR} }`;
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

interface From {
  localAddress: string;
  headers?: Record<string, string>;
  /** What the connection begins with. */
  begins?: string;
  host?: string;
}

/** Asks from an address of this machine's. */
async function ask(scheme: Scheme, { localAddress, headers = {}, begins = '', host = HOST }: From) {
  const { promise, resolve, reject } = Promise.withResolvers<{
    status?: number;
    office: unknown;
    body: string;
  }>();
  const plain: Socket = connect({ host: node.address, port: scheme === 'http' ? 80 : 443, localAddress });
  plain.on('error', reject);
  plain.write(begins);
  const socket =
    scheme === 'http' ? plain : connectTls({ socket: plain, servername: host, rejectUnauthorized: false });
  const options = { headers: { host, ...headers }, createConnection: () => socket };
  const asked = request({ ...options, signal: AbortSignal.timeout(10_000) }, (response) => {
    let body = '';
    response.on('data', (chunk) => {
      body += chunk;
    });
    response.on('end', () =>
      resolve({ status: response.statusCode ?? 0, office: response.headers['x-office'], body }),
    );
  });
  asked.on('error', reject);
  asked.end();
  return promise.finally(() => plain.destroy());
}

/** What the app was asked; the certificate of a site is made in the background. */
async function seen(scheme: Scheme, from: From) {
  const answer = () => ask(scheme, from).catch((error: Error) => error.message);
  await expect.poll(answer, { timeout: 15_000 }).toMatchObject({ status: 200 });
  const { body, office } = await ask(scheme, from);
  const { headers } = JSON.parse(body) as Asked;
  return { for: headers['x-forwarded-for'], proto: headers['x-forwarded-proto'], office };
}

describe.each(['http', 'https'] as const)('over %s', (scheme) => {
  const other = scheme === 'http' ? 'https' : 'http';

  it('a CDN is believed who the visitor is, and how he came', async () => {
    const headers = { 'x-forwarded-for': VISITOR, 'x-forwarded-proto': other };
    expect(await seen(scheme, { localAddress: cdn, headers })).toEqual({
      for: `${VISITOR}, ${cdn}`,
      proto: other,
      office: 'yes',
    });
  });

  it('of a chain the last one counts that is not trusted, and nobody sees what was made up before it', async () => {
    const chain = (...addresses: string[]) => ({ 'x-forwarded-for': addresses.join(', ') });
    const through = { localAddress: cdn, headers: chain('192.0.2.66', VISITOR, '198.51.100.7') };
    expect(await seen(scheme, through)).toMatchObject({ for: `${VISITOR}, ${cdn}`, office: 'yes' });
    const forged = { localAddress: cdn, headers: chain(VISITOR, '192.0.2.66') };
    expect(await seen(scheme, forged)).toMatchObject({ for: `192.0.2.66, ${cdn}`, office: undefined });
  });

  it('anybody else is himself, whatever he says', async () => {
    const headers = { 'x-forwarded-for': VISITOR, 'x-forwarded-proto': other };
    expect(await seen(scheme, { localAddress: anybody, headers })).toEqual({
      for: anybody,
      proto: scheme,
      office: undefined,
    });
  });
});

it("an app's own rules of HAProxy see the visitor too, and nobody can pretend", async () => {
  const from = async (localAddress: string, said: string) =>
    (await ask('http', { localAddress, host: DIRECT, headers: { 'x-forwarded-for': said } })).status;
  expect(await from(cdn, VISITOR)).toBe(200);
  expect(await from(cdn, `192.0.2.66, ${VISITOR}, 198.51.100.7`)).toBe(200);
  expect(await from(cdn, `${VISITOR}, 192.0.2.66`)).toBe(503);
  expect(await from(anybody, VISITOR)).toBe(503);
});

describe('behind a balancer that speaks the PROXY protocol', () => {
  const begins = `PROXY TCP4 ${VISITOR} 192.0.2.1 5000 80\r\n`;

  it.each(['http', 'https'] as const)('the visitor is whom it says, over %s', async (scheme) => {
    await serve({ proxyProtocol: [anybody] });
    expect(await seen(scheme, { localAddress: anybody, begins })).toEqual({
      for: VISITOR,
      proto: scheme,
      office: 'yes',
    });
  });

  it('nobody else can say so', async () => {
    await serve({ proxyProtocol: [anybody] });
    expect((await ask('http', { localAddress: cdn, begins })).status).toBe(400);
    await expect(ask('https', { localAddress: cdn, begins })).rejects.toThrow();
  });
});

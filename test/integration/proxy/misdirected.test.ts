import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { createCertificates } from '../peer/support.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(900_000);
let node: Node;
let identity: { cert: string; key: string };
beforeAll(async () => {
  node = await startNode();
  const certificates = await createCertificates();
  identity = await certificates.of('visitor');
  await certificates.remove();
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  const hosts = ['a.example.com', 'b.example.com', 'staff.example.com'];
  await node.haproxy.apply({ config, map: new Map(hosts.map((host) => [host, 'node-n1'])) }, signal);
}, 120_000);
afterAll(() => node?.dispose());

const site = (name: string, text: string) => ({ name, master: 'n1', caddyfile: text, maintenance: false });
const plain = [
  site('one', 'https://a.example.com, https://192.0.2.7 {\n respond "one {http.request.host}"\n}'),
  site(
    'two',
    'https://b.example.com:8443 {\n respond two\n}\nhttps://c.example.com/shop {\n respond shop\n}',
  ),
];
const guarded = site(
  'staff',
  'https://staff.example.com {\n tls internal {\n  client_auth {\n   mode require\n  }\n }\n respond staff\n}',
);

/** Loads the sites of these apps, and waits for their certificates. */
async function serve(apps: readonly ReturnType<typeof site>[]): Promise<void> {
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
  for (const name of ['a.example.com', 'b.example.com'])
    await expect.poll(() => requestOver(name, name), { timeout: 20_000 }).toMatchObject({ status: 200 });
}

const openTls = (port: number, servername: string, tlsOptions = {}) =>
  connectTls({
    host: '127.0.0.1',
    port,
    servername,
    ALPNProtocols: ['h2'],
    rejectUnauthorized: false,
    ...tlsOptions,
  });

/**
 * Requests `authority` over an HTTP/2 connection that was opened for the host `name`, as a browser
 * does when it reuses a connection.
 */
async function requestOver(
  name: string,
  authority: string,
  tlsOptions = {},
): Promise<{ status: number; body: string }> {
  const port = await node.port(443);
  const session = connectHttp2(`https://${name}`, {
    createConnection: () => openTls(port, name, tlsOptions),
  });
  try {
    await once(session, 'connect', { signal: AbortSignal.timeout(20_000) });
    const stream = session.request({ ':authority': authority, ':path': '/' });
    const [[headers], body] = await Promise.all([
      once(stream, 'response', { signal: AbortSignal.timeout(20_000) }),
      stream.setEncoding('utf8').toArray(),
    ]);
    return { status: headers[':status'], body: body.join('') };
  } finally {
    session.destroy();
  }
}

it.each([
  ['no app', plain],
  ['another app', [...plain, guarded]],
])(
  'a reused connection serves every site on the node and returns 421 for other hosts, if %s requires client certificates',
  async (_, apps) => {
    await serve(apps);
    const misdirected = { status: 421, body: '' };
    expect(await requestOver('a.example.com', 'a.example.com')).toEqual({
      status: 200,
      body: 'one a.example.com',
    });
    expect(await requestOver('a.example.com', 'A.example.com:8443')).toMatchObject({ status: 200 });
    expect(await requestOver('a.example.com', '192.0.2.7')).toEqual({ status: 200, body: 'one 192.0.2.7' });
    expect(await requestOver('a.example.com', 'b.example.com')).toEqual({ status: 200, body: 'two' });
    expect(await requestOver('a.example.com', 'elsewhere.example.com')).toEqual(misdirected);
    expect(await requestOver('a.example.com', 'elsewhere.example.com:443')).toEqual(misdirected);
    expect(await requestOver('b.example.com', '192.0.2.8')).toEqual(misdirected);
    // The host has a site on this node, but the site does not cover this path.
    expect(await requestOver('a.example.com', 'c.example.com')).toEqual({ status: 404, body: '' });
  },
);

it('a site that requires client certificates is served only on connections opened for its own host', async () => {
  await serve([...plain, guarded]);
  for (const authority of ['staff.example.com', 'STAFF.example.com:443'])
    expect(await requestOver('a.example.com', authority)).toEqual({ status: 421, body: '' });
  // The site's certificate may still be on its way.
  await expect
    .poll(() => requestOver('staff.example.com', 'staff.example.com', identity), { timeout: 20_000 })
    .toEqual({
      status: 200,
      body: 'staff',
    });
  // In TLS 1.3, the alert follows the client's handshake. Send nothing, because data that reaches the
  // closed connection causes a reset, which can discard the alert.
  const anonymous = openTls(await node.port(443), 'staff.example.com');
  await expect(anonymous.toArray()).rejects.toThrow(/certificate required/);
});

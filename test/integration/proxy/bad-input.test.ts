import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { readHaproxy } from '../../../src/render/haproxy/checks.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import {
  badInputs,
  clientHello,
  type Dial,
  dialLoopback,
  http2Request,
  httpRequest,
  sendAll,
} from '../../support/bad-input.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, type Upstream } from './upstream.ts';

const signal = AbortSignal.timeout(600_000);
const HOST = 'a.example.com';
const APP_PORTS = { tcp: 2221, http: 2222, session: 2223, acl: 2224, backend: 2225, quoted: 2226 };
const RESUME_PORT = haproxyDefaults.exits.port;
const SECRET_TLV = 0xe5;
const APP_TLV = 0xe0;
const GET = httpRequest('GET /', [`Host: ${HOST}`, 'Connection: close']);

let node: Node;
let web: Upstream;
let worker: string | undefined;

beforeAll(async () => {
  node = await startNode({ publish: [1080, 1443, RESUME_PORT, ...Object.values(APP_PORTS)] });
  web = await httpUpstream('web');
  const caddyfile = `http://${HOST}, https://${HOST} {\n\treverse_proxy ${web.address}\n}`;
  const site = { name: 'shop', master: 'n1', caddyfile, maintenance: false };
  await node.caddy.load(renderCaddy({ node: 'n1', apps: [site], settings: { internalCa: true } }), signal);

  const [ct, port] = web.address.split(':');
  const backend = (name: string, more: object = {}) => ({ name, ct, port, peer_port: 99, ...more });
  const entry = (name: keyof typeof APP_PORTS, options: string[], backendOptions: string[] = []) => ({
    frontend: { mode: 'http', bind: [`*:${APP_PORTS[name]} accept-proxy`], options },
    backends: [backend(name, { options: backendOptions })],
  });
  const haproxy = readHaproxy({
    tcp: { frontend: { mode: 'tcp', bind: [`*:${APP_PORTS.tcp}`] }, backends: [backend('tcp')] },
    http: { frontend: { mode: 'http', bind: [`*:${APP_PORTS.http}`] }, backends: [backend('http')] },
    session: entry('session', ['tcp-request session reject unless { fc_pp_tlv(0xE0) good }']),
    acl: entry('acl', ['acl known fc_pp_tlv(224),upper -m beg GO', 'http-request reject unless known']),
    backend: entry('backend', [], ['http-request reject if !{ fc_pp_tlv(224) -i -m str GOOD }']),
    // Records of the first release store lines as their author wrote them.
    quoted: entry('quoted', [`http-request reject unless { "fc_pp_"\\x74lv('224') good }`]),
    'http-in': { backends: [backend('rule', { use_backend_option: 'if { fc_pp_tlv(224) -m str good }' })] },
  });
  const resumed = readHaproxy({
    resumed: { frontend: { mode: 'http', bind: ['*:2227'] }, backends: [backend('resumed')] },
  });
  const app = { master: 'n1', ip: '192.0.2.7', maintenance: false };
  const rendered = renderHaproxy({
    node: 'n1',
    members: [{ name: 'n1', address: '192.0.2.7' }],
    apps: [
      { ...app, name: 'shop', domains: [HOST], haproxy },
      { ...app, name: 'blog', domains: [], haproxy: resumed, ports: 'open' },
    ],
    settings: { ...haproxyDefaults, proof: NODE_SECRET },
  });
  // Docker cannot publish a port that is bound to a loopback address of the container.
  const config = rendered.replace(/^(\s*bind) 127[\d.]+:7756 /m, '$1 *:7756 ');
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
  worker = await node.info('Pid');
});
afterAll(async () => {
  await node?.dispose();
  web?.close();
});

type Tlv = readonly [type: number, value: string];

/** Returns a PROXY protocol v2 header for a client at 203.0.113.9. */
function proxyHeader(...tlvs: Tlv[]): Buffer {
  const sized = (bytes: Buffer) => Buffer.concat([Buffer.of(bytes.length >> 8, bytes.length & 255), bytes]);
  const addresses = Buffer.of(203, 0, 113, 9, 192, 0, 2, 1, 0, 5, 0, 80);
  const fields = tlvs.flatMap(([type, value]) => [Buffer.of(type), sized(Buffer.from(value))]);
  const signature = Buffer.from('\r\n\r\n\0\r\nQUIT\n\x21\x11');
  return Buffer.concat([signature, sized(Buffer.concat([addresses, ...fields]))]);
}

/** Returns the first bytes of the response, or an empty string if HAProxy closes the connection. */
async function exchange(port: number, ...parts: Buffer[]): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const socket = dialLoopback(await node.port(port))(() => socket.write(Buffer.concat(parts)));
  socket.setTimeout(20_000, () => reject(new Error(`Port ${port} neither responds nor closes.`)));
  socket.on('data', (chunk) => resolve(chunk.toString('latin1')));
  socket.on('error', () => undefined); // A reset is a rejection, and `close` follows.
  socket.on('close', () => resolve(''));
  return promise.finally(() => socket.destroy());
}

async function expectStillServing(): Promise<void> {
  expect(await node.info('Pid')).toBe(worker);
  expect((await node.visit(HOST)).status).toBe(200);
  const secure = await node.open(HOST);
  expect(await secure.get('/after')).toContain('/after');
  secure.close();
}

describe('the ports for other nodes', () => {
  const secretTlv: Tlv = [SECRET_TLV, NODE_SECRET.secret];

  it('accept a connection with the right shared secret', async () => {
    expect(await exchange(1080, proxyHeader([APP_TLV, 'other'], secretTlv), GET)).toMatch(/^HTTP\/1.1 200/);
    // Caddy issues the certificate in the background. 16 03 starts a TLS handshake record.
    const hello = await clientHello(HOST);
    const handshake = async () => (await exchange(1443, proxyHeader(secretTlv), hello)).slice(0, 2);
    await expect.poll(handshake, { timeout: 30_000 }).toBe('\x16\x03');
  });

  it.each<[string, Tlv[]]>([
    ['a wrong secret', [[SECRET_TLV, 'b'.repeat(48)]]],
    ['an empty secret', [[SECRET_TLV, '']]],
    ['a truncated secret', [[SECRET_TLV, NODE_SECRET.secret.slice(0, -1)]]],
    ['an oversized secret', [[SECRET_TLV, NODE_SECRET.secret.repeat(20)]]],
    ['many wrong secrets', Array<Tlv>(200).fill([SECRET_TLV, 'b'])],
    ['no secret', []],
  ])('reject a connection with %s, and HAProxy keeps running', async (_, tlvs) => {
    expect(await exchange(1080, proxyHeader(...tlvs), GET)).toBe('');
    expect(await exchange(1443, proxyHeader(...tlvs), await clientHello(HOST))).toBe('');
    await expectStillServing();
  });

  it('accept a health check without the shared secret', async () => {
    const check = httpRequest('HEAD /0', ['Host: shop-5fmaster.ddb14.check.covey']);
    expect(await exchange(1080, proxyHeader(), check)).toMatch(/^HTTP\/1.1 /);
  });

  it.each([
    ['GET /', [`Host: ${HOST}:.check.covey`]],
    ['GET /', [`Host: ${HOST}:x.check.covey,${HOST}`]],
    ['GET /', [`Host: ${HOST}`, 'Host: x.check.covey']],
    [`GET http://${HOST}/`, ['Host: x.check.covey']],
  ])('do not treat %s with %j as a health check', async (start, headers) => {
    const response = await exchange(1080, proxyHeader(), httpRequest(start, headers));
    expect(response).toMatch(/^$|^HTTP\/1.1 400/);
    await expectStillServing();
  });
});

describe("a condition on fc_pp_tlv in an app's HAPROXY", () => {
  it.each(['session', 'acl', 'backend', 'quoted'] as const)(
    'accepts the right value and rejects a wrong one: %s',
    async (name) => {
      const port = APP_PORTS[name];
      expect(await exchange(port, proxyHeader([APP_TLV, 'good']), GET)).toMatch(/^HTTP\/1.1 200/);
      expect(await exchange(port, proxyHeader([APP_TLV, 'wrong']), GET)).toBe('');
      expect(await exchange(port, proxyHeader(), GET)).toBe('');
      await expectStillServing();
    },
  );

  it('selects a backend of http-in only for the right value', async () => {
    const request = httpRequest('GET /', ['Host: other.example.com']);
    const send = (value: string) =>
      exchange(1080, proxyHeader([SECRET_TLV, NODE_SECRET.secret], [APP_TLV, value]), request);
    expect(await send('good')).toMatch(/^HTTP\/1.1 200/);
    expect(await send('wrong')).toMatch(/^HTTP\/1.1 503/);
    await expectStillServing();
  });
});

describe('wrong, truncated, repeated and oversized input', () => {
  const chunked = Buffer.concat([
    httpRequest('POST /', [`Host: ${HOST}`, 'Transfer-Encoding: chunked']),
    Buffer.from('5\r\nhello\r\n0\r\n\r\n'),
  ]);
  const requests = [GET, chunked, http2Request({ ':authority': HOST, ':path': '/' }, Buffer.from('hello'))];

  it.each([80, 443, 1080, 1443, APP_PORTS.tcp, APP_PORTS.http, APP_PORTS.acl])(
    'on port %i leaves the node serving',
    async (port) => {
      const headers = [1080, 1443, APP_PORTS.acl].includes(port)
        ? [
            proxyHeader([SECRET_TLV, NODE_SECRET.secret], [APP_TLV, 'good']),
            Buffer.from('PROXY TCP4 203.0.113.9 192.0.2.1 5 80\r\n'),
          ]
        : [Buffer.alloc(0)];
      const payloads = [443, 1443].includes(port) ? [await clientHello(HOST)] : requests;
      const valid = headers.flatMap((header) => payloads.map((each) => Buffer.concat([header, each])));
      const inputs = await badInputs(valid, 120);
      expect(await sendAll(dialLoopback(await node.port(port)), inputs)).toBe(inputs.length);
      await expectStillServing();
    },
  );

  it('on the port that resumes held connections leaves the node serving', async () => {
    const valid = requests.map((each) => Buffer.concat([proxyHeader(), each]));
    const inputs = await badInputs(valid, 120);
    expect(await sendAll(dialLoopback(await node.port(RESUME_PORT)), inputs)).toBe(inputs.length);
    expect(await exchange(RESUME_PORT, proxyHeader(), GET)).toMatch(/^HTTP\/1.1 200/);
    await expectStillServing();
  });

  it.each(['http/1.1', 'h2'])('inside a TLS connection for %s leaves the node serving', async (protocol) => {
    const options = { host: '127.0.0.1', port: await node.port(443), servername: HOST };
    const dial: Dial = (onReady) =>
      connectTls({ ...options, ALPNProtocols: [protocol], rejectUnauthorized: false }, onReady);
    const inputs = await badInputs(requests, 60);
    expect(await sendAll(dial, inputs)).toBe(inputs.length);
    await expectStillServing();
  });
});

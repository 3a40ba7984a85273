import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { request as requestHttp } from 'node:http';
import { connect } from 'node:http2';
import { request as requestHttps } from 'node:https';
import { Readable } from 'node:stream';
import { afterEach, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { visitAt } from './direct-client.ts';
import { startDrain } from './held-drain.ts';
import { HOST, type HoldNodes, names, startHoldNodes } from './hold-nodes.ts';
import { openSlow } from './streams.ts';

let held: HoldNodes;
afterEach(() => held.dispose());

const MIB = 1024 * 1024;
/**
 * An upper limit for what the proxies and the kernel buffers of five chained connections can store.
 */
const MAX_BUFFERED_BYTES = 48 * MIB;
const BODY_BYTES = 160 * MIB;
const CHUNK = Buffer.alloc(64 * 1024, 'all is well, and there is much of it. ');
const SUM = createHash('sha256');
for (let sent = 0; sent < BODY_BYTES; sent += CHUNK.length) SUM.update(CHUNK);
const BODY_SHA256 = SUM.digest('hex');

/**
 * Returns a large body, and a function that returns how many of its bytes the client has consumed.
 */
function longBody(): { body: Readable; sent(): number } {
  let sentBytes = 0;
  const body = new Readable({
    highWaterMark: CHUNK.length,
    read() {
      sentBytes += CHUNK.length;
      this.push(sentBytes > BODY_BYTES ? null : CHUNK);
    },
  });
  return { body, sent: () => sentBytes };
}

/** Functions that upload a body, by the name of the route that they use. */
const uploads = {
  'HTTP, through the master': (body: Readable) => post('n1', 'http', body),
  'HTTPS, through another node': (body: Readable) => post('n3', 'https', body),
  'HTTP/2': (body: Readable) => postHttp2('n1', body),
};

async function post(node: 'n1' | 'n3', scheme: 'http' | 'https', body: Readable): Promise<object> {
  const to = { host: held.nodes[node].address, path: '/sum', method: 'POST', headers: { host: HOST } };
  const tls = { servername: HOST, rejectUnauthorized: false };
  const outgoing =
    scheme === 'http' ? requestHttp({ ...to, agent: false }) : requestHttps({ ...to, ...tls, agent: false });
  body.pipe(outgoing);
  const [response] = await once(outgoing, 'response');
  let text = '';
  for await (const chunk of response) text += chunk;
  return { status: response.statusCode, ...JSON.parse(text) };
}

async function postHttp2(node: 'n1', body: Readable): Promise<object> {
  const options = { host: held.nodes[node].address, servername: HOST, rejectUnauthorized: false };
  const session = connect(`https://${HOST}`, options as never);
  const stream = session.request({ ':path': '/sum', ':method': 'POST', ':authority': HOST });
  body.pipe(stream);
  const [headers] = await once(stream, 'response');
  let text = '';
  for await (const chunk of stream) text += chunk;
  session.close();
  return { status: headers[':status'], ...JSON.parse(text) };
}

/** Returns the resident memory of all processes of each proxy on a node, in bytes. */
async function memory(node: 'n1' | 'n3'): Promise<Record<string, number>> {
  const { haproxyContainer, caddyContainer } = held.nodes[node].settings;
  const of = async (name: string) => {
    const lines = (await run(['docker', 'top', name, '-eo', 'pid,rss'])).trim().split('\n').slice(1);
    return lines.reduce((sum, line) => sum + Number(line.trim().split(/\s+/)[1]) * 1024, 0);
  };
  return { haproxy: await of(haproxyContainer), caddy: await of(caddyContainer) };
}

it('a held body that exceeds the buffers stays with its client, and arrives complete after the hold', async () => {
  held = await startHoldNodes();
  await held.serving();
  const where = { node: 'n1', from: 'n1' } as const;
  await held.hold(where, 'held');
  await held.apps.n1.stop();
  const before = { n1: await memory('n1'), n3: await memory('n3') };
  const waiting = Object.entries(uploads).map(([name, send]) => {
    const { body, sent } = longBody();
    return { name, sent, response: send(body) };
  });
  // Wait until the uploads stall.
  let last = -1;
  const isStalled = () => {
    const now = waiting.reduce((sum, { sent }) => sum + sent(), 0);
    const isSame = now === last && waiting.every(({ sent }) => sent() > CHUNK.length);
    last = now;
    return isSame;
  };
  await expect.poll(isStalled, { interval: 1_000, timeout: 20_000 }).toBe(true);
  for (const { name, sent } of waiting) {
    console.log(`${name}: ${(sent() / MIB).toFixed(1)} MiB were sent`);
    expect(sent(), name).toBeLessThan(MAX_BUFFERED_BYTES);
  }
  for (const node of ['n1', 'n3'] as const) {
    for (const [name, used] of Object.entries(await memory(node))) {
      const growth = used - (before[node][name] ?? 0);
      console.log(`${name} of ${node}: ${(growth / MIB).toFixed(1)} MiB more memory`);
      expect(growth, `${name} of ${node}`).toBeLessThan(32 * MIB);
    }
  }
  await held.apps.n1.start('second');
  await held.hold(where, 'open', names, 'n1');
  for (const { name, response } of waiting)
    expect(await response, name).toMatchObject({
      status: 200,
      by: 'second',
      method: 'POST',
      sum: BODY_SHA256,
    });
}, 120_000);

it('in-flight responses finish during the drain, while new requests are held', async () => {
  held = await startHoldNodes({ leaving: 500 });
  await held.serving();
  const slow = await Promise.all(
    (['n1', 'n3'] as const).flatMap((node) =>
      [false, true].map(async (tls) => openSlow(await held.nodes[node].port(tls ? 443 : 80), HOST, tls)),
    ),
  );
  const where = { node: 'n1', from: 'n1' } as const;
  await held.hold(where, 'held');
  const late = (['http', 'https'] as const).map((scheme) => visitAt(held.nodes.n3.address, scheme, HOST));
  const { drained, isDrained, progress } = startDrain(held);
  await expect.poll(progress, { timeout: 10_000 }).toContain('4 in flight');
  // The app completes its in-flight responses. It must not receive the requests that arrived later.
  const remainders = slow.map((wire) => wire.exchange('', 'second half'));
  expect(isDrained()).toBe(false);
  held.apps.n1.finish();
  for (const remainder of await Promise.all(remainders)) expect(remainder).toContain('second half');
  await drained;
  await held.apps.n1.stop();
  await held.apps.n1.start('second');
  await held.hold(where, 'open', names, 'n1');
  for (const response of late) expect(JSON.parse((await response).body)).toMatchObject({ by: 'second' });
  for (const wire of slow) wire.close();
}, 120_000);

import { afterEach, expect, it } from 'vitest';
import type { Scheme } from './direct-client.ts';
import { HOST, type HoldNodes, names, startHoldNodes } from './hold-nodes.ts';
import { connectRawClient, type RawClient } from './raw-client.ts';

let held: HoldNodes;
const clients: RawClient[] = [];
afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  await held.dispose();
});

/**
 * Passes request properties that only Caddy sees on to the app as headers, and trusts a load
 * balancer in front of Caddy.
 */
const PROXY_LINES = `
  trusted_proxies 0.0.0.0/0
  header_up X-Hostport {http.request.hostport}
  header_up X-Scheme {http.request.scheme}
  header_up X-Proto {http.request.proto}
  header_up X-Uri {http.request.orig_uri}
  header_up X-Remote {http.request.remote.host}`;

const request = (line: string, headers: readonly string[] = [], body = '') =>
  [`${line}`, ...headers, '', body].join('\r\n');

const host = `Host: ${HOST}`;
/** Unusual but valid requests. */
const REQUESTS = {
  'a port in Host': request('GET /echo HTTP/1.1', [`${host}:8443`]),
  'headers of a balancer': request('GET /echo HTTP/1.1', [
    ...[host, 'X-Forwarded-For: 198.51.100.7, 203.0.113.9', 'X-Forwarded-Proto: https'],
    ...['X-Forwarded-Host: shop.example.org:444', 'X-Forwarded-Port: 444', 'Forwarded: for=198.51.100.7'],
  ]),
  'headers of two balancers': request('GET /echo HTTP/1.1', [
    ...[host, 'X-Forwarded-For: 198.51.100.7', 'X-Forwarded-For: 203.0.113.9', 'Via: 1.1 a, 1.0 b'],
  ]),
  'repeated and empty headers': request('GET /echo HTTP/1.1', [
    ...[host, 'Cookie: a=1; b=2', 'X-Twice: one', 'X-Twice: two, three', 'X-Empty:', 'Accept-Encoding: br'],
  ]),
  'odd bytes in the URL': request(
    "GET /echo/a%2Fb//./%C3%A4;v=1/!$&'()*+,:@~?x=%2f&&x=[]|{}^`&y?# HTTP/1.1",
    [host],
  ).replace('#', ''),
  'an empty query': request('GET /echo? HTTP/1.1', [host]),
  'HTTP/1.0': request('GET /echo HTTP/1.0', [host, 'Connection: keep-alive']),
  'a body in chunks, with trailers': request(
    'POST /echo HTTP/1.1',
    [host, 'Transfer-Encoding: chunked', 'TE: trailers', 'Trailer: X-Sum'],
    '5\r\nhello\r\n6\r\n world\r\n0\r\nX-Sum: 11\r\n\r\n',
  ),
  'a body of a GET': request('GET /echo HTTP/1.1', [host, 'Content-Length: 5'], 'hello'),
  'long cookies': request('GET /echo HTTP/1.1', [host, `Cookie: a=${'x'.repeat(12_000)}`]),
};

const SCHEMES: readonly Scheme[] = ['http', 'https'];

/** Opens one connection for each request and scheme. `all` then sends the requests. */
async function connectClients(address: string): Promise<{ all(): Promise<Record<string, unknown>> }> {
  const connecting = SCHEMES.flatMap((scheme) =>
    Object.entries(REQUESTS).map(async ([label, bytes]) => {
      const client = await connectRawClient(address, scheme);
      clients.push(client);
      return async () => {
        const { status, body } = await client.send(bytes);
        return [
          `${label}, by ${scheme}`,
          { status, ...(status === 200 ? JSON.parse(body) : { body }) },
        ] as const;
      };
    }),
  );
  const senders = await Promise.all(connecting);
  return { all: async () => Object.fromEntries(await Promise.all(senders.map((send) => send()))) };
}

/** Returns what the app receives for each request if there is no hold. */
async function withoutHold(): Promise<Record<string, unknown>> {
  const baseline = await (await connectClients(held.nodes.n1.address)).all();
  for (const [label, response] of Object.entries(baseline))
    expect(response, label).toMatchObject({ status: 200 });
  return baseline;
}

const redeploy = { node: 'n1', from: 'n1' } as const;

it('held requests reach the app unmodified, even if the peer restarts during the hold', async () => {
  held = await startHoldNodes({ proxied: PROXY_LINES });
  await held.serving();
  const { address } = held.nodes.n1;
  const baseline = await withoutHold();
  await held.hold(redeploy, 'held');
  await held.apps.n1.stop();
  const waiting = (await connectClients(address)).all();
  await held.another();
  // The peer restarts during the hold, and has no state until it has seen the records.
  const startPeer = await held.stopPeer('n1');
  await held.apps.n1.start('first');
  await startPeer();
  await held.hold(redeploy, 'open', names, 'n1');
  expect(await waiting).toEqual(baseline);
}, 120_000);

/** Omits the HTTP/1.0 request, because forwarded requests always use HTTP/1.1. */
const withoutHttp10 = (responses: Record<string, unknown>) =>
  Object.fromEntries(Object.entries(responses).filter(([label]) => !label.startsWith('HTTP/1.0')));

it('held requests reach the app unmodified after a change of the site, and when an old master forwards them', async () => {
  held = await startHoldNodes({ proxied: PROXY_LINES });
  await held.serving();
  const { address } = held.nodes.n1;
  held.change(`${PROXY_LINES}\nheader_up X-Release second`);
  await held.hold(redeploy, 'returned', names, 'n1');
  const baseline = withoutHttp10(await withoutHold());
  expect(JSON.stringify(baseline)).toContain('X-Release');
  held.change(PROXY_LINES);
  await held.hold(redeploy, 'returned', names, 'n1');

  await held.hold(redeploy, 'held');
  await held.apps.n1.stop();
  const waiting = (await connectClients(address)).all();
  await held.another();
  await held.apps.n1.start('first');
  held.change(`${PROXY_LINES}\nheader_up X-Release second`);
  await held.hold(redeploy, 'open', names, 'n1');
  expect(withoutHttp10(await waiting)).toEqual(baseline);

  const move = { node: 'n2', from: 'n1' } as const;
  await held.hold(move, 'preparing');
  await held.apps.n2.stop();
  const [before, later] = [await connectClients(address), await connectClients(address)];
  // The other nodes have not seen the hold yet, so all requests arrive at the old master.
  await held.hold(move, 'held', ['n1']);
  const forwarded = before.all();
  await held.hold(move, 'held', ['n2', 'n3']);
  await held.apps.n1.stop();
  await held.apps.n2.start('first');
  await held.hold(move, 'open', ['n2', 'n1', 'n3'], 'n2');
  expect(withoutHttp10(await forwarded)).toEqual(baseline);
  expect(withoutHttp10(await later.all())).toEqual(baseline);
}, 180_000);

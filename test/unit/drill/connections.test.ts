import type { Http2ServerResponse } from 'node:http2';
import { describe, expect, test } from 'vitest';
import type { DrillClient } from '../../../src/drill/connections/client.ts';
import { createKeepAliveClient, createOneShotClient } from '../../../src/drill/connections/http1.ts';
import { createHttp2Client, supportsHttp2 } from '../../../src/drill/connections/http2.ts';
import { PAGE, respondWith, startClosingServer, startSite, useServers } from './servers.ts';

useServers();

const signal = () => AbortSignal.timeout(10_000);
const makers = { keepAlive: createKeepAliveClient, oneShot: createOneShotClient, http2: createHttp2Client };

/** Sends requests one after another and returns their responses. */
async function sendRequests(client: DrillClient, times: number) {
  const responses = [];
  for (let i = 0; i < times; i++) responses.push(await client.send(signal()));
  return responses.map(({ status, body, retried }) => ({ status, body: body.toString(), retried }));
}

describe.each([
  ['keepAlive', 'http', 'http, kept connection', 1],
  ['oneShot', 'http', 'http, new connection', 3],
  ['keepAlive', 'https', 'https, kept connection', 1],
  ['oneShot', 'https', 'https, new connection', 3],
  ['http2', 'https', 'https, HTTP/2', 1],
] as const)('the %s client over %s', (maker, scheme, way, connections) => {
  test("requests the site's page three times and opens the expected number of connections", async () => {
    const site = await startSite();
    const target = site.targets.find((each) => each.site.scheme === scheme);
    if (!target) throw new Error(scheme);
    const client = makers[maker](target);
    expect(await sendRequests(client, 3)).toEqual(Array(3).fill({ status: 200, body: PAGE, retried: false }));
    expect(client.way).toBe(way);
    expect(site.seen).toEqual(Array(3).fill(`${scheme} GET /page shop.lab`));
    expect(site.connections()).toBe(connections);
    client.close();
  });

  test('rejects a body larger than 8 MiB', async () => {
    const site = await startSite();
    site.behave(respondWith(200, 'x'.repeat(8 * 1024 * 1024 + 1)));
    const target = site.targets.find((each) => each.site.scheme === scheme);
    if (!target) throw new Error(scheme);
    const client = makers[maker](target);
    await expect(client.send(signal())).rejects.toThrow('larger than 8388608 bytes');
    client.close();
  });
});

test('retries a request if the server closes a reused keep-alive connection', async () => {
  const target = await startClosingServer();
  const client = createKeepAliveClient(target);
  expect((await sendRequests(client, 2)).map(({ retried }) => retried)).toEqual([false, true]);
  client.close();
});

test('does not retry a request if the server closes a new connection', async () => {
  const site = await startSite();
  site.behave((_, response) => response.socket?.destroy());
  const [target] = site.targets;
  if (!target) throw new Error('no target');
  await expect(createOneShotClient(target).send(signal())).rejects.toThrow('socket hang up');
  const client = createKeepAliveClient(target);
  await expect(client.send(signal())).rejects.toThrow('socket hang up');
  expect(site.seen).toHaveLength(2);
  client.close();
});

describe('the HTTP/2 client', () => {
  const REFUSED = 7;
  const start = async () => {
    const site = await startSite();
    const target = site.targets.find((each) => each.site.scheme === 'https');
    if (!target) throw new Error('no target');
    return { site, client: createHttp2Client(target), target };
  };

  test('retries a request whose stream was refused', async () => {
    const { site, client } = await start();
    await sendRequests(client, 1);
    site.behave((_, response) => {
      site.behave(respondWith(200, PAGE));
      (response as Http2ServerResponse).stream.close(REFUSED);
    });
    expect(await sendRequests(client, 1)).toEqual([{ status: 200, body: PAGE, retried: true }]);
    client.close();
  });

  test('retries a refused request on a new session at most twice, like Chromium', async () => {
    const { site, client } = await start();
    const refuse = (times: number) =>
      site.behave((request, response) => {
        if (times > 0) (response as Http2ServerResponse).stream.close(REFUSED);
        else respondWith(200, PAGE)(request, response);
        times -= 1;
      });
    refuse(2);
    expect(await sendRequests(client, 1)).toEqual([{ status: 200, body: PAGE, retried: true }]);
    expect(site.connections()).toBe(3);
    refuse(3);
    await expect(client.send(signal())).rejects.toThrow('NGHTTP2_REFUSED_STREAM');
    client.close();
  });

  test('opens a new session without failing a request if the server closes the session gracefully', async () => {
    const { site, client } = await start();
    site.behave((request, response) => {
      respondWith(200, PAGE)(request, response);
      (response as Http2ServerResponse).stream.session?.close();
    });
    const responses = await sendRequests(client, 4);
    expect(responses.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
    expect(site.connections()).toBeGreaterThan(1);
    client.close();
  });

  test('fails the request if the session is destroyed, and uses a new session for the next one', async () => {
    const { site, client } = await start();
    await sendRequests(client, 1);
    site.behave((_, response) => (response as Http2ServerResponse).stream.session?.destroy());
    await expect(client.send(signal())).rejects.toThrow();
    site.behave(respondWith(200, PAGE));
    expect(await sendRequests(client, 1)).toEqual([{ status: 200, body: PAGE, retried: false }]);
    client.close();
  });

  test('detects that a site supports HTTP/2, and throws if it cannot connect', async () => {
    const { target } = await start();
    expect(await supportsHttp2(target, signal())).toBe(true);
    await expect(supportsHttp2({ ...target, port: 1 }, signal())).rejects.toThrow('ECONNREFUSED');
  });
});

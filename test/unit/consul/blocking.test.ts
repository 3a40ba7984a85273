import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { blockingQuery } from '../../../src/consul/blocking.ts';
import { type ConsulClient, createConsulClient } from '../../../src/consul/client.ts';
import type { CoveyError } from '../../../src/lib/errors.ts';

let server: Server | undefined;
let client: ConsulClient | undefined;
afterEach(() => {
  client?.close();
  server?.closeAllConnections();
  server?.close();
});

/** Starts a fake agent that responds with `respond`, and records the query of each request. */
async function agent(
  respond: (request: number, response: ServerResponse, incoming: IncomingMessage) => void,
) {
  const queries: URLSearchParams[] = [];
  server = createServer((request, response) => {
    queries.push(new URL(request.url ?? '', 'http://a').searchParams);
    respond(queries.length, response, request);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  client = createConsulClient({ host: '127.0.0.1', port: (server.address() as AddressInfo).port });
  return { consul: client, asked: queries };
}

const reply = (response: ServerResponse, index: string, body = '[]') =>
  response.writeHead(200, { 'X-Consul-Index': index, 'Content-Type': 'application/json' }).end(body);
const query = (consul: ConsulClient, signal: AbortSignal, callbacks = {}) =>
  blockingQuery(
    consul,
    (o) => consul.raw.kv.get({ ...o, key: 'a', recurse: true }),
    (body) => body,
    signal,
    callbacks,
  );

describe('a blocking query', () => {
  it('sends the last index, and starts over if the index goes backwards or is invalid', async () => {
    const indexes = ['7', '9', '3', '4', '0', '5'];
    const { consul, asked: queries } = await agent((n, response) => {
      const index = indexes[n - 1];
      if (index) reply(response, index);
    });
    const stop = new AbortController();
    const seen: string[] = [];
    for await (const { index } of query(consul, stop.signal)) if (seen.push(index) === 4) stop.abort();
    // A lower index may come from a lagging server, so that response is skipped.
    expect(seen).toEqual(['7', '9', '4', '5']);
    expect(queries.map((one) => one.get('index'))).toEqual([null, '7', '9', null, '4', null]);
    // Only requests with an index may be served by any server.
    expect(queries.map((one) => one.get('stale'))).toEqual([null, '1', '1', null, '1', null]);
    // Requests without an index are consistent, because a new leader may have no data yet.
    expect(queries.map((one) => one.get('consistent'))).toEqual(['1', null, null, '1', null, '1']);
    expect(queries.map((one) => one.get('wait'))).toEqual(indexes.map(() => '30s'));
  });

  it('reports each failure and the recovery, and drops the index after a failure', async () => {
    const { consul, asked: queries } = await agent((n, response) => {
      if (n === 2) response.writeHead(500, { 'Content-Type': 'text/plain' }).end('No cluster leader');
      else if (n === 3) reply(response, '8', '{not json');
      else if (n === 4) response.destroy();
      else if (n < 6) reply(response, '7');
    });
    const stop = new AbortController();
    const errors: CoveyError[] = [];
    let recovered = 0;
    const callbacks = {
      onError: (error: CoveyError) => errors.push(error),
      onRecover: () => (recovered += 1),
    };
    let count = 0;
    for await (const _ of query(consul, stop.signal, callbacks)) if (++count === 2) stop.abort();
    expect(errors.map((error) => error.code)).toEqual(['unavailable', 'internal', 'unavailable']);
    expect(recovered).toBe(1);
    expect(queries.map((one) => one.get('index'))).toEqual([null, '7', null, null, null]);
  });

  it('limits its request rate if the server always responds immediately', async () => {
    const { consul } = await agent((_, response) => reply(response, '7'));
    const stop = new AbortController();
    const before = performance.now();
    let count = 0;
    for await (const _ of query(consul, stop.signal)) if (++count === 80) stop.abort();
    expect(performance.now() - before).toBeGreaterThan(400);
  });

  it('returns immediately and without an error if it is aborted during a request', async () => {
    const { consul, asked: queries } = await agent((n, response) => {
      if (n === 1) reply(response, '7');
    });
    const stop = new AbortController();
    const responses = query(consul, stop.signal);
    await responses.next();
    const next = responses.next();
    while (queries.length < 2) await new Promise(setImmediate);
    stop.abort();
    expect(await next).toEqual({ value: undefined, done: true });
  });

  it('returns immediately if it is aborted during the backoff', async () => {
    const { consul } = await agent((_, response) => response.destroy());
    const stop = new AbortController();
    let failures = 0;
    const onError = () => {
      if (++failures === 5) setImmediate(() => stop.abort());
    };
    let hasWaited = false;
    stop.signal.addEventListener('abort', () => setImmediate(() => (hasWaited = true)));
    for await (const _ of query(consul, stop.signal, { onError })) throw new Error('there was no answer');
    expect(failures).toBe(5);
    expect(hasWaited).toBe(false);
  });
});

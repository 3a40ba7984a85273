import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import * as fc from 'fast-check';

/** Fixed, so that a failure can be reproduced. */
const SEED = 20_260_301;

/** Larger than the buffer of every listener: 64 KiB in HAProxy, 1 MiB for a request to the peer. */
const OVERSIZED_BYTES = 1_200_000;

/** Longest time that one connection stays open. */
const CONNECTION_TIMEOUT_MS = 300;

const CONCURRENT_CONNECTIONS = 25;

/**
 * Returns the same malformed inputs on every run: the valid messages truncated, with wrong bytes,
 * repeated and oversized, and random bytes.
 */
export async function badInputs(
  valid: readonly Buffer[],
  count: number,
  maxBytes = OVERSIZED_BYTES,
): Promise<Buffer[]> {
  const cut = fc.constantFrom(...valid).chain((bytes) => {
    return fc.record({ bytes: fc.constant(bytes), at: fc.nat(bytes.length - 1) });
  });
  const noise = fc.uint8Array({ minLength: 1, maxLength: 600, size: 'max' }).map((each) => Buffer.from(each));
  const wrong = fc.uint8Array({ minLength: 1, maxLength: 4 });
  const truncated = cut.map(({ bytes, at }) => bytes.subarray(0, at));
  const corrupted = fc.tuple(cut, wrong).map(([{ bytes, at }, replacement]) => {
    return Buffer.concat([bytes.subarray(0, at), replacement, bytes.subarray(at + replacement.length)]);
  });
  const repeated = fc.tuple(cut, fc.integer({ min: 2, max: 40 })).map(([{ bytes, at }, times]) => {
    return Buffer.concat([bytes.subarray(0, at), ...Array<Buffer>(times).fill(bytes.subarray(at))]);
  });
  const oversized = fc.tuple(cut, fc.constantFrom(0x00, 0x41, 0xff)).map(([{ bytes, at }, filler]) => {
    return Buffer.concat([bytes.subarray(0, at), Buffer.alloc(maxBytes, filler), bytes.subarray(at)]);
  });
  const any = fc.oneof(
    { arbitrary: truncated, weight: 5 },
    { arbitrary: corrupted, weight: 8 },
    { arbitrary: repeated, weight: 3 },
    { arbitrary: noise, weight: 2 },
    { arbitrary: oversized, weight: 1 },
  );
  return [...valid, ...(await fc.sample(any, { seed: SEED, numRuns: count, unbiased: true }))];
}

/** Opens a connection to a listener that the test has started. */
export type Dial = (onReady: () => void) => Socket;

export const dialLoopback =
  (port: number): Dial =>
  (onReady) =>
    connect({ host: '127.0.0.1', port }, onReady);

/**
 * Sends each input over its own connection. The connections are in turn half-closed, dropped, and
 * left idle. Returns how many were established.
 */
export async function sendAll(dial: Dial, inputs: readonly Buffer[]): Promise<number> {
  const queue = inputs.entries();
  let established = 0;
  const work = async () => {
    for (const [index, input] of queue) {
      const socket: Socket = dial(() => {
        established += 1;
        socket.setTimeout(CONNECTION_TIMEOUT_MS);
        if (index % 3 === 0) socket.end(input);
        else socket.write(input, () => index % 3 === 1 && socket.destroy());
      });
      const limit = setTimeout(() => socket.destroy(), 10_000);
      socket.on('timeout', () => socket.destroy());
      socket.on('error', () => undefined); // a listener may reset a connection with bad input
      await new Promise((resolve) => socket.resume().once('close', resolve));
      clearTimeout(limit);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_CONNECTIONS }, work));
  return established;
}

export function httpRequest(start: string, headers: readonly string[], body = ''): Buffer {
  const length = body === '' ? [] : [`Content-Length: ${Buffer.byteLength(body)}`];
  return Buffer.from([`${start} HTTP/1.1`, ...headers, ...length, '', body].join('\r\n'));
}

/** Returns the first message of a real TLS client. */
export async function clientHello(servername: string): Promise<Buffer> {
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  const socket = new Duplex({ read: () => undefined, write: (chunk: Buffer) => resolve(chunk) });
  const client = connectTls({ socket, servername, ALPNProtocols: ['h2', 'http/1.1'] });
  return promise.finally(() => client.destroy());
}

/** Returns the HTTP/2 preface and one POST request with the given headers and body. */
export function http2Request(headers: Readonly<Record<string, string>>, body: Buffer): Buffer {
  const frame = (type: number, flags: number, stream: number, payload: Buffer) => {
    const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, stream]);
    head.writeUIntBE(payload.length, 0, 3);
    return Buffer.concat([head, payload]);
  };
  const text = (value: string) => Buffer.concat([Buffer.of(value.length), Buffer.from(value)]);
  const fields = Object.entries({ ':method': 'POST', ':scheme': 'https', ...headers }).flatMap(
    ([name, value]) => [Buffer.of(0), text(name), text(value)],
  );
  return Buffer.concat([
    Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
    frame(4, 0, 0, Buffer.alloc(0)),
    frame(1, 4, 1, Buffer.concat(fields)),
    frame(0, 1, 1, body),
  ]);
}

import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Scheme } from './direct-client.ts';
import { HOST } from './hold-nodes.ts';

/** A TLS client certificate and its key, in PEM. */
export interface ClientCertificate {
  cert: string;
  key: string;
}

/** A client with one keep-alive connection. */
export interface RawClient {
  /** Sends exactly these bytes, and resolves with the complete response. */
  send(request: string): Promise<{ status: number; head: string; body: string }>;
  close(): void;
}

/** Connects directly to HAProxy's container address, to send requests byte for byte. */
export async function connectRawClient(
  address: string,
  scheme: Scheme,
  certificate?: ClientCertificate,
): Promise<RawClient> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const options = { host: address, servername: HOST, rejectUnauthorized: false, ...certificate };
  const socket: Socket =
    scheme === 'http' ? connect(80, address, resolve) : connectTls({ ...options, port: 443 }, resolve);
  socket.setEncoding('latin1');
  socket.on('error', reject);
  await promise;
  return {
    send: (request) => exchange(socket, request),
    close: () => socket.destroy(),
  };
}

function exchange(socket: Socket, request: string) {
  const { promise, resolve, reject } = Promise.withResolvers<{
    status: number;
    head: string;
    body: string;
  }>();
  let received = '';
  const onData = (chunk: string) => {
    received += chunk;
    const end = received.indexOf('\r\n\r\n');
    const head = received.slice(0, end);
    const body = end < 0 ? undefined : bodyOf(head, received.slice(end + 4));
    if (body !== undefined) finish(() => resolve({ status: Number(head.split(' ')[1]), head, body }));
  };
  const onLost = (cause?: unknown) =>
    finish(() => reject(new Error(`closed after ${JSON.stringify(received)}`, { cause })));
  const finish = (settle: () => void) => {
    clearTimeout(timer);
    socket.off('data', onData).off('error', onLost).off('close', onLost);
    settle();
  };
  const timer = setTimeout(onLost, 60_000, 'no response within a minute');
  socket.on('data', onData).on('error', onLost).on('close', onLost);
  socket.write(request, 'latin1');
  return promise;
}

/** Returns the decoded body, or undefined if it is still incomplete. */
function bodyOf(head: string, rest: string): string | undefined {
  if (!/^transfer-encoding: chunked$/im.test(head)) {
    const length = Number(/^content-length: (\d+)$/im.exec(head)?.[1] ?? 0);
    return rest.length < length ? undefined : rest;
  }
  let body = '';
  for (let at = 0; ;) {
    const line = rest.indexOf('\r\n', at);
    const size = Number.parseInt(rest.slice(at, line), 16);
    if (line < 0 || rest.length < line + 2 + size + 2) return undefined;
    if (size === 0) return body;
    body += rest.slice(line + 2, line + 2 + size);
    at = line + 2 + size + 2;
  }
}

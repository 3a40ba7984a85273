import { createHash, randomBytes } from 'node:crypto';
import { createServer, type ServerResponse } from 'node:http';
import { connect, createServer as createTcp, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { CoveyError } from '../../../src/lib/errors.ts';
import { listening, type Upstream } from './upstream.ts';

/** The longest wait for expected data on a connection. */
const TIMEOUT_MS = 15_000;

/** RFC 6455, 1.3. */
const WEBSOCKET_GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';

/** Returns the Sec-WebSocket-Accept value for a client's key. HAProxy rejects any other value. */
export const acceptKey = (key: string | undefined): string =>
  createHash('sha1').update(`${key}${WEBSOCKET_GUID}`).digest('base64');

/** A raw connection to one of HAProxy's ports. */
export interface Wire {
  /**
   * Sends `text`, and resolves with everything received since then once it contains `expected`.
   * Rejects if the connection closes first.
   */
  exchange(text: string, expected: string): Promise<string>;
  /**
   * Resolves when the connection has closed: with `end` if the other side closed it cleanly, or
   * with an error code such as ECONNRESET.
   */
  closed: Promise<string>;
  /** Returns the bytes received since the last `exchange`. */
  received(): Buffer;
  close(): void;
}

/** Opens a connection. With `host`, it uses TLS with that server name. */
export async function openWire(port: number, host?: string): Promise<Wire> {
  const to = { host: '127.0.0.1', port };
  const socket: Socket =
    host === undefined ? connect(to) : connectTls({ ...to, servername: host, rejectUnauthorized: false });
  const closed = Promise.withResolvers<string>();
  let buffer = '';
  let chunks: Buffer[] = [];
  let check = () => {};
  let failure: Error | undefined;
  let isEnded = false;
  socket.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    buffer += chunk;
    check();
  });
  socket.on('end', () => {
    isEnded = true;
  });
  socket.on('error', (error) => {
    failure = error;
  });
  socket.on('close', () => {
    const { code = 'no end' } = (failure ?? {}) as NodeJS.ErrnoException;
    closed.resolve(failure === undefined && isEnded ? 'end' : code);
    failure ??= new Error('the connection was closed');
    check();
  });
  await new Promise<void>((resolve, reject) => {
    socket.once(host === undefined ? 'connect' : 'secureConnect', () => resolve());
    socket.once('close', () => reject(failure));
  });
  return {
    closed: closed.promise,
    received: () => Buffer.concat(chunks),
    close: () => {
      socket.destroy();
    },
    exchange: (text, expected) =>
      new Promise((resolve, reject) => {
        const timer = setTimeout(
          () => reject(new CoveyError('timeout', `no "${expected}" in "${buffer}" after "${text}"`)),
          TIMEOUT_MS,
        );
        buffer = '';
        chunks = [];
        check = () => {
          if (!buffer.includes(expected) && !failure) return;
          clearTimeout(timer);
          if (buffer.includes(expected)) resolve(buffer);
          else reject(new Error(`before "${expected}" came, only "${buffer}"`, { cause: failure }));
        };
        if (failure) check();
        else socket.write(text);
      }),
  };
}

/**
 * Performs a WebSocket handshake and waits for the app's `ready` text. The app echoes anything that
 * is sent afterwards.
 */
export async function openWebsocket(
  port: number,
  host: string,
  tls: boolean,
  ready = 'ready\n',
): Promise<Wire> {
  const wire = await openWire(port, tls ? host : undefined);
  const head = [
    'GET /socket HTTP/1.1',
    `Host: ${host}`,
    ...['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'],
    `Sec-WebSocket-Key: ${randomBytes(16).toString('base64')}`,
  ];
  await wire.exchange(`${head.join('\r\n')}\r\n\r\n`, ready);
  return wire;
}

/** Opens a stream of server-sent events, as a browser does. */
export async function openEvents(port: number, host: string, tls: boolean, ready: string): Promise<Wire> {
  const wire = await openWire(port, tls ? host : undefined);
  await wire.exchange(`GET /events HTTP/1.1\r\nHost: ${host}\r\nAccept: text/event-stream\r\n\r\n`, ready);
  return wire;
}

/** Requests `/slow`, and resolves once the first half of the response has arrived. */
export async function openSlow(
  port: number,
  host: string,
  tls: boolean,
  [method, ...fields]: [string, ...string[]] = ['GET'],
): Promise<Wire> {
  const wire = await openWire(port, tls ? host : undefined);
  const head = [`${method} /slow HTTP/1.1`, `Host: ${host}`, ...fields];
  await wire.exchange(`${head.join('\r\n')}\r\n\r\n`, 'first half');
  return wire;
}

/**
 * Starts an upstream whose `/slow` responses stay incomplete until `finish` is called. An upgraded
 * connection sends `ready` and then echoes its input.
 */
export async function streamUpstream(): Promise<Upstream & { finish(): void }> {
  const slow = new Set<ServerResponse>();
  const server = createServer((request, response) => {
    if (request.url !== '/slow') return response.end('at once');
    response.setHeader('content-type', 'text/plain');
    response.write('first half, ');
    slow.add(response);
    response.on('close', () => slow.delete(response));
  });
  server.on('upgrade', ({ headers }, socket) => {
    socket.on('error', () => undefined); // A client that disconnects only closes its own connection.
    const accept = acceptKey(headers['sec-websocket-key']);
    const head = [
      'HTTP/1.1 101 Switching Protocols',
      ...['Connection: Upgrade', 'Upgrade: websocket', `Sec-WebSocket-Accept: ${accept}`],
    ];
    socket.write(`${head.join('\r\n')}\r\n\r\nready\n`);
    socket.pipe(socket);
  });
  const upstream = await listening(server);
  return {
    ...upstream,
    finish: () => {
      for (const response of slow) response.end('second half');
    },
  };
}

/** Starts a TCP server that echoes its input. */
export async function echoUpstream(): Promise<Upstream> {
  return listening(
    createTcp((socket) => {
      socket.on('error', () => undefined); // A client that disconnects only closes its own connection.
      socket.pipe(socket);
    }),
  );
}

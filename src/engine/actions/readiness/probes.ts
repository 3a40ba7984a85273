import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Upstream } from '../../../app/entrances/upstreams.ts';
import { hasCode } from '../../../lib/files.ts';
import {
  asHttpConnection,
  HTTP2_HEADER_LIMITS,
  MAX_RESPONSE_HEADER_BYTES,
} from '../../../lib/http-connection.ts';

/** A probe is repeated after this time, because one that was sent too early may get no response. */
const PROBE_TIMEOUT_MS = 30_000;

/** A database that is starting may accept a connection long before it reads from it. */
const GREETING_TIMEOUT_MS = 2_000;

export interface ProbeTarget {
  host: string;
  port: number;
}

/** A port that serves a site. Without a protocol, it gets plain HTTP/1.1. */
export type SiteTarget = ProbeTarget & Pick<Upstream, 'protocol' | 'serverName'>;

export type OtherProtocol = NonNullable<Upstream['protocol']>;

const within = (timeoutMs: number, signal: AbortSignal): AbortSignal =>
  AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);

/**
 * Returns the status of `GET /`, or undefined without a response. A port that closes the connection
 * instead, as an MQTT broker's does, is asked for a WebSocket.
 */
export async function requestStatus(
  target: SiteTarget,
  signal: AbortSignal,
  siteHeaders: Readonly<Record<string, string>> = {},
): Promise<number | undefined> {
  const upgrade = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': randomBytes(16).toString('base64'),
  };
  for (const headers of [{}, upgrade]) {
    try {
      return await sendRequest(target, { ...siteHeaders, ...headers }, within(PROBE_TIMEOUT_MS, signal));
    } catch (thrown) {
      if (!hasCode(thrown, 'ECONNRESET')) break; // The connection was refused, or timed out.
    }
  }
  return undefined;
}

/** Returns the protocol on which a port responds instead of plain HTTP/1.1, if there is one. */
export async function detectOtherProtocol(
  target: ProbeTarget,
  signal: AbortSignal,
): Promise<OtherProtocol | undefined> {
  for (const protocol of ['https', 'h2c'] as const)
    if (await requestStatus({ ...target, protocol }, within(GREETING_TIMEOUT_MS, signal))) return protocol;
  return undefined;
}

async function sendRequest(
  { host, port, protocol, serverName }: SiteTarget,
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<number | undefined> {
  const servername = serverName && !isIP(serverName) ? serverName : undefined;
  // As in the generated sites, the container's certificate is not verified.
  const tls = { host, port, servername, rejectUnauthorized: false, ALPNProtocols: ['h2', 'http/1.1'] };
  const socket = protocol === 'https' ? connectTls(tls) : connect({ host, port });
  // The first error rejects a promise below. Later ones only come from discarding the connection.
  socket.on('error', () => undefined);
  try {
    await once(socket, protocol === 'https' ? 'secureConnect' : 'connect', { signal });
    const authority = serverName ?? `${host}:${port}`;
    if (protocol === 'h2c' || ('alpnProtocol' in socket && socket.alpnProtocol === 'h2'))
      return await sendHttp2Request(
        socket,
        `${protocol === 'h2c' ? 'http' : 'https'}://${authority}`,
        signal,
      );
    return await new Promise((resolve, reject) => {
      const onResponse = ({ statusCode }: IncomingMessage) => resolve(statusCode);
      const createConnection = () => asHttpConnection(socket);
      request({
        path: '/',
        headers: { host: authority, ...headers },
        createConnection,
        maxHeaderSize: MAX_RESPONSE_HEADER_BYTES,
        signal,
      })
        .on('response', onResponse)
        .on('upgrade', onResponse)
        .on('error', reject)
        .end();
    });
  } finally {
    // An open connection to the container would look like traffic in flight.
    socket.destroy();
  }
}

async function sendHttp2Request(
  socket: Socket,
  origin: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const session = connectHttp2(origin, { createConnection: () => socket, ...HTTP2_HEADER_LIMITS });
  try {
    return await new Promise((resolve, reject) => {
      session.on('error', reject);
      session
        .request({ ':path': '/' }, { signal })
        .on('response', (headers) => resolve(headers[':status']))
        .on('close', () => resolve(undefined))
        .on('error', reject);
    });
  } finally {
    session.destroy();
  }
}

function postgresStartupMessage(): Buffer {
  const message = Buffer.from(`${'\0'.repeat(8)}user\0postgres\0\0`);
  message.writeInt32BE(message.length);
  message.writeInt16BE(3, 4); // The protocol's major version.
  return message;
}

/** What to send to a database that listens before it is ready, and its reply until then. */
interface Greeting {
  send: Buffer | string;
  starting?: RegExp;
}

const GREETINGS: Readonly<Record<number, Greeting>> = {
  3306: { send: '' },
  5432: { send: postgresStartupMessage(), starting: /\0C57P03\0/ },
  6379: { send: 'PING\r\n', starting: /^-LOADING/ },
};

/** Returns whether the port accepts a connection. Also returns false if `signal` aborts the probe. */
export const acceptsConnections = (target: ProbeTarget, signal: AbortSignal): Promise<boolean> =>
  greet(target, undefined, within(PROBE_TIMEOUT_MS, signal));

/** Like `acceptsConnections`, but PostgreSQL, MySQL and Redis must also have finished their startup. */
export const acceptsClients = (target: ProbeTarget, signal: AbortSignal): Promise<boolean> =>
  greet(target, GREETINGS[target.port], within(GREETING_TIMEOUT_MS, signal));

async function greet(
  target: ProbeTarget,
  greeting: Greeting | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const socket = connect(target);
  // The first error rejects `once` below. Later ones only come from discarding the connection.
  socket.on('error', () => undefined);
  try {
    await once(socket, 'connect', { signal });
    if (greeting === undefined) return true;
    socket.write(greeting.send);
    await once(socket, 'readable', { signal });
    // A server that requires TLS closes the connection without a reply.
    return !greeting.starting?.test(socket.read()?.toString('latin1') ?? '');
  } catch (thrown) {
    return hasCode(thrown, 'ECONNRESET'); // Otherwise it was refused, or timed out.
  } finally {
    socket.destroy();
  }
}

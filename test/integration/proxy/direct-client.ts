import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { connect, type Socket } from 'node:net';
import { until } from '../../../lab/run.ts';
import type { HttpResponse } from './http-client.ts';

export type Scheme = 'http' | 'https';

export interface VisitOptions {
  path?: string;
  headers?: object;
  /** The TLS server name. Defaults to the host. */
  servername?: string;
  /** The address of this machine from which the client connects. */
  localAddress?: string;
  timeoutMs?: number;
}

/** Sends a request directly to HAProxy's container address, bypassing Docker's published ports. */
export function visitAt(
  address: string,
  scheme: Scheme,
  host: string,
  {
    path = '/',
    headers = {},
    servername = host.replace(/:\d+$/, ''),
    localAddress,
    timeoutMs = 10_000,
  }: VisitOptions = {},
): Promise<HttpResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const options = {
    host: address,
    path,
    port: scheme === 'http' ? 80 : 443,
    headers: { host, ...headers },
    servername,
    rejectUnauthorized: false,
    agent: false,
    ...(localAddress === undefined ? {} : { localAddress }),
    signal: AbortSignal.timeout(timeoutMs),
  };
  const outgoing = (scheme === 'http' ? requestHttp : requestHttps)(options, (response) => {
    let body = '';
    response.setEncoding('utf8');
    response.on('data', (chunk: string) => {
      body += chunk;
    });
    response.on('error', reject);
    response.on('end', () => resolve({ status: response.statusCode ?? 0, headers: response.headers, body }));
  });
  outgoing.on('error', reject);
  outgoing.end();
  return promise;
}

/** Opens a connection and upgrades it, as a WebSocket client does. */
export async function upgrade(
  address: string,
  scheme: Scheme,
  host: string,
  path = '/',
  extraHeaders = {},
  localAddress?: string,
) {
  const key = { 'sec-websocket-key': randomBytes(16).toString('base64'), 'sec-websocket-version': '13' };
  const headers = { host, connection: 'Upgrade', upgrade: 'websocket', ...key, ...extraHeaders };
  const options = { host: address, path, headers, servername: host, rejectUnauthorized: false, localAddress };
  const outgoing =
    scheme === 'http'
      ? requestHttp({ ...options, port: 80, agent: false })
      : requestHttps({ ...options, port: 443, agent: false });
  outgoing.end();
  const [, socket] = (await once(outgoing, 'upgrade', { signal: AbortSignal.timeout(10_000) })) as [
    unknown,
    Socket,
  ];
  let received = '';
  socket.on('error', () => undefined); // `echo` and `isClosed` report a broken connection.
  socket.on('data', (chunk) => {
    received += chunk;
  });
  return {
    isClosed: () => socket.closed,
    /** Sends text and returns its echo, which may arrive in several chunks. */
    echo: async (text: string) => {
      received = '';
      socket.write(text);
      await until(async () => received.length >= text.length || undefined, {
        timeout: 10_000,
        every: 10,
        describe: () => `of "${text}" only "${received}" came back`,
      });
      return received;
    },
    close: () => socket.destroy(),
  };
}

/**
 * Sends text over TCP and returns everything received until the connection closes. Returns an empty
 * string if there is no response.
 */
export function sendTcp(host: string, port: number, line: string): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  const socket = connect({ host, port }, () => socket.write(line));
  let received = '';
  socket.setTimeout(5_000, () => socket.destroy());
  socket.setEncoding('utf8');
  socket.on('data', (chunk: string) => {
    received += chunk;
  });
  socket.on('error', () => undefined); // The caller detects a failure from the received text.
  socket.on('close', () => resolve(received));
  return promise;
}

/**
 * Returns the PROXY header with which a node opens a port's channel without encryption.
 * @param client an IPv4 address, or an IPv6 address with all eight groups
 */
export function portChannelHeader(client: string, port: number, secret?: string): Buffer {
  const word = (value: number) => [value >> 8, value & 0xff];
  const field = (type: number, text: string) => [type, ...word(text.length), ...Buffer.from(text)];
  const isIPv6 = client.includes(':');
  const address = isIPv6
    ? client.split(':').flatMap((group) => word(Number.parseInt(group, 16)))
    : client.split('.').map(Number);
  const fields = [...(secret ? field(0xe5, secret) : []), ...field(0xe6, `port-${port}`)];
  const body = [...address, ...address, ...word(1024), ...word(port), ...fields];
  const signature = Buffer.from('\r\n\r\n\0\r\nQUIT\n');
  return Buffer.from([...signature, 0x21, isIPv6 ? 0x21 : 0x11, ...word(body.length), ...body]);
}

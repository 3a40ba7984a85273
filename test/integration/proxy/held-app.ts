import { createHash } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo, createServer as createTcp, type Server as TcpServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Duplex } from 'node:stream';
import { acceptKey } from './streams.ts';

/** A WebSocket close frame with the status "going away" (RFC 6455, 7.4.1). */
export const CLOSE_FRAME = Buffer.from([0x88, 0x02, 0x03, 0xe9]);

/**
 * A test app that can be stopped and started. It responds with its instance name and the request,
 * and below `/echo` also with the raw headers and trailers. `/events` is an event stream.
 */
export interface HeldApp {
  /** The address at which containers reach this machine. */
  host: string;
  /** The HTTP port. */
  sitePort: number;
  /**
   * The raw TCP port. The app greets with its instance name, and then echoes its input prefixed
   * with that name. Its WebSockets do the same.
   */
  port: number;
  start(by: string): Promise<void>;
  /** Sends a close frame to WebSockets and closes all connections, like a program that exits. */
  stop(): Promise<void>;
  /**
   * Completes the pending responses to `/slow`, whose first half is sent immediately, and to the long
   * poll `/events-since`, which sends nothing until then.
   */
  finish(): void;
  /** Returns the number of pending long polls. */
  polling(): number;
  /** Closes the connections of the pending long polls. */
  interrupt(): void;
}

export async function startHeldApp(): Promise<HeldApp> {
  let http: Server | undefined;
  let tcp: TcpServer | undefined;
  const ports = { http: 0, tcp: 0 };
  const open = new Set<Duplex>();
  const slow = new Set<ServerResponse>();
  const polls = new Map<ServerResponse, string>();
  const bridge = networkInterfaces().docker0?.find(({ family }) => family === 'IPv4');

  const serveEcho = (socket: Duplex, instance: string, closeFrame?: Buffer) => {
    socket.on('error', () => undefined); // A client that disconnects only closes its own connection.
    open.add(socket);
    socket.on('close', () => open.delete(socket));
    socket.on('goodbye', () => socket.end(closeFrame));
    socket.write(`ready ${instance}\n`);
    socket.on('data', (chunk) => socket.write(`${instance}: ${chunk}`));
    socket.on('end', () => socket.end());
  };

  const respond = async (by: string, request: IncomingMessage, response: ServerResponse) => {
    const { method, url, headers } = request;
    if (url === '/events') {
      response.setHeader('content-type', 'text/event-stream');
      response.write(`data: ready ${by}\n\n`);
      return;
    }
    if (url?.startsWith('/events-since') || url === '/longpolling/poll') {
      polls.set(response, JSON.stringify({ by, url, client: headers['x-forwarded-for'] }));
      response.on('close', () => polls.delete(response));
      return;
    }
    if (url === '/slow') {
      response.setHeader('content-type', 'text/plain');
      response.write(`first half of ${by}, `);
      slow.add(response);
      return;
    }
    const sum = createHash('sha256');
    let body = '';
    for await (const chunk of request) {
      sum.update(chunk);
      if (url !== '/sum') body += chunk;
    }
    const more = {
      proto: headers['x-forwarded-proto'],
      client: headers['x-forwarded-for'],
      ...(url === '/sum' ? { sum: sum.digest('hex') } : {}),
      ...(url?.startsWith('/echo') && { headers: request.rawHeaders, trailers: request.rawTrailers }),
    };
    response.end(JSON.stringify({ by, method, url, body, ...more }));
  };

  const start = async (by: string) => {
    http = createServer((request, response) => {
      // The client disconnected in the middle of its request.
      respond(by, request, response).catch(() => response.destroy());
    });
    http.on('upgrade', ({ headers }, socket) => {
      const head = [
        'HTTP/1.1 101 Switching Protocols',
        ...['Connection: Upgrade', 'Upgrade: websocket'],
        `Sec-WebSocket-Accept: ${acceptKey(headers['sec-websocket-key'])}`,
      ];
      socket.write(`${head.join('\r\n')}\r\n\r\n`);
      serveEcho(socket, by, CLOSE_FRAME);
    });
    tcp = createTcp((socket) => serveEcho(socket, by));
    for (const [name, server] of [
      ['http', http],
      ['tcp', tcp],
    ] as const) {
      await new Promise<void>((resolve) => server.listen(ports[name], '0.0.0.0', resolve));
      ports[name] = (server.address() as AddressInfo).port;
    }
  };

  const stop = async () => {
    const stopping = [http, tcp];
    http?.closeIdleConnections();
    const closed = stopping.map((server) => server && new Promise((resolve) => server.close(resolve)));
    for (const socket of open) socket.emit('goodbye');
    http?.closeAllConnections();
    polls.clear();
    [http, tcp] = [undefined, undefined];
    await Promise.all(closed);
  };

  await start('first');
  return {
    host: bridge?.address ?? '',
    sitePort: ports.http,
    port: ports.tcp,
    start,
    stop,
    finish: () => {
      for (const response of slow) response.end('second half');
      slow.clear();
      for (const [response, body] of polls) response.end(body);
    },
    polling: () => polls.size,
    interrupt: () => {
      http?.closeAllConnections();
      polls.clear();
    },
  };
}

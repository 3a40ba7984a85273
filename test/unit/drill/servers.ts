import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { type AddressInfo, createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll } from 'vitest';
import type { DrillTarget } from '../../../src/drill/connections/client.ts';
import { initCa, issueCertificate } from '../../../src/rpc/ca.ts';

type Behaviour = (
  request: IncomingMessage | Http2ServerRequest,
  response: ServerResponse | Http2ServerResponse,
) => void;

export const PAGE = 'the page of the app\n';

export const respondWith =
  (status: number, body: string): Behaviour =>
  (_, response) => {
    response.statusCode = status;
    response.setHeader('content-length', Buffer.byteLength(body));
    response.end(body);
  };

/**
 * Aborts the response. For HTTP/2 it resets only the stream, as a proxy does that has lost its
 * connection to the app. For HTTP/1.1 it closes the connection.
 */
const abortResponse: Behaviour = ({ httpVersionMajor }, response) => {
  if (httpVersionMajor === 2 && 'stream' in response) response.stream.close(2);
  else response.socket?.destroy();
};

/** Sends half of the page, then aborts the response. */
const truncateResponse: Behaviour = (request, response) => {
  response.setHeader('content-length', PAGE.length);
  (response as ServerResponse).write(PAGE.slice(0, 9), () => abortResponse(request, response));
};

/** Faulty server behaviors, each with the problem that a drill reports for it. */
export const faults: Record<string, { behave: Behaviour; problemPattern: RegExp }> = {
  'the wrong status': { behave: respondWith(503, PAGE), problemPattern: /^503 instead of 200$/ },
  'a different body of the same length': {
    behave: respondWith(200, PAGE.toUpperCase()),
    problemPattern: /^different content$/,
  },
  'a body of a different length': {
    behave: respondWith(200, 'hello'),
    problemPattern: /^a body of 5 bytes instead of 20$/,
  },
  'an empty body': { behave: respondWith(200, ''), problemPattern: /^a body of 0 bytes instead of 20$/ },
  'a closed connection': { behave: abortResponse, problemPattern: /reset|hang up|closed/ },
  'a truncated body': { behave: truncateResponse, problemPattern: /reset|aborted|closed/ },
  'nothing before the timeout': { behave: () => undefined, problemPattern: /^no response within 1 s$/ },
};

let directory: string;
let tls: { cert: Buffer; key: Buffer };
const open: { server: Server; sockets: Set<Socket> }[] = [];

/**
 * Sets up a test file: creates an untrusted certificate, and closes the servers after each test.
 */
export function useServers(): void {
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'covey-drill-'));
    await initCa({ dir: directory });
    const { cert, key } = await issueCertificate({
      name: 'node1',
      role: 'peer',
      dir: directory,
      out: directory,
    });
    tls = { cert: await readFile(cert), key: await readFile(key) };
  });
  afterAll(() => rm(directory, { recursive: true }));
  afterEach(async () => {
    for (const { server, sockets } of open.splice(0)) {
      for (const socket of sockets) socket.destroy();
      if (!server.listening) continue;
      server.close();
      await once(server, 'close');
    }
  });
}

/** Starts a site on HTTP and HTTPS (with HTTP/2) whose behavior a test can change. */
export async function startSite(): Promise<{
  targets: DrillTarget[];
  behave: (behaviour: Behaviour) => void;
  /** The requests received so far, such as `http GET /page shop.lab`. */
  seen: string[];
  /** Returns the number of connections accepted so far. */
  connections: () => number;
}> {
  let behaviour = respondWith(200, PAGE);
  const seen: string[] = [];
  const handle =
    (scheme: string): Behaviour =>
    (request, response) => {
      const host = request.headers[':authority'] ?? request.headers.host;
      seen.push(`${scheme} ${request.method} ${request.url} ${host}`);
      behaviour(request, response);
    };
  const plain = await listen(createServer(handle('http')));
  const secure = await listen(createSecureServer({ ...tls, allowHTTP1: true }, handle('https')));
  const target = (scheme: 'http' | 'https', port: number): DrillTarget => ({
    node: 'node1',
    address: '127.0.0.1',
    port,
    site: { scheme, host: 'shop.lab', path: '/page' },
  });
  return {
    targets: [target('http', plain.port), target('https', secure.port)],
    behave: (next) => {
      behaviour = next;
    },
    seen,
    connections: () => plain.connections() + secure.connections(),
  };
}

/**
 * Starts a server that responds to the first request on a connection, and closes the connection on
 * the second one without a response.
 */
export async function startClosingServer(): Promise<DrillTarget> {
  const text = `HTTP/1.1 200 OK\r\ncontent-length: ${PAGE.length}\r\n\r\n${PAGE}`;
  const server = createTcpServer((socket) => {
    let requests = 0;
    socket.on('data', () => (++requests === 1 ? socket.write(text) : socket.destroy()));
  });
  const { port } = await listen(server);
  const site = { scheme: 'http', host: 'shop.lab', path: '/page' } as const;
  return { node: 'node1', address: '127.0.0.1', port, site };
}

async function listen(server: Server): Promise<{ port: number; connections: () => number }> {
  const sockets = new Set<Socket>();
  let connections = 0;
  server.on('connection', (socket) => {
    connections += 1;
    sockets.add(socket);
    socket.on('error', () => undefined).on('close', () => sockets.delete(socket));
  });
  open.push({ server, sockets });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { port: (server.address() as AddressInfo).port, connections: () => connections };
}

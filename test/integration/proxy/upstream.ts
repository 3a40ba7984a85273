import { hash } from 'node:crypto';
import { createServer as createHttp, type Server as HttpServer } from 'node:http';
import { createServer as createHttps } from 'node:https';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { dockerGateway } from '../../support/gateway.ts';

/** A server that containers can reach at `address`. */
export interface Upstream {
  address: string;
  close(): void;
}

/** The request that an HTTP upstream received, as reported in its response. */
export interface UpstreamRequest {
  by: string;
  method: string;
  url: string;
  headers: Record<string, string>;
}

/**
 * Starts an upstream that reads each request completely and responds with a JSON description of it.
 * `/down` destroys the connection. The query parameter `status` sets the status, `wait` delays the
 * response by that many milliseconds, and any other parameter becomes a response header.
 */
export async function httpUpstream(name: string): Promise<Upstream> {
  const server = createHttp((request, response) => {
    if (request.url === '/down') return request.destroy();
    const { searchParams } = new URL(request.url ?? '/', 'http://upstream');
    for (const [key, value] of searchParams) {
      if (key !== 'status' && key !== 'wait') response.setHeader(key, value);
    }
    response.statusCode = Number(searchParams.get('status') ?? 200);
    const { method, url, headers } = request;
    const respond = () => response.end(JSON.stringify({ by: name, method, url, headers }));
    request.resume().on('end', () => setTimeout(respond, Number(searchParams.get('wait') ?? 0)));
  });
  return listening(withWebsocketEcho(server));
}

/** Starts an HTTPS upstream that uses the given certificate and responds with its name. */
export async function httpsUpstream(name: string, tls: { cert: string; key: string }): Promise<Upstream> {
  return listening(createHttps(tls, (_, response) => response.end(name)));
}

/** Makes the server accept WebSocket upgrades and echo the data on those connections. */
function withWebsocketEcho(server: HttpServer): HttpServer {
  return server.on('upgrade', ({ headers }, socket) => {
    // HAProxy rejects an upgrade response that does not match the client's key.
    const accept = hash(
      'sha1',
      `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`,
      'base64',
    );
    const head = ['Connection: Upgrade', 'Upgrade: websocket', `Sec-WebSocket-Accept: ${accept}`];
    socket.write(`HTTP/1.1 101 Switching Protocols\r\n${head.join('\r\n')}\r\n\r\n`);
    socket.on('error', () => undefined); // A client that disconnects only closes its own connection.
    socket.pipe(socket);
  });
}

/** Starts a FastCGI upstream that responds with its parameters as JSON. */
export async function fastcgiUpstream(): Promise<Upstream> {
  return listening(createServer((socket) => serveFastcgi(socket)));
}

/** Makes the server listen on a free port, and returns its address as containers see it. */
export async function listening(server: ReturnType<typeof createServer>): Promise<Upstream> {
  await new Promise<void>((resolve) => server.listen(0, '0.0.0.0', resolve));
  const host = await dockerGateway();
  return {
    address: `${host}:${(server.address() as AddressInfo).port}`,
    close: () => server.close(),
  };
}

/** The FastCGI record types. */
const RECORD_TYPE = { end: 3, params: 4, stdin: 5, stdout: 6 } as const;

function serveFastcgi(socket: Socket): void {
  let buffer = Buffer.alloc(0);
  const params: Buffer[] = [];
  socket.on('error', () => undefined); // A client that disconnects only closes its own connection.
  socket.on('data', (chunk) => {
    buffer = Buffer.concat([buffer, chunk]);
    while (buffer.length >= 8) {
      const length = buffer.readUInt16BE(4);
      const recordLength = 8 + length + buffer.readUInt8(6);
      if (buffer.length < recordLength) return;
      const content = buffer.subarray(8, 8 + length);
      const type = buffer.readUInt8(1);
      buffer = buffer.subarray(recordLength);
      if (type === RECORD_TYPE.params) params.push(Buffer.from(content));
      if (type !== RECORD_TYPE.stdin || length > 0) continue;
      const body = JSON.stringify(readParams(Buffer.concat(params)));
      const response = Buffer.from(`Status: 200 OK\r\nContent-Type: application/json\r\n\r\n${body}`);
      socket.end(
        Buffer.concat([
          encodeRecord(RECORD_TYPE.stdout, response),
          encodeRecord(RECORD_TYPE.end, Buffer.alloc(8)),
        ]),
      );
    }
  });
}

function encodeRecord(type: number, content: Buffer): Buffer {
  const head = Buffer.from([1, type, 0, 1, content.length >> 8, content.length & 255, 0, 0]);
  return Buffer.concat([head, content]);
}

/**
 * Parses FastCGI name-value pairs. Each length prefix is one byte, or four bytes with the highest
 * bit set.
 */
function readParams(buffer: Buffer): Record<string, string> {
  const params: Record<string, string> = {};
  let at = 0;
  const length = () => {
    const short = buffer.readUInt8(at);
    at += short < 128 ? 1 : 4;
    return short < 128 ? short : buffer.readUInt32BE(at - 4) & 0x7fffffff;
  };
  const text = (size: number) => {
    at += size;
    return buffer.toString('utf8', at - size, at);
  };
  while (at < buffer.length) {
    const sizes = [length(), length()] as const;
    params[text(sizes[0])] = text(sizes[1]);
  }
  return params;
}

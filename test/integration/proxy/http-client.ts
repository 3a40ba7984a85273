import { request } from 'node:http';
import { request as requestTls } from 'node:https';
import { connect, TLSSocket } from 'node:tls';

export interface HttpResponse {
  status: number;
  headers: Record<string, string | string[] | undefined>;
  body: string;
}

/** A response over verified TLS, with the serial number of the server's certificate. */
export interface TlsResponse extends Pick<HttpResponse, 'status' | 'body'> {
  serial: string;
}

/** Sends one request on a new connection. */
export function get(
  to: { port: number } | { socketPath: string },
  {
    host,
    url,
    method,
    headers = {},
    body = '',
  }: { host: string; url: string; method: string; headers?: Record<string, string>; body?: string },
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const outgoing = request(
      {
        ...('port' in to ? { host: '127.0.0.1' } : {}),
        ...to,
        path: url,
        method,
        headers: { host, ...headers },
        agent: false,
        signal: AbortSignal.timeout(20_000),
      },
      (response) => {
        let received = '';
        response.setEncoding('utf8');
        response.on('data', (chunk: string) => {
          received += chunk;
        });
        response.on('error', reject);
        response.on('end', () =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, body: received }),
        );
      },
    );
    outgoing.on('error', reject);
    outgoing.end(body);
  });
}

/** Opens one TLS connection, on which every `get` sends its request. */
export function openTls(
  port: number,
  host: string,
): Promise<{ get(path?: string): Promise<string>; close(): void }> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, servername: host, rejectUnauthorized: false });
    let received = '';
    let check = () => {};
    let failure: Error | undefined;
    const fail = (error: Error) => {
      failure = error;
      reject(error);
      check();
    };
    socket.setEncoding('utf8');
    socket.on('error', fail);
    socket.on('close', () => fail(new Error('the connection was closed')));
    socket.on('data', (chunk) => {
      received += chunk;
      check();
    });
    socket.on('secureConnect', () =>
      resolve({
        close: () => socket.destroy(),
        get: (url = '/') =>
          new Promise((resolveBody, rejectRequest) => {
            received = '';
            check = () => {
              if (failure) return rejectRequest(failure);
              const [head = '', body] = received.split('\r\n\r\n');
              const length = Number(/^content-length: (\d+)/im.exec(head)?.[1]);
              if (body !== undefined && body.length >= length) resolveBody(body);
            };
            check();
            if (!failure) socket.write(`GET ${url} HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
          }),
      }),
    );
  });
}

/**
 * Sends a request over TLS. Rejects if the certificate does not chain to one of the roots in `ca`,
 * or does not match the host.
 */
export function visitTls(
  port: number,
  host: string,
  ca: readonly string[],
  path = '/',
): Promise<TlsResponse> {
  return new Promise((resolve, reject) => {
    const outgoing = requestTls(
      {
        host: '127.0.0.1',
        port,
        servername: host,
        ca: [...ca],
        rejectUnauthorized: true,
        path,
        headers: { host },
        agent: false,
        signal: AbortSignal.timeout(20_000),
      },
      (response) => {
        const { socket } = response;
        const serial = socket instanceof TLSSocket ? socket.getPeerCertificate().serialNumber : '';
        let body = '';
        response.setEncoding('utf8');
        response.on('data', (chunk: string) => {
          body += chunk;
        });
        response.on('error', reject);
        response.on('end', () => resolve({ status: response.statusCode ?? 0, body, serial }));
      },
    );
    outgoing.on('error', reject);
    outgoing.end();
  });
}

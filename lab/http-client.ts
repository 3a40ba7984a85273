import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';

export interface SiteRequest {
  /** The address of the machine that receives the request. */
  via: string;
  /** Default: 80, or 443 with `ca`. */
  port?: number;
  /** The site's host name. */
  host: string;
  path?: string;
  method?: 'GET' | 'POST';
  /** Fields to send as a URL-encoded form. */
  form?: Record<string, string>;
  /** A body to send unchanged. Set its content type in `headers`. */
  body?: Uint8Array;
  headers?: Record<string, string>;
  /**
   * The PEM certificate of the CA to trust. The request uses HTTPS if this is set, and HTTP
   * otherwise.
   */
  ca?: string;
  /** The timeout for the complete response, in milliseconds. */
  within?: number;
  /** Aborts the request. It replaces the timeout. */
  signal?: AbortSignal | undefined;
}

export interface Page {
  status: number;
  headers: Record<string, string | string[] | undefined>;
  body: string;
}

const DEFAULT_TIMEOUT_MS = 20_000;

/**
 * Sends one request on a new connection, like a client that DNS has directed to the machine `via`.
 */
export function requestSite({
  via,
  port,
  host,
  path = '/',
  method,
  form,
  headers,
  ca,
  within = DEFAULT_TIMEOUT_MS,
  signal = AbortSignal.timeout(within),
  ...rest
}: SiteRequest): Promise<Page> {
  const body = form ? new URLSearchParams(form).toString() : rest.body;
  const options = {
    host: via,
    port,
    path,
    method: method ?? (body === undefined ? 'GET' : 'POST'),
    headers: {
      host,
      ...(body === undefined
        ? {}
        : { 'content-type': 'application/x-www-form-urlencoded', 'content-length': body.length }),
      ...headers,
    },
    agent: false as const,
    signal,
  };
  return new Promise((resolve, reject) => {
    const call = ca === undefined ? httpRequest(options) : httpsRequest({ ...options, servername: host, ca });
    call.on('error', reject);
    call.on('response', (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', reject);
      response.on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          headers: response.headers,
          body: Buffer.concat(chunks).toString('utf8'),
        }),
      );
    });
    call.end(body);
  });
}

import { type Agent, request } from 'node:http';
import { request as requestTls } from 'node:https';
import { setTimeout as pause } from 'node:timers/promises';

export interface HttpResponse {
  status: number;
  body: string;
}

export interface HttpRequest {
  address: string;
  host: string;
  port?: number;
  tls?: boolean;
  /** By default, each request uses a new connection. */
  agent?: Agent | undefined;
}

/** Sends one `GET /` request. */
export function httpGet({ address, host, port, tls = false, agent }: HttpRequest): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const options = {
      host: address,
      path: '/',
      headers: { host },
      agent: agent ?? false,
      signal: AbortSignal.timeout(10_000),
      ...(port === undefined ? {} : { port }),
    };
    const outgoing = (tls ? requestTls : request)(
      tls ? { ...options, servername: host, rejectUnauthorized: false } : options,
      (response) => {
        let body = '';
        response.setEncoding('utf8');
        response.on('data', (chunk: string) => {
          body += chunk;
        });
        response.on('error', reject);
        response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
      },
    );
    outgoing.on('error', reject);
    outgoing.end();
  });
}

/** The pause between two requests, which leaves CPU time for the measured processes. */
const POLL_INTERVAL_MS = 2;

/**
 * Polls until the response has status 200 and the expected `body`.
 * @throws Error after `timeoutMs`
 */
export async function waitForResponse(
  target: HttpRequest,
  body: string,
  { signal, timeoutMs = 60_000 }: { signal: AbortSignal; timeoutMs?: number },
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  let last = 'nothing';
  for (;;) {
    signal.throwIfAborted();
    // A reload may close the connection. Treat that as "not yet".
    const response = await httpGet(target).catch((error: Error) => ({ status: 0, body: error.message }));
    if (response.status === 200 && response.body === body) return;
    last = `${response.status} ${response.body.slice(0, 100)}`;
    if (performance.now() > deadline)
      throw new Error(`${target.host} does not answer ${body} after ${timeoutMs} ms, but ${last}`);
    await pause(POLL_INTERVAL_MS);
  }
}

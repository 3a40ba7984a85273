import { connect } from 'node:net';
import { healthCheckHost, TLS_CHECK_PATH } from '../render/haproxy/balance.ts';

/** The same timeout as HAProxy's health check. */
const PROBE_TIMEOUT_MS = 750;

/**
 * Probes the app's check site in Caddy as HAProxy does. Returns true if the app is up on this node.
 * @param socket Caddy's HTTP socket
 * @param scheme with `https`, every host must also have a certificate
 */
export async function probeCheckSite(
  socket: string,
  app: string,
  { checks, scheme }: { checks: number; scheme: 'http' | 'https' },
  signal: AbortSignal,
): Promise<boolean> {
  const paths = Array.from({ length: checks }, (_, index) => `/${index}`);
  for (const path of scheme === 'https' ? [TLS_CHECK_PATH, ...paths] : paths) {
    if (!(await respondsWith204(socket, healthCheckHost(app), path, signal))) return false;
  }
  return true;
}

function respondsWith204(path: string, host: string, url: string, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    let response = '';
    const connection = connect(path);
    const finish = (isUp: boolean) => {
      connection.destroy();
      signal.removeEventListener('abort', stop);
      resolve(isUp);
    };
    const stop = () => finish(false);
    signal.addEventListener('abort', stop, { once: true });
    connection.setTimeout(PROBE_TIMEOUT_MS, stop);
    connection.on('error', stop);
    connection.on('end', stop);
    connection.on('data', (data) => {
      response += data;
      if (response.includes('\r\n')) finish(/^HTTP\/1\.1 204 /.test(response));
    });
    // Caddy requires a PROXY header. UNKNOWN means that the connection has no other client behind
    // it.
    connection.write(`PROXY UNKNOWN\r\nHEAD ${url} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
  });
}

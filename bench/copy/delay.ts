import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { Cleanup } from '../routes/cleanup.ts';

export interface Endpoint {
  host: string;
  port: number;
}

/** A direction stops reading at this size. It is TCP's largest send buffer in Linux's default settings. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/**
 * Starts a TCP relay on `host` that adds a round trip time, and returns its port. Unlike netem, it needs
 * no kernel module. It has neither TCP's slow start nor packet loss.
 */
export async function startDelayingRelay(
  host: string,
  target: Endpoint,
  roundTripMs: number,
  cleanup: Cleanup,
): Promise<number> {
  const options = { allowHalfOpen: true, noDelay: true };
  const server = createServer(options, (client) => {
    const upstream = connect({ ...target, ...options });
    forward(client, upstream, roundTripMs / 2);
    forward(upstream, client, roundTripMs / 2);
  });
  await once(server.listen(0, host), 'listening');
  cleanup.add(async () => void server.close());
  return (server.address() as AddressInfo).port;
}

function forward(from: Socket, to: Socket, delayMs: number): void {
  const later = (action: () => void): void => void setTimeout(action, delayMs);
  let unacknowledged = 0;
  const acknowledge = (bytes: number): void => {
    unacknowledged -= bytes;
    if (unacknowledged < WINDOW_BYTES) from.resume();
  };
  from.on('data', (chunk: Buffer) => {
    unacknowledged += chunk.length;
    if (unacknowledged >= WINDOW_BYTES) from.pause();
    later(() => to.write(chunk, () => later(() => acknowledge(chunk.length))));
  });
  from.on('end', () => later(() => to.end()));
  // A copy that loses its connection reports that itself.
  from.on('error', () => later(() => to.destroy()));
}

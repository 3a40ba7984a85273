import { setTimeout as pause } from 'node:timers/promises';
import { createOneShotClient } from '../../src/drill/connections/http1.ts';

/** A site and the body that it must return. */
interface Site {
  scheme: 'http' | 'https';
  host: string;
  port: number;
  body: string;
}

/** A service on the node that is about to be lost. */
export interface RunningService {
  site: Site;
  isOnLeader: boolean;
}

const INTERVAL_MS = 100;
const REQUEST_TIMEOUT_MS = 2_000;
const TIME_LIMIT_MS = 120_000;

/** Requests the site from all addresses, without waiting for earlier responses, until one serves it. */
export async function waitUntilServed(
  { scheme, host, port, body }: Site,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const clients = addresses.map((address) =>
    createOneShotClient({ node: address, address, port, site: { scheme, host, path: '/' } }),
  );
  const deadline = performance.now() + TIME_LIMIT_MS;
  let isServed = false;
  let lastResult = 'no response';
  while (!isServed) {
    if (performance.now() > deadline) throw new Error(`${host} is not served: ${lastResult}`);
    for (const client of clients)
      client.send(AbortSignal.timeout(REQUEST_TIMEOUT_MS)).then(
        (response) => {
          isServed ||= response.status === 200 && `${response.body}` === body;
          lastResult = `status ${response.status}`;
        },
        (thrown) => {
          lastResult = `${thrown}`;
        },
      );
    await pause(INTERVAL_MS, undefined, { signal });
  }
}

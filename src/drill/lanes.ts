import { CoveyError } from '../lib/errors.ts';
import { sleepOrThrow } from '../lib/sleep.ts';
import type { DrillClient, DrillTarget } from './connections/client.ts';
import { createKeepAliveClient, createOneShotClient } from './connections/http1.ts';
import { createHttp2Client, supportsHttp2 } from './connections/http2.ts';
import {
  type DrillResponse,
  deriveExpectedResponse,
  describeRequestError,
  describeRequestTimeout,
  type ExpectedResponse,
} from './expected.ts';
import { drillSiteUrl } from './sites.ts';

/** The time limit for each probe, before the drill has changed anything. */
const PROBE_TIMEOUT_MS = 10_000;

/** More than a second, so that a page which shows the time differs between the two probes. */
const PROBE_INTERVAL_MS = 1_100;

/** A client for one site and node, and the response that it must receive. */
export interface DrillLane {
  readonly client: DrillClient;
  readonly expected: ExpectedResponse;
}

/**
 * Opens a lane for each target and kind of connection: HTTP/1.1 with keep-alive, HTTP/1.1 with new
 * connections, and HTTP/2 if the site supports it. Each lane is probed twice to learn the expected
 * response. The caller must close the lanes.
 * @throws CoveyError `unavailable`, `refused`
 */
export async function openDrillLanes(
  targets: readonly DrillTarget[],
  {
    text,
    signal,
    probeIntervalMs = PROBE_INTERVAL_MS,
  }: { text?: string | undefined; signal: AbortSignal; probeIntervalMs?: number },
): Promise<DrillLane[]> {
  const clientsPerTarget = await Promise.all(targets.map((target) => createClients(target, signal)));
  const clients = clientsPerTarget.flat();
  try {
    const probes = await probeAll(clients, signal);
    await sleepOrThrow(probeIntervalMs, signal); // The delay is intended: see PROBE_INTERVAL_MS.
    probes.push(...(await probeAll(clients, signal)));
    const urls = Map.groupBy(probes, ({ client }) => drillSiteUrl(client.target.site));
    const expected = new Map(
      [...urls].map(([url, [first, ...others]]) => {
        const responses = others.map(({ response }) => response);
        return [url, first && deriveExpectedResponse(url, [first.response, ...responses], text)];
      }),
    );
    return clients.flatMap((client) => {
      const response = expected.get(drillSiteUrl(client.target.site));
      return response ? [{ client, expected: response }] : [];
    });
  } catch (thrown) {
    for (const client of clients) client.close();
    throw thrown;
  }
}

async function createClients(target: DrillTarget, signal: AbortSignal): Promise<DrillClient[]> {
  const clients = [createKeepAliveClient(target), createOneShotClient(target)];
  if (target.site.scheme === 'http') return clients;
  const hasHttp2 = await runProbe(target, signal, (probeSignal) => supportsHttp2(target, probeSignal));
  return hasHttp2 ? [...clients, createHttp2Client(target)] : clients;
}

function probeAll(
  clients: readonly DrillClient[],
  signal: AbortSignal,
): Promise<{ client: DrillClient; response: DrillResponse }[]> {
  return Promise.all(
    clients.map(async (client) => ({
      client,
      response: await runProbe(client.target, signal, (probeSignal) => client.send(probeSignal)),
    })),
  );
}

/**
 * Runs a probe with a timeout. Any failure becomes an `unavailable` error that prevents the drill.
 */
async function runProbe<T>(
  { node, site }: DrillTarget,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  try {
    return await work(AbortSignal.any([signal, timeout]));
  } catch (thrown) {
    signal.throwIfAborted();
    const reason = timeout.aborted ? describeRequestTimeout(PROBE_TIMEOUT_MS) : describeRequestError(thrown);
    throw new CoveyError(
      'unavailable',
      `Cannot reach ${drillSiteUrl(site)} through ${node}: ${reason.replace(/\.?\s*$/, '')}.`,
      {
        cause: thrown,
        hint: 'Run `covey status` to find the cause. Every live node must serve the app before a drill can start.',
      },
    );
  }
}

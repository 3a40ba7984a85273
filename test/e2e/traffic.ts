import { setTimeout as pause } from 'node:timers/promises';
import { requestSite } from '../../lab/http-client.ts';
import { address } from '../../lab/lab.ts';
import { NODES } from './support.ts';

/** The pause between two requests through the same node. */
const REQUEST_INTERVAL_MS = 200;

/** Longer than the maximum time for which a request may be held. */
const REQUEST_TIMEOUT_MS = 40_000;

/**
 * Requests a page repeatedly through each of `nodes`. `end` stops the clients and returns the
 * failures and the number of successful requests per node.
 * @param ca the root certificate with which the requests use HTTPS
 */
export function startTraffic(host: string, path: string, nodes: readonly string[] = NODES, ca?: string) {
  const controller = new AbortController();
  const failed: string[] = [];
  const served: Record<string, number> = {};
  const runClient = async (node: string): Promise<void> => {
    const via = await address(node);
    while (!controller.signal.aborted) {
      const outcome = await requestSite({
        via,
        host,
        path,
        within: REQUEST_TIMEOUT_MS,
        ...(ca && { ca }),
      }).then(
        ({ status }) => String(status),
        (error: unknown) => String(error),
      );
      if (outcome === '200') served[node] = (served[node] ?? 0) + 1;
      else failed.push(`${node}: ${outcome}`);
      // An abort only ends the loop.
      await pause(REQUEST_INTERVAL_MS, undefined, { signal: controller.signal }).catch(() => undefined);
    }
  };
  const all = Promise.all(nodes.map(runClient));
  return {
    end: async () => {
      controller.abort();
      await all;
      return { failed, served };
    },
  };
}

import { expect } from 'vitest';
import { both, keepAliveClient, requestVia, slowRequestsReceived } from './balance-nodes.ts';

export const schemes = ['http', 'https'] as const;
const routes = both.flatMap((node) => schemes.map((scheme) => [node, scheme] as const));

/**
 * Sends `count` requests through each node and scheme. Returns the distinct results as `NODE SCHEME
 * RESPONDER`.
 */
export async function sampleResponders(count: number): Promise<string[]> {
  const results = new Set<string>();
  for (let index = 0; index < count; index += 1)
    for (const [node, scheme] of routes) results.add(`${node} ${scheme} ${await requestVia(node, scheme)}`);
  return [...results].toSorted();
}

export const bothResponding = routes
  .flatMap(([node, scheme]) => both.map((by) => `${node} ${scheme} ${by}`))
  .toSorted();
export const onlyResponding = (by: string) =>
  routes.map(([node, scheme]) => `${node} ${scheme} ${by}`).toSorted();
export const untilBothRespond = async () =>
  expect.poll(() => sampleResponders(6), { timeout: 20_000, interval: 100 }).toEqual(bothResponding);

/**
 * Starts four slow requests and returns their pending responses. Each request reaches a server
 * before the next one starts, so round-robin spreads them over both nodes, and all are in flight.
 */
export async function startSlowRequests(
  send: (path: string, index: number) => Promise<string>,
): Promise<Promise<string>[]> {
  const responses: Promise<string>[] = [];
  for (let index = 0; index < 4; index += 1) {
    const before = slowRequestsReceived;
    // The request takes longer than HAProxy needs to detect a lost node.
    responses.push(send('/after/6000', index));
    await expect.poll(() => slowRequestsReceived, { timeout: 5_000, interval: 5 }).toBe(before + 1);
  }
  return responses;
}

/**
 * Sends requests continuously through each node and scheme. `stop` returns the number of requests
 * and each failure with its start time and duration.
 */
export function startClients() {
  let isRunning = true;
  let count = 0;
  const failures: { at: number; what: string; took: number }[] = [];
  const keepAliveClients = both.map((node) => ({ node, ...keepAliveClient(node) }));
  const clients = [
    ...routes.map(([node, scheme]) => ({
      label: `${node} ${scheme}`,
      visit: () => requestVia(node, scheme),
    })),
    ...keepAliveClients.map(({ node, get: visit }) => ({ label: `${node} keep-alive https`, visit })),
  ];
  const done = Promise.all(
    clients.map(async ({ label, visit }) => {
      while (isRunning) {
        const at = performance.now();
        const result = await visit();
        count += 1;
        if (result !== 'n1' && result !== 'n2')
          failures.push({ at, what: `${label} ${result}`, took: performance.now() - at });
      }
    }),
  );
  return {
    stop: async () => {
      isRunning = false;
      await done;
      for (const { end } of keepAliveClients) end();
      return { count, failures };
    },
  };
}

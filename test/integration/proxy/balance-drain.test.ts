import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import {
  bothResponding,
  onlyResponding,
  sampleResponders,
  startClients,
  startSlowRequests,
  untilBothRespond,
} from './balance-clients.ts';
import {
  apply,
  both,
  checkDelayMs,
  keepAliveClient,
  requestVia,
  requestViaHttp2,
  useBalance,
} from './balance-nodes.ts';

useBalance();

/**
 * Starts slow requests that are spread over both nodes, on new and keep-alive connections and over
 * HTTP/1.1 and HTTP/2. Returns a function that waits for them and lists the responding nodes for
 * each kind of connection.
 */
async function startRequestsOfEachKind() {
  const keepAliveClients = Array.from({ length: 4 }, () => keepAliveClient('n1'));
  for (const { get: first } of keepAliveClients) await first();
  const pending: Record<string, Promise<string>[]> = {
    http: await startSlowRequests((path) => requestVia('n1', 'http', path)),
    https: await startSlowRequests((path) => requestVia('n1', 'https', path)),
    h2: await startSlowRequests((path) => requestViaHttp2('n1', path)),
    keepAlive: await startSlowRequests((path, index) => keepAliveClients[index].get(path)),
  };
  return async () => {
    const responders: Record<string, string[]> = {};
    for (const [kind, responses] of Object.entries(pending))
      responders[kind] = [...new Set(await Promise.all(responses))].toSorted();
    for (const { end } of keepAliveClients) end();
    return responders;
  };
}
const fromBoth = { http: [...both], https: [...both], h2: [...both], keepAlive: [...both] };

afterEach(async () => {
  for (const name of both) checkDelayMs[name] = 0;
  await apply();
});

describe('in-flight requests to an app on two nodes', () => {
  it('finish on a node that is removed from load balancing, while new requests go to the other node', async () => {
    await untilBothRespond();
    const slowResponders = await startRequestsOfEachKind();
    await apply({ n2: { out: 'leaving' } });
    // The delay is intended: after it, every HAProxy has checked the node, as in the `balance`
    // step.
    await pause(2_000);
    await apply({ n2: { out: 'gone' } });
    expect(await sampleResponders(4)).toEqual(onlyResponding('n1'));
    expect(await slowResponders()).toEqual(fromBoth);
    expect(await sampleResponders(4)).toEqual(onlyResponding('n1'));
  });

  it('finish if both nodes respond slowly to checks, and both nodes still receive new requests', async () => {
    await untilBothRespond();
    for (const name of both) checkDelayMs[name] = 1_500;
    const slowResponders = await startRequestsOfEachKind();
    const clients = startClients();
    await pause(4_000); // The delay is intended: it is longer than HAProxy needs to detect a lost node.
    const { failures } = await clients.stop();
    expect(failures.map(({ what }) => what)).toEqual([]);
    // Send these after the other clients have stopped. With other requests in between, round-robin
    // could send all of them to the same node.
    expect(await sampleResponders(6)).toEqual(bothResponding);
    expect(await slowResponders()).toEqual(fromBoth);
  });
});

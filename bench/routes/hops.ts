import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { viewOf } from '../../src/cluster/view.ts';
import { createApplier } from '../../src/proxy/applier.ts';
import type { Cleanup } from './cleanup.ts';
import { controlsOf, startNodeProxies } from './containers.ts';
import { type HttpRequest, httpGet, waitForResponse } from './http.ts';
import { hostOf, keyOf, makeApps, recordOf } from './records.ts';
import { type Stage, UPSTREAM } from './stage.ts';

/** The node to which the first node forwards requests. */
const SECOND = 'node4';

export const HOP_PATHS = ['container', 'one hop', 'two hops', 'two hops, HTTPS'] as const;
export type HopPath = (typeof HOP_PATHS)[number];

/**
 * Returns the latency of each request in milliseconds, by path and round. Requests are sequential
 * and use keep-alive connections. The paths lead directly to the app's container, through the app's
 * own node, and through another node.
 */
export async function measureHops(
  stage: Stage,
  { rounds, requests }: { rounds: number; requests: number },
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<Record<HopPath, number[][]>> {
  const second = await startNodeProxies(SECOND, stage.directory, cleanup);
  stage.addresses.nodes = { ...stage.addresses.nodes, [SECOND]: second.address };
  // The app's number is higher than all others, and is one whose site also has HTTPS.
  const app = { ...lastOf(10_000), master: SECOND };
  await configureSecondNode();
  await stage.write(app);

  const host = hostOf(app);
  const { address } = stage.proxies;
  const [upstream = '', port = ''] = stage.addresses.upstream.split(':');
  const agents = [
    new Agent({ keepAlive: true, maxSockets: 1 }),
    new TlsAgent({ keepAlive: true, maxSockets: 1 }),
  ];
  const [agent, tlsAgent] = agents;
  const targets: Record<HopPath, HttpRequest> = {
    container: { address: upstream, port: Number(port), host, agent },
    'one hop': { address: second.address, host, agent },
    'two hops': { address, host, agent },
    'two hops, HTTPS': { address, host, agent: tlsAgent, tls: true },
  };
  const latencies: Record<HopPath, number[][]> = {
    container: [],
    'one hop': [],
    'two hops': [],
    'two hops, HTTPS': [],
  };
  try {
    for (const path of HOP_PATHS) await waitForResponse(targets[path], UPSTREAM, { signal });
    for (let round = 0; round < rounds; round++) {
      const turn = round % HOP_PATHS.length;
      for (const path of [...HOP_PATHS.slice(turn), ...HOP_PATHS.slice(0, turn)])
        latencies[path].push(await timeRequests(targets[path], requests, signal));
    }
  } finally {
    for (const each of agents) each.destroy();
  }
  return latencies;

  async function configureSecondNode(): Promise<void> {
    const good = { caddy: new Map(), haproxy: new Map(), hosts: new Map() };
    const goodParts = { load: async () => good, save: async () => undefined };
    const applier = createApplier({ ...controlsOf(second), goodParts });
    const apps = [{ key: keyOf(app), value: recordOf(app, stage.addresses), modifyIndex: 1 }];
    const members = [{ name: SECOND, address: second.address }];
    const rejected = await applier.apply(viewOf({ apps, maintenance: [], members }), signal);
    if (rejected.length > 0) throw new Error(`${SECOND} refuses its app: ${JSON.stringify(rejected)}`);
  }
}

function lastOf(count: number) {
  const app = makeApps(count, [SECOND]).at(-2);
  if (!app) throw new Error('there is no app');
  return app;
}

async function timeRequests(target: HttpRequest, requests: number, signal: AbortSignal): Promise<number[]> {
  const latencies: number[] = [];
  for (let index = 0; index < requests; index++) {
    signal.throwIfAborted();
    const startedAt = performance.now();
    const { status, body } = await httpGet(target);
    latencies.push(performance.now() - startedAt);
    if (status !== 200 || body !== UPSTREAM) throw new Error(`${target.host} answers ${status} ${body}`);
  }
  return latencies;
}

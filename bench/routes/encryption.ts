import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { join } from 'node:path';
import { viewOf } from '../../src/cluster/view.ts';
import { createApplier } from '../../src/proxy/applier.ts';
import { requiredNodeTls } from '../../test/support/node-tls.ts';
import { markdown } from '../markdown.ts';
import { median } from '../statistics.ts';
import type { Cleanup } from './cleanup.ts';
import { controlsOf, type NodeProxies, startNodeProxies, startStubServer } from './containers.ts';
import { type HttpRequest, httpGet, waitForResponse } from './http.ts';
import { cpuOfContainer } from './process.ts';

const HOST = 'bench.test';
const BODY = 'behind-two-nodes';
const APP_PORT = 2200;
const PATHS = { HTTP: {}, HTTPS: { tls: true }, 'App port': { port: APP_PORT } };

/** A node that receives the requests, and the app's master. */
type Pair = readonly [entry: NodeProxies, master: NodeProxies];

/**
 * Compares requests through two nodes with and without TLS between them, and returns a table. The
 * requests are sequential and alternate between the two clusters, so both get the same noise.
 */
export async function measureEncryption(
  directory: string,
  requests: number,
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<string> {
  const upstream = await startStubServer(BODY, directory, cleanup);
  const pairs = [await startPair('plain'), await startPair('tls')];
  const rows: string[][] = [];
  for (const [path, options] of Object.entries(PATHS)) {
    for (const keepAlive of [true, false]) {
      const agent = new ('tls' in options ? TlsAgent : Agent)({ keepAlive });
      const results = await compare({ host: HOST, agent, ...options }).finally(() => agent.destroy());
      rows.push([`${path}, ${keepAlive ? 'keep-alive' : 'new connection'}`, ...results]);
    }
  }
  return markdown(['Request', 'Plain', 'TLS', 'Latency ratio', 'HAProxy CPU ratio'], rows);

  async function compare(request: Omit<HttpRequest, 'address'>): Promise<string[]> {
    const runs = pairs.map(([{ address }]) => ({ target: { ...request, address }, times: [] as number[] }));
    for (const { target } of runs) await waitForResponse(target, BODY, { signal });
    const [plainBefore = 0, tlsBefore = 0] = await Promise.all(pairs.map(haproxyCpu));
    for (let count = 0; count < requests; count++) {
      signal.throwIfAborted();
      for (const { target, times } of count % 2 ? runs : runs.toReversed()) {
        const startedAt = performance.now();
        const { status, body } = await httpGet(target);
        times.push(performance.now() - startedAt);
        if (body !== BODY) throw new Error(`${target.address} responded with ${status} ${body}`);
      }
    }
    const [plainAfter = 0, tlsAfter = 0] = await Promise.all(pairs.map(haproxyCpu));
    const [plain = 0, tls = 0] = runs.map(({ times }) => median(times));
    const cpuRatio = (tlsAfter - tlsBefore) / (plainAfter - plainBefore);
    return [`${plain.toFixed(2)} ms`, `${tls.toFixed(2)} ms`, (tls / plain).toFixed(2), cpuRatio.toFixed(1)];
  }

  async function startPair(kind: 'plain' | 'tls'): Promise<Pair> {
    const entry = await startNodeProxies(`${kind}1`, directory, cleanup);
    const master = await startNodeProxies(`${kind}2`, directory, cleanup);
    const backend = { name: 'port', ct: upstream.address, port: 8080, peer_port: APP_PORT };
    const record = {
      repo_url: 'https://git.example.com/bench',
      branch: 'master',
      master: master.node,
      ip: master.address,
      domains: [HOST],
      caddyfile: `http://${HOST}, https://${HOST} {\nreverse_proxy ${upstream.address}:8080\n}`,
      haproxy: { port: { frontend: { mode: 'tcp', bind: [`*:${APP_PORT}`] }, backends: [backend] } },
    };
    const view = viewOf({
      apps: [{ key: 'app/bench', value: JSON.stringify(record), modifyIndex: 1 }],
      maintenance: [],
      members: [entry, master].map(({ node, address }) => ({ name: node, address })),
    });
    for (const proxies of [entry, master]) {
      const good = { caddy: new Map(), haproxy: new Map(), hosts: new Map() };
      const applier = createApplier({
        ...controlsOf(proxies),
        goodParts: { load: async () => good, save: async () => undefined },
        ...(kind === 'tls' && {
          nodeTls: await requiredNodeTls(proxies.node, proxies.directory, join(directory, 'ca')),
        }),
      });
      const rejected = await applier.apply(view, signal);
      if (rejected.length > 0)
        throw new Error(`${proxies.node} rejected the app: ${JSON.stringify(rejected)}`);
    }
    return [entry, master];
  }
}

const haproxyCpu = async ([entry, master]: Pair): Promise<number> =>
  (await cpuOfContainer(entry.names.haproxy)) + (await cpuOfContainer(master.names.haproxy));

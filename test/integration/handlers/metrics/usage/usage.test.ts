import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { ClusterView } from '../../../../../src/cluster/view.ts';
import { guardClusterHandlers } from '../../../../../src/handlers/access/guard.ts';
import type { Core } from '../../../../../src/handlers/feature.ts';
import { usageKeyOf } from '../../../../../src/handlers/metrics/usage/app-keys.ts';
import { openUsageHistoryFile } from '../../../../../src/handlers/metrics/usage/history-file.ts';
import { createSeriesStore, totalOf } from '../../../../../src/handlers/metrics/usage/series-store.ts';
import { openUsageHistory } from '../../../../../src/handlers/metrics/usage/usage.ts';
import { MINUTE_MS } from '../../../../../src/lib/durations.ts';
import { createWatched } from '../../../../../src/lib/watched.ts';
import { createPeerChannels } from '../../../../../src/rpc/channels.ts';
import { connectToPeer } from '../../../../../src/rpc/connection.ts';
import type { Caller, RpcHandlers } from '../../../../../src/rpc/handler.ts';
import { createPeerClients } from '../../../../../src/rpc/peer-client.ts';
import { clusterMethods } from '../../../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../../../src/rpc/tls.ts';
import { ACCESS_RULES } from '../../../../support/access-rules.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { fakeMemory } from '../../../../support/memory.ts';
import { limits } from '../../../../support/tenants.ts';
import { createCertificates, createCleanup, logger, startServer } from '../../../peer/support.ts';

const NODES = ['n1', 'n2'];
const APPS = { shop: { owner: 'agency' }, bank: { owner: 'rival' } };
const VIEWER: Caller = { name: 'vera', role: 'viewer' };
const AGENCY: Caller = { name: 'agency', role: 'tenant', tenant: { name: 'agency', limits } };

let certificates: Awaited<ReturnType<typeof createCertificates>>;
const tls = new Map<string, TlsMaterial>();
const ports = new Map<string, number>();
const cleanup = createCleanup();

beforeAll(async () => {
  certificates = await createCertificates();
  for (const node of NODES) tls.set(node, await certificates.of(node));
});
afterAll(() => certificates.remove());
afterEach(() => cleanup.run());

const stateOf = (node: string) => certificates.dir(`${node} ${expect.getState().currentTestName}`);

/** Adds ten requests at each of these times to the node's history file. */
async function saveRequests(node: string, app: keyof typeof APPS, minutesAgo: number[]): Promise<void> {
  let now = Date.now();
  const sites = createSeriesStore(['requests', 'errors', 'slowMs'], 10, () => now);
  const file = await openUsageHistoryFile(join(stateOf(node), 'usage'), { sites }, logger);
  for (const minutes of minutesAgo) {
    now = Date.now() - minutes * MINUTE_MS;
    sites.update(usageKeyOf({ app, ...APPS[app] }, 'example.com'), (_, before) => Math.max(0, before) + 10);
  }
  await file.save();
}

function clusterWith(apps: Record<string, object>) {
  const texts = Object.entries(apps).map(
    ([name, fields]) =>
      [
        name,
        JSON.stringify({ repo_url: `https://h/${name}`, branch: 'main', master: 'n1', ...fields }),
      ] as const,
  );
  const kv = fakeKv();
  for (const [name, text] of texts) kv.write(`app/${name}`, text);
  const members = NODES.map((name) => ({
    name,
    address: '127.0.0.1',
    state: 'alive' as const,
    server: true,
  }));
  return { kv, memory: fakeMemory({ records: Object.fromEntries(texts), members }) };
}

async function createFeature(node: string, state: ReturnType<typeof clusterWith>) {
  const channels = createPeerChannels({ tls: tls.get(node) });
  cleanup.add(() => channels.close());
  const to: typeof channels.to = (target) => channels.to({ ...target, port: ports.get(target.name) ?? 0 });
  const peer = createPeerClients({
    channels: { ...channels, to },
    port: 0,
    address: async () => '127.0.0.1',
  });
  const view = createWatched<ClusterView | undefined>(undefined);
  view.set(state.memory.view());
  const core = {
    config: { state: stateOf(node) },
    docker: { containers: async () => [] },
    gossip: { states: () => new Map() },
    watched: { view, containers: createWatched([]) },
    cluster: fakeContext({ node, peer, ...state, timeouts: { observe: 20_000 } }),
  };
  const feature = await openUsageHistory(
    core as unknown as Core,
    { storage: { certificates: async () => [] } } as never,
    {
      usage: () =>
        new Map(Object.keys(APPS).map((app) => [app, { cpuPercent: 1, memoryBytes: 5, tasks: 1 }])),
      data: () => [],
    } as never,
  );
  cleanup.add(() => feature.close?.());
  return feature;
}

/** Serves the usage history over TLS, behind the access guard. Returns its calls, made as `caller`. */
async function startPeer(node: string, apps: Record<string, object> = APPS, caller = AGENCY) {
  const state = clusterWith(apps);
  const { handlers } = await createFeature(node, state);
  const guarded = guardClusterHandlers(handlers?.Cluster as RpcHandlers['Cluster'], {
    ...state,
    rules: ACCESS_RULES,
    methods: clusterMethods,
  });
  const server = await startServer(tls.get(node), {
    ...handlers,
    Cluster: {
      Usage: (request, { signal }) => guarded.Usage(request, { signal, caller }),
      Traffic: (request, { signal }) => guarded.Traffic(request, { signal, caller }),
    },
  });
  cleanup.add(() => server.stop(0));
  ports.set(node, server.port);
  const connection = connectToPeer({ host: '127.0.0.1', port: server.port }, { tls: tls.get(node) });
  cleanup.add(connection.close);
  const options = { signal: AbortSignal.timeout(30_000) };
  return {
    usage: () => connection.call(clusterMethods.Usage, {}, options),
    traffic: (request: object) => connection.call(clusterMethods.Traffic, request, options),
  };
}

test('Usage adds the requests of all nodes, and returns only their own apps to a tenant', async () => {
  await saveRequests('n1', 'shop', [5, 4]);
  await saveRequests('n2', 'shop', [3]);
  await saveRequests('n2', 'bank', [2_000, 1_400, 30]);
  const [tenant, viewer] = [await startPeer('n1'), await startPeer('n2', APPS, VIEWER)];
  const { apps } = await viewer.usage();
  expect(apps).toMatchObject([
    { app: 'bank', total: 20, intervalMs: 60 * MINUTE_MS, series: { length: 24, 0: 10, 23: 10 } },
    { app: 'shop', total: 30, intervalMs: 20_000, series: { 0: 10 } },
  ]);
  expect(await tenant.usage()).toMatchObject({
    apps: [{ app: 'shop', total: 30 }],
    resources: [{ app: 'shop', memoryBytes: 10, requests: 30 }],
  });
});

test('Usage reports a node that rejects the call, and returns the requests of the others', async () => {
  await saveRequests('n1', 'shop', [5]);
  const server = await startServer(tls.get('n2'), {});
  cleanup.add(() => server.stop(0));
  ports.set('n2', server.port);
  const { usage } = await startPeer('n1', APPS, VIEWER);
  expect(await usage()).toMatchObject({ apps: [{ total: 10 }], problems: [expect.stringMatching(/^n2: /)] });
});

test.each([
  ['', 0, 144, 20],
  ['hour', 20_000, 180, 10],
  ['week', 3_600_000, 168, 30],
])(
  'Traffic joins the saved history of a moved app in the range "%s"',
  async (range, intervalMs, length, total) => {
    await saveRequests('n2', 'shop', [9_000, 300]);
    await saveRequests('n1', 'shop', [5]);
    await startPeer('n2');
    const reply = await (await startPeer('n1')).traffic({ app: 'shop', range });
    expect(reply).toMatchObject({ intervalMs, sites: [{ requests: { length } }], problems: [] });
    expect(totalOf(reply.sites[0]?.requests ?? [])).toBe(total);
  },
);

test('a tenant who reuses a name gets none of its history, even from a node with outdated records', async () => {
  for (const node of NODES) await saveRequests(node, 'bank', [5]);
  await startPeer('n2');
  const { usage, traffic } = await startPeer('n1', { bank: { owner: 'agency' } });
  expect((await usage()).apps).toEqual([]);
  expect(await traffic({ app: 'bank', owner: 'rival' })).toMatchObject({ sites: [], problems: [] });
});

test('after a restart, a renamed app has its history and a recreated one has none', async () => {
  for (const app of ['shop', 'bank'] as const) await saveRequests('n1', app, [5]);
  const store = { owner: 'agency', former_names: [{ name: 'shop', until: Date.now() }] };
  await startPeer('n1', { store });
  await cleanup.run();
  await startPeer('n2');
  const { usage } = await startPeer('n1', { ...APPS, store }, VIEWER);
  expect((await usage()).apps).toMatchObject([{ app: 'store', total: 10 }]);
});

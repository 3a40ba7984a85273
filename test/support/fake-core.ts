import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Registry } from 'prom-client';
import { createLiveSettings } from '../../src/config/live-settings.ts';
import type { AssembledPeer } from '../../src/handlers/feature.ts';
import { sleep } from '../../src/lib/sleep.ts';
import { createWatched } from '../../src/lib/watched.ts';
import type { PeerCore } from '../../src/peer/core.ts';
import { loadConfig } from './config.ts';
import { fakeContext } from './context.ts';
import { fakeKv } from './fake-kv.ts';
import { fakeMemory } from './memory.ts';

/**
 * Returns a core from which the real features can be created. Its state, its volume store and the
 * driver's socket are in `directory`. Consul has no keys, and Docker and the proxies are absent.
 */
export function fakeCore(directory: string): PeerCore {
  mkdirSync(join(directory, 'snapshots'));
  const defaults = loadConfig({ env: { COVEY_NODE: 'n1' }, readFile: () => undefined });
  const config = {
    ...defaults,
    state: directory,
    run: directory,
    deploy: directory,
    caddyStorage: directory,
    driver: { ...defaults.driver, pluginDir: directory },
  };
  const closing = new AbortController();
  const kv = {
    ...fakeKv(),
    async *watch(_prefix: string, signal: AbortSignal) {
      yield { index: 1, entries: [] };
      await sleep(3_600_000, signal);
    },
  };
  const context = fakeContext({ node: 'n1', kv, memory: fakeMemory({}), deployRoot: directory });
  const watched = ['view', 'routes', 'containers', 'apps', 'volumes', 'clock', 'memory'];
  let assembled: AssembledPeer | undefined;
  const core: { [Name in keyof PeerCore]?: unknown } = {
    config,
    settings: createLiveSettings(config),
    nodeSettings: {},
    metrics: new Registry(),
    signal: closing.signal,
    consul: { client: { raw: {} }, kv, locks: {}, members: {}, registration: {}, checkProofKey: () => 'key' },
    docker: {},
    store: { root: directory, snapshots: async () => [] },
    // Any TLS material enables the jobs that copy certificates.
    peers: { port: 7700, tls: { ca: '', cert: '', key: '' } },
    gossip: {},
    proxies: { orders: {} },
    watched: Object.fromEntries(watched.map((name) => [name, createWatched(undefined)])),
    guards: { lease: { keeper: {} } },
    uncommitted: {},
    recovery: {},
    cluster: context,
    engine: context,
    assembled: () => assembled,
    setAssembled: (peer: AssembledPeer) => {
      assembled = peer;
    },
    abort: () => closing.abort(),
  };
  return core as PeerCore;
}

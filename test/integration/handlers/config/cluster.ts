import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest';
import { loadNodeConfig } from '../../../../src/config/load.ts';
import { createKv, type Kv } from '../../../../src/consul/kv.ts';
import { accessFeature } from '../../../../src/handlers/access/feature.ts';
import { configFeature } from '../../../../src/handlers/config/feature.ts';
import { openNodeSettings } from '../../../../src/handlers/config/node/apply.ts';
import { eventsFeature } from '../../../../src/handlers/events/feature.ts';
import type { Core } from '../../../../src/handlers/feature.ts';
import { secretsFeature } from '../../../../src/handlers/secrets/feature.ts';
import type { StatusFeature } from '../../../../src/handlers/status/feature.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import { createPeerClients } from '../../../../src/rpc/peer-client.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { startConsul, type TestConsul } from '../../../support/consul.ts';
import { freePort } from '../../../support/free-port.ts';
import { mutableMemory } from '../../../support/mutable-memory.ts';
import { createSharedGossip } from '../../../support/shared-gossip.ts';
import { createCertificates, createCleanup, startServer } from '../../peer/support.ts';

export const { signal } = new AbortController();
export const cleanup = createCleanup();
export const LOGIN = {
  'login.issuer': 'https://id.test',
  'login.client': 'covey',
  'login.sites': 'https://covey.test',
};
export const PASSWORD = 'correct-horse-battery';

let consul: TestConsul;
export let kv: Kv;
export let certificates: Awaited<ReturnType<typeof createCertificates>>;
/** An in-memory directory with a subdirectory for each node. */
export let root: string;
export let port: number;
/** The log lines of all nodes, without redaction. */
export let log: string[];
let members: Map<string, { name: string; address: string; state: string }>;
const tlsByNode = new Map<string, TlsMaterial>();

/** Provides a real Consul for a file, and an empty cluster for each test. */
export function useSettingsCluster(): void {
  beforeAll(async () => {
    [consul, certificates] = await Promise.all([startConsul(), createCertificates()]);
    kv = createKv(consul.client);
  });
  afterAll(() => Promise.all([consul.stop(), certificates.remove()]));
  beforeEach(async () => {
    [root, port, log, members] = [await mkdtemp('/dev/shm/covey-config-'), await freePort(), [], new Map()];
    cleanup.add(() => rm(root, { recursive: true }));
    await eraseConsul();
  });
  afterEach(() => cleanup.run());
}

export async function eraseConsul(): Promise<void> {
  for (const { key } of await kv.list('covey/')) await kv.remove(key);
}

/** Adds a member without starting its peer. */
export async function addMember(number: number) {
  const [name, address] = [`node${number}`, `127.0.0.${number}`];
  const tls = tlsByNode.get(name) ?? (await certificates.of(name, 'peer', [address]));
  tlsByNode.set(name, tls);
  members.set(name, { name, address, state: 'alive' });
  return { name, address, tls };
}

/** Starts the features that use cluster settings, behind a gRPC server with mutual TLS. */
export async function startPeer(
  number: number,
  own: { yaml?: string; env?: Record<string, string>; kv?: Kv } = {},
) {
  const { name: node, address, tls } = await addMember(number);
  const paths: Record<string, string> = {};
  for (const name of ['STATE', 'RUN', 'DEPLOY', 'GIT_SSH', 'DOCKER_CONFIG', 'CADDY_STORAGE']) {
    paths[`COVEY_${name}`] = join(root, node, name.toLowerCase());
    await mkdir(join(root, node, name.toLowerCase()), { recursive: true });
  }
  const env = { ...paths, COVEY_LISTEN_HOST: address, COVEY_LISTEN_PORT: `${port}`, ...own.env };
  const nodeConfig = loadNodeConfig({ env, readFile: () => own.yaml, hostname: node });
  const { config } = nodeConfig;
  const logger = pino({ level: 'trace' }, { write: (line) => void log.push(line) });
  const settings = await openNodeSettings(nodeConfig, logger);
  const stopping = new AbortController();
  const channels = createPeerChannels({ tls });
  const peers = { tls, port, channels, address: async (name: string) => members.get(name)?.address };
  const list = async () => [...members.values()];
  const memory = mutableMemory({ nodes: [{ name: node, reachable: true }] });
  const core = {
    config,
    settings: settings.live,
    signal: stopping.signal,
    peers,
    consul: { kv: own.kv ?? kv, members: { list } },
    docker: { containers: async () => [] },
    gossip: createSharedGossip()(node),
    proxies: { progress: () => ({}) },
    watched: {
      view: createWatched({ apps: [] }),
      apps: createWatched(undefined),
      routes: createWatched(undefined),
    },
    cluster: {
      node,
      logger,
      kv: own.kv ?? kv,
      members: list,
      memory,
      peer: createPeerClients(peers),
      insecure: false,
    },
  } as unknown as Core;
  const secrets = secretsFeature(core);
  const feature = configFeature(core, secrets, settings);
  const access = await accessFeature(core);
  const events = await eventsFeature(core, {} as StatusFeature, access);
  const all = [secrets, feature, access, events];
  const handlersOf = (service: 'Cluster' | 'Peer') =>
    Object.assign({}, ...all.map(({ handlers }) => handlers?.[service]));
  const server = await startServer(
    tls,
    { Cluster: handlersOf('Cluster'), Peer: handlersOf('Peer') },
    { config, logger },
  );
  const running = Promise.allSettled(
    all.flatMap(({ tasks = {} }) => Object.values(tasks).map((run) => run(stopping.signal))),
  );
  /** Stops the peer, and removes the files that a reboot loses. */
  async function powerOff(): Promise<void> {
    if (stopping.signal.aborted) return;
    stopping.abort();
    channels.close();
    await Promise.all([server.stop(0), running]);
    await rm(`${config.run}-secrets`, { recursive: true, force: true });
  }
  cleanup.add(powerOff);
  const connection = channels.to({ name: node, address, port });
  const options = { signal, deadline: 40_000 };
  return {
    core,
    config,
    live: settings.live,
    secrets,
    feature,
    access,
    events,
    memory,
    connection,
    powerOff,
    set: (set: Record<string, string>) => connection.call(clusterMethods.SetConfig, { set }, options),
    unset: (...unset: string[]) => connection.call(clusterMethods.SetConfig, { unset }, options),
    list: () => connection.call(clusterMethods.Config, {}, options),
  };
}

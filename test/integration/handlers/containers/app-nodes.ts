import { randomBytes } from 'node:crypto';
import { afterAll, afterEach, beforeAll, beforeEach, vi } from 'vitest';
import { projectOf } from '../../../../src/app/identity.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import { createDockerEngine, type Engine } from '../../../../src/docker/engine.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import { connectToPeer, type PeerConnection } from '../../../../src/rpc/connection.ts';
import { createPeerClients, type PeerClients } from '../../../../src/rpc/peer-client.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import type { TestContext } from '../../../support/context.ts';
import { dockerTools, TINY_IMAGE } from '../../../support/docker-tools.ts';
import {
  createCertificates,
  createCleanup,
  createStallingProxy,
  type handlersWith,
  startServer,
} from '../../peer/support.ts';

/**
 * A cluster of two nodes. Each has a real peer server and sees its own share of the containers in
 * this machine's Docker.
 */
const NODES = ['node1', 'node2'] as const;
export type NodeName = (typeof NODES)[number];

let certificates: Awaited<ReturnType<typeof createCertificates>>;
const tls = new Map<string, TlsMaterial>();
export const cleanup = createCleanup();
/** The app's name, which is different for each test. */
export let app: string;

/** Sets up Docker and certificates for a test file, and cleans up after each test. */
export function useNodes(): void {
  // Starting and stopping a container takes seconds on a busy two-core machine.
  vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });
  beforeAll(async () => {
    await dockerTools();
    certificates = await createCertificates();
    for (const name of NODES) tls.set(name, await certificates.of(name));
    tls.set('alice', await certificates.of('alice', 'operator'));
  }, 300_000);
  afterAll(() => certificates.remove());
  beforeEach(() => {
    app = `coveytest${randomBytes(3).toString('hex')}_master.12345`;
  });
  afterEach(async () => {
    await cleanup.run();
    const engine = createDockerEngine();
    for (const { id } of await engine.containers({ project: projectOf(app) }))
      await engine.removeContainer(id, { force: true });
  });
}

/**
 * Starts a container of the app on a node, with the labels that compose would set. Returns its
 * name.
 */
export async function startContainer(
  node: NodeName,
  service: string,
  script: string,
  flags: string[] = [],
): Promise<string> {
  const project = projectOf(app);
  const name = `${project}-${service}-${node}-${randomBytes(2).toString('hex')}`;
  const labels = {
    'com.docker.compose.project': project,
    'com.docker.compose.service': service,
    'com.docker.compose.oneoff': 'False',
  };
  const options = Object.entries(labels).flatMap(([key, value]) => ['--label', `${key}=${value}`]);
  const command = [TINY_IMAGE, '/bin/sh', '-c', script];
  await runCommand('docker', ['run', '--detach', '--name', name, ...options, ...flags, ...command]);
  return name;
}

/** Returns a view of this machine's Docker that lists only the containers of one node. */
export function engineOf(node: NodeName, engine = createDockerEngine()): Engine {
  const ownContainers = (all: Container[]) => all.filter(({ name }) => name.includes(`-${node}-`));
  return {
    ...engine,
    containers: async (options) => ownContainers(await engine.containers(options)),
    watchContainers: async function* (options) {
      for await (const all of engine.watchContainers(options)) yield ownContainers(all);
    },
  };
}

/** Returns an in-memory fake of Consul that stores the app's record. */
export function createRecords(): {
  /**
   * Writes the record, or deletes it if `master` is undefined.
   * @param webNodes the nodes that run the service "web"
   */
  set(master: NodeName | undefined, webNodes?: NodeName[]): void;
  kv: Kv;
} {
  const records = new Map<string, string>();
  let index = 1;
  let changed = Promise.withResolvers<void>();
  const entries = () =>
    [...records].map(([key, value]) => ({ key, value, modifyIndex: index, createIndex: 1 }));
  return {
    set: (master, webNodes) => {
      index++;
      const balanced = webNodes && { nodes: webNodes, services: ['web'], hosts: [] };
      const record = { repo_url: 'https://git.example.com/shop', branch: 'master', master, balanced };
      if (master === undefined) records.clear();
      else records.set(`app/${app}`, JSON.stringify(record));
      changed.resolve();
      changed = Promise.withResolvers();
    },
    kv: {
      list: async () => entries(),
      watch: async function* (_prefix: string, signal: AbortSignal) {
        const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
        while (!signal.aborted) {
          const next = changed.promise;
          yield { index, entries: entries() };
          await Promise.race([next, aborted]);
        }
      },
    } as unknown as Kv,
  };
}

type PartialHandlers = Parameters<typeof handlersWith>[0];

/**
 * Starts both nodes over TLS with the handlers that `createHandlers` returns. Returns an operator's
 * connection to each node.
 * @param options.port returns the port through which other nodes reach a node, instead of its own
 */
export async function startNodes(
  createHandlers: (node: NodeName, peer: PeerClients) => PartialHandlers,
  options: {
    port?: (node: NodeName, serverPort: number) => Promise<number>;
    times?: Parameters<typeof createPeerChannels>[0]['times'];
  } = {},
): Promise<Record<NodeName, PeerConnection>> {
  const ports = new Map<string, number>();
  const connections: Partial<Record<NodeName, PeerConnection>> = {};
  for (const name of NODES) {
    const channels = createPeerChannels({
      tls: tls.get(name),
      ...(options.times && { times: options.times }),
    });
    cleanup.add(() => channels.close());
    const routedChannels = {
      ...channels,
      to: (node: { name: string; address: string }) =>
        channels.to({ ...node, port: ports.get(node.name) ?? 0 }),
    };
    const peer = createPeerClients({ channels: routedChannels, port: 0, address: async () => '127.0.0.1' });
    const server = await startServer(tls.get(name), createHandlers(name, peer));
    cleanup.add(() => server.stop(0));
    ports.set(name, (await options.port?.(name, server.port)) ?? server.port);
    connections[name] = connectToPeer({ host: '127.0.0.1', port: server.port }, { tls: tls.get('alice') });
    cleanup.add(() => connections[name]?.close());
  }
  return connections as Record<NodeName, PeerConnection>;
}

/**
 * Returns options for `startNodes` that put a proxy in front of each node, and `stall`, which makes
 * the proxies drop all traffic. The peers detect that within a second.
 */
export function createStallableNetwork() {
  const proxies: Awaited<ReturnType<typeof createStallingProxy>>[] = [];
  return {
    options: {
      times: { connect: 1_000, keepalive: 300, keepaliveTimeout: 300 },
      port: async (_: NodeName, serverPort: number) => {
        const proxy = await createStallingProxy(serverPort);
        cleanup.add(() => proxy.close());
        proxies.push(proxy);
        return proxy.port;
      },
    },
    stall: () => {
      for (const proxy of proxies) proxy.stall();
    },
  };
}

/**
 * Returns a function that lists the nodes as Consul members. The nodes in `failed` are reported as
 * failed.
 */
export const fakeMembers =
  (failed: readonly string[] = []): TestContext['members'] =>
  async () =>
    NODES.map((name) => ({
      name,
      address: '127.0.0.1',
      server: true,
      state: failed.includes(name) ? ('failed' as const) : ('alive' as const),
    }));

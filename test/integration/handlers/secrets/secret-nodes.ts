import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import type { Member } from '../../../../src/consul/members.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import { secretKeyHandler } from '../../../../src/handlers/secrets/key-handler.ts';
import { createNodeSecrets, type NodeSecrets } from '../../../../src/handlers/secrets/node-secrets.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { kv, useConsul } from '../../../support/consul-fixture.ts';
import { createCertificates, createCleanup, startServer } from '../../peer/support.ts';

export let certificates: Awaited<ReturnType<typeof createCertificates>>;
export const cleanup = createCleanup();
/** The log lines of all nodes. */
export const logLines: string[] = [];

const members: Member[] = [];
const ports = new Map<string, number>();
/** The directory for the nodes' state. `memory` is on a tmpfs, like `/run`. */
let disk: string;
let memory: string;

/** Sets up Consul, certificates and the nodes' directories for a test file. */
export function useNodes(): void {
  useConsul();
  beforeAll(async () => {
    certificates = await createCertificates();
    disk = await mkdtemp(join(tmpdir(), 'covey-secrets-'));
    memory = await mkdtemp('/dev/shm/covey-secrets-');
  });
  afterAll(async () => {
    await cleanup.run();
    await certificates?.remove();
    for (const directory of [disk, memory]) if (directory) await rm(directory, { recursive: true });
  });
}

export interface SecretNode extends NodeSecrets {
  tls: TlsMaterial;
  port: number;
  state: string;
  run: (signal: AbortSignal) => Promise<void>;
  /** The compose projects that have containers on this node. */
  running: Set<string>;
  view: { now: ClusterView | undefined };
  changed: () => void;
  leave: () => Promise<void>;
}

/** Starts a node's real secrets service, which the other nodes reach over TLS. */
export async function startNode(name: string, overrides: { kv?: typeof kv } = {}): Promise<SecretNode> {
  const tls = await certificates.of(name);
  const channels = createPeerChannels({ tls });
  cleanup.add(() => channels.close());
  const state = join(disk, name);
  const run = join(memory, name);
  await mkdir(state, { recursive: true });
  const running = new Set<string>();
  const changes = createWatched<void>(undefined);
  const view: SecretNode['view'] = { now: undefined };
  const logger = createLogger({ level: 'trace' }, { write: (line: string) => void logLines.push(line) });
  const secrets = createNodeSecrets({
    config: { node: name, run, state },
    encrypted: true,
    kv: overrides.kv ?? kv,
    members: { list: async () => members },
    channels: { ...channels, to: (node) => channels.to({ ...node, port: ports.get(node.name) ?? 0 }) },
    port: 0,
    address: async (node) => members.find((each) => each.name === node)?.address,
    view: () => view.now,
    engine: {
      containers: async ({ project = '' } = {}) => (running.has(project) ? [{ project } as Container] : []),
    },
    changes,
    logger,
  });
  const server = await startServer(tls, { Peer: { SecretKey: secretKeyHandler(secrets.here) } }, { logger });
  const member = { name, address: '127.0.0.1', state: 'alive' } as Member;
  members.push(member);
  ports.set(name, server.port);
  const leave = async () => {
    if (members.includes(member)) members.splice(members.indexOf(member), 1);
    await server.stop(0);
  };
  cleanup.add(leave);
  const { port } = server;
  return { ...secrets, tls, port, state, running, view, changed: changes.set, leave };
}

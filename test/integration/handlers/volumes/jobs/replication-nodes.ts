import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, vi } from 'vitest';
import { type AppRecord, formatRecord, parseRecord } from '../../../../../src/app/record.ts';
import { type ClusterView, viewOf } from '../../../../../src/cluster/view.ts';
import { createKv, type Kv } from '../../../../../src/consul/kv.ts';
import { createLocks, type Locks } from '../../../../../src/consul/lock.ts';
import { openFences } from '../../../../../src/engine/guards/fences.ts';
import { replicationJobs } from '../../../../../src/handlers/volumes/jobs/replication-jobs.ts';
import { createSnapshotChooser } from '../../../../../src/handlers/volumes/jobs/snapshots-to-send.ts';
import type { ReplicationGate } from '../../../../../src/handlers/volumes/sets/replication-gate.ts';
import { createSnapshotAdmission } from '../../../../../src/handlers/volumes/transfers/admission.ts';
import {
  startVolumeTransfers,
  type VolumeTransfers,
} from '../../../../../src/handlers/volumes/transfers/volume-transfers.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { createWatched } from '../../../../../src/lib/watched.ts';
import { runScheduler } from '../../../../../src/peer/scheduler.ts';
import type { TlsMaterial } from '../../../../../src/rpc/tls.ts';
import { openReplicationStates, type ReplicationStates } from '../../../../../src/volumes/replicas.ts';
import { openVolumeStore, type VolumeStore } from '../../../../../src/volumes/store.ts';
import { type BtrfsMount, makeBtrfs } from '../../../../support/btrfs.ts';
import { loadConfig } from '../../../../support/config.ts';
import { startConsul, type TestConsul } from '../../../../support/consul.ts';
import { WITHOUT_SETS } from '../../../../support/replication.ts';
import { createCertificates, createCleanup, logger, startServer } from '../../../peer/support.ts';

export const MB = 1024 * 1024;
export const POLL_OPTIONS = { timeout: 20_000 };
let disks: BtrfsMount[];
let consul: TestConsul;
let kv: Kv;
export let locks: Locks;
let certificates: Awaited<ReturnType<typeof createCertificates>>;
let tls: Record<'node1' | 'node2', TlsMaterial>;
let count = 0;
export const cleanup = createCleanup();

interface Slave {
  store: VolumeStore;
  state: string;
  transfers: VolumeTransfers;
  port: number;
  stop(): Promise<void>;
}

/**
 * Starts a node that only receives replicas. It listens on a free port, or on the port of a slave
 * that has stopped.
 * @param served limits the protocols to those of an older version
 */
export async function startSlave(
  root: string,
  port = 0,
  node: 'node1' | 'node2' = 'node2',
  served?: readonly string[],
): Promise<Slave> {
  const { store, state, transfers } = await openVolumes(node, root, 1);
  const server = await startServer(
    tls[node],
    {},
    {
      config: { listen: { host: '127.0.0.1', port }, insecure: false },
      protocols: Object.fromEntries(
        Object.entries(transfers.protocols).filter(([name]) => served?.includes(name) ?? true),
      ),
    },
  );
  const stop = async () => {
    await transfers.close();
    await server.stop(0);
  };
  cleanup.add(stop);
  return { store, state, transfers, port: server.port, stop };
}

/**
 * Opens a node's volume store and starts its transfers, as the peer does. `port` is the other
 * node's port.
 */
export async function openVolumes(node: 'node1' | 'node2', root: string, port: number) {
  await mkdir(root, { recursive: true });
  const state = await mkdtemp(path.join(tmpdir(), 'covey-state-'));
  cleanup.add(() => rm(state, { recursive: true, force: true }));
  const store = await openVolumeStore(root);
  const transfers = await startVolumeTransfers({
    config: loadConfig({
      env: { COVEY_NODE: node, COVEY_STATE: state, COVEY_LISTEN_PORT: String(port) },
      readFile: () => undefined,
    }),
    store,
    admit: createSnapshotAdmission({ node, kv, fences: await openFences(state) }),
    address: async () => '127.0.0.1',
    tls: tls[node],
    logger,
  });
  return { store, transfers, state };
}

/** Sets up a master with the volume `db`, its slave, and the app's record in Consul. */
export async function setUpReplication(masterDisk?: BtrfsMount) {
  const name = `shop${++count}`;
  const [masterRoot = '', slaveRoot = ''] = disks.map((disk, index) =>
    path.join(((index === 0 && masterDisk) || disk).path, name),
  );
  const slave = await startSlave(slaveRoot);
  const { store, transfers, state } = await openVolumes('node1', masterRoot, slave.port);
  await store.create('db');
  await runCommand('dd', ['if=/dev/urandom', `of=${store.volumePath('db')}/big`, 'bs=1M', 'count=8']);

  const base = { repo_url: 'r', branch: 'b', master: 'node1', slave: 'node2', volumes: ['db'] };
  const schedules = [{ volume: 'db', replicate: '1s' }];
  const record = parseRecord(name, JSON.stringify({ ...base, schedules }));
  const put = (overrides: Partial<AppRecord> = {}) =>
    kv.put(`app/${name}`, formatRecord({ ...record, ...overrides }));
  await put();
  /** The master's view, which does not follow later changes in Consul. */
  const view: ClusterView = viewOf({
    apps: [{ key: `app/${name}`, value: formatRecord(record), modifyIndex: 1 }],
    maintenance: [],
    members: [],
  });

  const bytes: number[] = [];
  async function start(
    gate: ReplicationGate = WITHOUT_SETS.gate,
  ): Promise<{ replicas: ReplicationStates; stop: () => Promise<void> }> {
    const replicas = await openReplicationStates(state, logger);
    const controller = new AbortController();
    const kind = replicationJobs(
      {
        ...WITHOUT_SETS,
        node: 'node1',
        gate,
        replicas,
        choose: createSnapshotChooser({
          ...WITHOUT_SETS,
          gate,
          store,
          pins: transfers.pins,
          replicas,
          logger,
        }),
        handOff: async (volume, to, options) => {
          const sent = await transfers.handOff(volume, to, options);
          bytes.push(sent.bytes);
          return sent;
        },
        logger,
      },
      'frequent',
    );
    const running = runScheduler(
      {
        kinds: [kind],
        view: createWatched<ClusterView | undefined>(view),
        volumes: createWatched<void>(undefined),
        kv,
        logger,
      },
      controller.signal,
    );
    const stop = async () => {
      controller.abort();
      await running;
    };
    cleanup.add(stop);
    return { replicas, stop };
  }
  const write = (text: string) => writeFile(path.join(store.volumePath('db'), 'row'), text);
  const snapshots = async (nodeStore: VolumeStore) =>
    (await nodeStore.snapshots('db')).map(({ name: snapshot }) => snapshot);
  const row = async (nodeStore: VolumeStore) => {
    const newest = await nodeStore.newest('db');
    return (
      newest &&
      (await runCommand('cat', [`${nodeStore.snapshotPath(newest.name)}/row`], { accept: [0, 1] })).stdout
    );
  };
  return {
    name,
    store,
    state,
    kv,
    transfers,
    slave,
    second: slaveRoot,
    put,
    start,
    bytes,
    write,
    snapshots,
    row,
  };
}

/** Sets up disks, Consul and certificates for a test file, and cleans up after each test. */
export function useNodes(): void {
  vi.setConfig({ testTimeout: 60_000, hookTimeout: 120_000 });
  beforeAll(async () => {
    consul = await startConsul();
    kv = createKv(consul.client);
    locks = createLocks(consul.client);
    disks = [await makeBtrfs(), await makeBtrfs()];
    certificates = await createCertificates();
    tls = { node1: await certificates.of('node1'), node2: await certificates.of('node2') };
  });
  afterEach(() => cleanup.run());
  afterAll(async () => {
    for (const disk of disks) await disk.dispose();
    await certificates.remove();
    await consul.stop();
  });
}

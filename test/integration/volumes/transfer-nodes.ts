import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Duplex } from 'node:stream';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { acceptStreams, openPeerStream, volumeProtocol } from '../../../src/rpc/streams.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { openVolumeStore, type VolumeStore } from '../../../src/volumes/store.ts';
import { createVolumeGuard } from '../../../src/volumes/transfer/guard.ts';
import { handOff } from '../../../src/volumes/transfer/handoff.ts';
import type { ParentFallback } from '../../../src/volumes/transfer/parent-fallback.ts';
import { openSnapshotPins, type SnapshotPins } from '../../../src/volumes/transfer/pins.ts';
import type { TransferProgress } from '../../../src/volumes/transfer/progress.ts';
import type { RateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';
import { openVolumeReceiver } from '../../../src/volumes/transfer/receive.ts';
import { type BtrfsMount, makeBtrfs, tamperWith } from '../../support/btrfs.ts';
import { createCertificates, createCleanup, logger, startServer } from '../peer/support.ts';

export const MB = 1024 * 1024;
export const times = { idle: 1_500, linger: 1_000 };
export let disks: BtrfsMount[];
let certificates: Awaited<ReturnType<typeof createCertificates>>;
export let tls: Record<'node1' | 'node2' | 'operator', TlsMaterial>;
export let count = 0;
export const cleanup = createCleanup();

/** The parts of a node that transfers need: its store, its pins and its port. */
export interface Node {
  name: string;
  store: VolumeStore;
  pins: SnapshotPins;
  port: number;
  /** The node rejects lower fencing numbers. */
  fence: number;
  /** How often the node has checked whether a transfer is allowed. */
  admissionChecks: number;
  stop(): Promise<void>;
}

export async function startNode(name: 'node1' | 'node2', root: string, timeouts = times): Promise<Node> {
  await mkdir(root, { recursive: true });
  const state = await mkdtemp(path.join(tmpdir(), 'covey-state-'));
  const store = await openVolumeStore(root);
  const pins = await openSnapshotPins(state, logger);
  const node: Node = { name, store, pins, port: 0, fence: 0, admissionChecks: 0, stop: async () => {} };
  const acceptor = acceptStreams({
    name: volumeProtocol,
    logger,
    handle: await openVolumeReceiver({
      store,
      pins,
      guard: createVolumeGuard(),
      times: timeouts,
      log: logger,
      admit: async ({ fence }) => {
        node.admissionChecks += 1;
        if ((fence ?? 0) < node.fence) throw new CoveyError('refused', 'Another operation has begun');
      },
    }),
  });
  const server = await startServer(tls[name], {}, { protocols: { [volumeProtocol]: acceptor.protocol } });
  node.port = server.port;
  node.stop = () => acceptor.close();
  cleanup.add(async () => {
    await acceptor.close();
    await server.stop(0);
    await rm(state, { recursive: true });
  });
  return node;
}

/** Starts two nodes with empty stores on the two disks. */
export async function startPair(): Promise<{ one: Node; two: Node }> {
  const directory = `test${++count}`;
  const [first = '', second = ''] = disks.map((disk) => path.join(disk.path, directory));
  return { one: await startNode('node1', first), two: await startNode('node2', second) };
}

interface HandOverOptions {
  port?: number;
  as?: TlsMaterial;
  signal?: AbortSignal;
  snapshot?: string;
  passing?: boolean;
  background?: boolean;
  fence?: number;
  pace?: RateLimiter;
  times?: typeof times;
  /** Set this low, so that a few MB are split into parts like a large initial copy. */
  leastPart?: number;
  log?: { warn(fields: object, message: string): void };
  onProgress?: (progress: TransferProgress) => void;
  open?: () => Promise<Duplex>;
  fallback?: ParentFallback;
  onFallback?: (message: string) => void;
  isUrgent?: boolean;
}

export function handOver(
  from: Node,
  to: Node,
  { port = to.port, as, fence = 7, ...overrides }: HandOverOptions = {},
) {
  const own = as ?? tls[from.name as 'node1' | 'node2'];
  return handOff({
    store: from.store,
    pins: from.pins,
    volume: 'db',
    to: to.name,
    app: 'shop',
    fence,
    operation: 'op-1',
    times,
    log: logger,
    open: (name, signal) =>
      openPeerStream({ host: '127.0.0.1', port, name }, { tls: own, protocol: volumeProtocol, signal }),
    ...overrides,
  });
}

/** Writes an incompressible file into the volume `db`. */
export async function writeRandomFile(node: Node, name: string, bytes: number): Promise<void> {
  await runCommand('dd', [
    'if=/dev/urandom',
    `of=${path.join(node.store.volumePath('db'), name)}`,
    'bs=1M',
    `count=${bytes / MB}`,
  ]);
}

/** Removes a file from a replica without a trace, as a faulty `btrfs receive` would have. */
export async function loseFile(node: Node, snapshot: string, file: string): Promise<void> {
  const replica = node.store.snapshotPath(snapshot);
  await tamperWith(replica, () => rm(path.join(replica, file)));
}

/** Renames a file in the volume `db`. An increment then fails if the receiver's parent has lost that file. */
export const renameFile = ({ store }: Node, file: string) =>
  rename(path.join(store.volumePath('db'), file), path.join(store.volumePath('db'), `${file}.1`));

export const digest = async (directory: string) =>
  (await runCommand('sh', ['-c', 'cd "$0" && find . -type f | sort | xargs -r sha256sum', directory])).stdout;

/**
 * Returns the names of a node's snapshots, and checks that their directory contains nothing else.
 */
export async function snapshotNames(node: Node): Promise<string[]> {
  const listed = (await node.store.snapshots()).map(({ name }) => name);
  // The receiver removes its staging directory after it has confirmed the transfer.
  await expect
    .poll(async () => (await readdir(path.join(node.store.root, 'snapshots'))).sort(), { timeout: 10_000 })
    .toEqual([...listed].sort());
  return listed;
}

/**
 * Starts a TCP proxy that reports the bytes sent to the server, and can cut all its connections.
 */
export async function startProxy(
  target: number,
  onBytes: (total: number, cut: () => void) => void,
): Promise<number> {
  const sockets = new Set<Socket>();
  let total = 0;
  const cut = () => {
    for (const socket of sockets) socket.destroy();
  };
  const server = createServer((client) => {
    const upstream = connect(target, '127.0.0.1');
    for (const [socket, other] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      sockets.add(socket);
      socket.on('error', () => other.destroy()).once('close', () => other.destroy());
    }
    client.on('data', (bytes) => {
      if (!upstream.write(bytes)) client.pause();
      total += bytes.length;
      onBytes(total, cut);
    });
    upstream.on('drain', () => client.resume());
    upstream.on('data', (bytes) => client.write(bytes));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanup.add(() => {
    server.close();
    cut();
  });
  return (server.address() as AddressInfo).port;
}

/**
 * Creates the disks and certificates for a test file, and stops each test's nodes after the test.
 * The first disk has two copies of its metadata, and the second has one.
 */
export function useStores(): void {
  beforeAll(async () => {
    disks = [
      await makeBtrfs('1G', tmpdir(), ['--metadata', 'dup']),
      await makeBtrfs('1G', tmpdir(), ['--metadata', 'single']),
    ];
    certificates = await createCertificates();
    tls = {
      node1: await certificates.of('node1'),
      node2: await certificates.of('node2'),
      operator: await certificates.of('someone', 'operator'),
    };
  });
  afterEach(() => cleanup.run());
  afterAll(async () => {
    for (const disk of disks) await disk.dispose();
    await certificates.remove();
  });
}

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { createLogger } from '../../src/lib/logger.ts';
import { listenOnPeerPort } from '../../src/rpc/listener.ts';
import { acceptStreams, openPeerStream, volumeProtocol } from '../../src/rpc/streams.ts';
import { loadTls, type TlsMaterial } from '../../src/rpc/tls.ts';
import { assertSnapshotName } from '../../src/volumes/snapshot-name.ts';
import { openVolumeStore } from '../../src/volumes/store.ts';
import { createVolumeGuard } from '../../src/volumes/transfer/guard.ts';
import { handOff } from '../../src/volumes/transfer/handoff.ts';
import { openSnapshotPins } from '../../src/volumes/transfer/pins.ts';
import { openVolumeReceiver } from '../../src/volumes/transfer/receive.ts';

// The two nodes of a volume transfer. Each runs in its own process, whose memory is measured, so
// this file imports only what a transfer needs.

export const logger = createLogger({ level: 'silent' });
export const print = (text: string): void => void process.stdout.write(`${text}\n`);

/** The resources that a side has used since its previous report. */
export interface SideUsage {
  /** The peak memory since the start, in MiB. */
  memory: number;
  /** The CPU time in seconds, including that of btrfs. */
  cpu: number;
}

/** The result that the sender prints as JSON. */
export interface SideReport extends SideUsage {
  seconds: number;
  bytes: number;
}

async function createUsageMeter(): Promise<() => Promise<SideUsage>> {
  let total = await cpuSeconds();
  return async () => {
    const before = total;
    total = await cpuSeconds();
    return { cpu: total - before, memory: await peakMemory() };
  };
}

/**
 * Runs the receiving node until its input closes. Prints its port, and then a `SideUsage` for each
 * line of input, which includes the cleanup after the last transfer.
 */
export async function receiveSide(directory: string, host: string): Promise<void> {
  const store = await openVolumeStore(join(directory, 'b'));
  const pins = await openSnapshotPins(join(directory, 'state-b'), logger);
  const guard = createVolumeGuard();
  const tls = await loadNodeTls(directory, 'node2');
  const admit = async () => undefined;
  const receive = await openVolumeReceiver({ store, pins, guard, log: logger, admit });
  let last: ReturnType<typeof receive> | undefined;
  const handle: typeof receive = (...args) => {
    last = receive(...args);
    return last;
  };
  const acceptor = acceptStreams({ name: volumeProtocol, handle, logger });
  const listener = await listenOnPeerPort({
    host,
    port: 0,
    tls,
    logger,
    onGrpc: (socket) => socket.destroy(),
    protocols: { [volumeProtocol]: acceptor.protocol },
  });
  const usage = await createUsageMeter();
  print(`${listener.port}`);
  for await (const _line of createInterface({ input: process.stdin })) {
    await last;
    print(JSON.stringify(await usage()));
  }
  listener.close();
  await acceptor.close();
}

/** Runs the sending node. Sends the snapshot that each line of input names, and prints a `SideReport`. */
export async function sendSide(directory: string, host: string, port: number): Promise<void> {
  const tls = await loadNodeTls(directory, 'node1');
  const store = await openVolumeStore(join(directory, 'a'));
  const pins = await openSnapshotPins(join(directory, 'state-a'), logger);
  const usage = await createUsageMeter();
  for await (const snapshot of createInterface({ input: process.stdin })) {
    const startedAt = performance.now();
    const { bytes } = await handOff({
      store,
      pins,
      log: logger,
      volume: assertSnapshotName(snapshot).volume,
      snapshot,
      to: 'node2',
      app: 'bench',
      fence: 1,
      operation: 'bench',
      open: (name, signal) => openPeerStream({ host, port, name }, { tls, protocol: volumeProtocol, signal }),
    });
    const seconds = (performance.now() - startedAt) / 1000;
    const report: SideReport = { seconds, bytes, ...(await usage()) };
    print(JSON.stringify(report));
  }
}

export const loadNodeTls = (directory: string, name: string): Promise<TlsMaterial> =>
  loadTls({
    ca: join(directory, name, 'ca.pem'),
    cert: join(directory, name, 'node.pem'),
    key: join(directory, name, 'node.key'),
  });

/** Returns the peak resident memory of this process, in MiB. */
export async function peakMemory(): Promise<number> {
  const line = /VmHWM:\s+(\d+) kB/.exec(await readFile('/proc/self/status', 'utf8'));
  return Math.round(Number(line?.[1]) / 1024);
}

/** Returns the CPU time of this process and of its exited children, in seconds. */
export async function cpuSeconds(): Promise<number> {
  const fields = (await readFile('/proc/self/stat', 'utf8')).split(') ').at(-1)?.split(' ') ?? [];
  // The fields are the user and kernel time of the process, then of its children. Linux reports
  // them in ticks of 1/100 s.
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

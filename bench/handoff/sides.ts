import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createLogger } from '../../src/lib/logger.ts';
import { listen } from '../../src/rpc/listener.ts';
import { acceptStreams, openStream, volumeProtocol } from '../../src/rpc/streams.ts';
import { loadTls, type TlsMaterial } from '../../src/rpc/tls.ts';
import { assertSnapshotName } from '../../src/volumes/snapshot-name.ts';
import { openStore } from '../../src/volumes/store.ts';
import { volumeGuard } from '../../src/volumes/transfer/guard.ts';
import { handOff } from '../../src/volumes/transfer/handoff.ts';
import { openPins } from '../../src/volumes/transfer/pins.ts';
import { createRateLimiter } from '../../src/volumes/transfer/rate-limiter.ts';
import { openReceiver } from '../../src/volumes/transfer/receive.ts';

// The two nodes of a handoff, a process each, whose memory is measured: they import what a transfer
// needs and no more.

export const logger = createLogger({ level: 'silent' });
export const say = (text: string): void => void process.stdout.write(`${text}\n`);

/** What the sending side says when it is done, as JSON. */
export interface SideReport {
  seconds: number;
  bytes: number;
  /** Peak, in MiB. */
  memory: number;
  /** Seconds of processors that it took, those of btrfs among them. */
  cpu: number;
}

/**
 * The receiving node: says its port, how much CPU it had taken whenever it is asked by a line, and
 * with the end of its input its peak of memory.
 */
export async function receiveSide(folder: string): Promise<void> {
  const store = await openStore(join(folder, 'b'));
  const pins = await openPins(join(folder, 'state-b'), logger);
  const guard = volumeGuard();
  const tls = await material(folder, 'node2');
  const admit = async () => undefined;
  const take = await openReceiver({ store, pins, guard, log: logger, admit, keys: tls });
  const acceptor = acceptStreams({ name: volumeProtocol, take, logger });
  const listener = await listen({
    host: '127.0.0.1',
    port: 0,
    tls,
    logger,
    onGrpc: (socket) => socket.destroy(),
    protocols: { [volumeProtocol]: acceptor.protocol },
  });
  say(`${listener.port}`);
  process.stdin.on('data', async () => say(`${await processorTime()}`));
  await once(process.stdin, 'end');
  listener.close();
  await acceptor.close();
  say(`${await peakMemory()}`);
}

/**
 * The sending node: sends one snapshot, at most so many bytes a second (0: as many as it can), and
 * says its `SideReport`.
 */
export async function sendSide(folder: string, port: number, snapshot: string, rate: number): Promise<void> {
  const tls = await material(folder, 'node1');
  const store = await openStore(join(folder, 'a'));
  const pins = await openPins(join(folder, 'state-a'), logger);
  const before = await processorTime();
  const began = performance.now();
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
    pace: createRateLimiter(rate),
    keys: tls,
    open: (name, signal) =>
      openStream({ host: '127.0.0.1', port, name }, { tls, protocol: volumeProtocol, signal }),
  });
  const seconds = (performance.now() - began) / 1000;
  const cpu = (await processorTime()) - before;
  const report: SideReport = { seconds, bytes, memory: await peakMemory(), cpu };
  say(JSON.stringify(report));
}

export const material = (folder: string, name: string): Promise<TlsMaterial> =>
  loadTls({
    ca: join(folder, name, 'ca.pem'),
    cert: join(folder, name, 'node.pem'),
    key: join(folder, name, 'node.key'),
  });

/** Of this process, in MiB, as the kernel counts it. */
export async function peakMemory(): Promise<number> {
  const line = /VmHWM:\s+(\d+) kB/.exec(await readFile('/proc/self/status', 'utf8'));
  return Math.round(Number(line?.[1]) / 1024);
}

/** Seconds of processors that this process has taken, and its children that have ended. */
export async function processorTime(): Promise<number> {
  const fields = (await readFile('/proc/self/stat', 'utf8')).split(') ').at(-1)?.split(' ') ?? [];
  // In ticks, of which Linux tells programs a hundred a second: of the process by user and kernel,
  // then of its children.
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

import type { Duplex } from 'node:stream';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { assertSnapshotName } from '../snapshot-name.ts';
import type { VolumeSnapshot, VolumeStore } from '../store.ts';
import { startBtrfsSend } from './btrfs-process.ts';
import { usesCopyOnWrite } from './copy-on-write.ts';
import { type CutPoint, createCutFinder } from './cuts.ts';
import type { DamagedSnapshots } from './damage.ts';
import { estimateSendBytes, listExtents } from './estimate.ts';
import { createTransferLink, type LinkTimeouts, type TransferLink } from './link.ts';
import { filterUnmodifiedSnapshots, listParentCandidates, snapshotIdentityOf } from './parents.ts';
import { cutPointOf, maySendInParts, removeSnapshotParts } from './parts.ts';
import type { SnapshotPins } from './pins.ts';
import type { TransferMeter } from './progress.ts';
import type { RateLimiter } from './rate-limiter.ts';
import { newestSendStreamVersion, type StreamVersion } from './stream-version.ts';

/** The authorization for a transfer. The receiver checks it before anything else. */
export interface Mandate {
  /** The app on whose behalf the transfer runs: the volume's app, or one that receives its data. */
  app: string;
  /**
   * The fencing number of the app's lock. Null for a scheduled replication, which the record
   * allows.
   */
  fence: number | null;
  /** The ID of the operation. */
  operation: string;
}

export interface SendVolumeOptions extends Mandate {
  store: Pick<VolumeStore, 'snapshots' | 'snapshotPath' | 'removeSnapshot'>;
  pins: SnapshotPins;
  damage?: Pick<DamagedSnapshots, 'parentsToOffer'> | undefined;
  log: { warn(fields: object, message: string): void };
  /** The name of the snapshot on this node to send. */
  snapshot: string;
  /** The other node needs the snapshot for only one operation, so nothing is pinned. */
  passing?: boolean | undefined;
  /** The snapshot is an earlier one, for which no other transfer waits. */
  background?: boolean | undefined;
  /** The transfer prepares a move or a new slave while the app runs, so it has time for a full copy. */
  precopy?: boolean | undefined;
  /** The name of the receiving node. */
  to: string;
  /** Opens a stream to that node. The transfer then owns the stream. */
  open: (to: string, signal: AbortSignal | undefined) => Promise<Duplex>;
  signal?: AbortSignal | undefined;
  times?: Partial<LinkTimeouts> | undefined;
  pace?: RateLimiter | undefined;
  /** Counts the bytes sent. All parts of a copy share one meter. */
  meter: TransferMeter;
  /** If undefined, the snapshot is sent in one piece. */
  inParts?: InParts | undefined;
  /** If undefined, all snapshots are offered as parents. */
  parents?: ParentPolicy | undefined;
}

/** Limits the parents of a transfer, and learns their outcome. A parent of null means a full copy. */
export interface ParentPolicy {
  usable(snapshots: VolumeSnapshot[]): VolumeSnapshot[];
  /** Called before any data is sent. Throws to cancel the transfer. */
  onChosen(parent: VolumeSnapshot | null): void;
  onFailed(parent: VolumeSnapshot | null, error: CoveyError): void;
}

/** How to send a large initial copy if the other node accepts parts. */
interface InParts {
  /** The size of the smallest part, in bytes. */
  minPartBytes: number;
  /**
   * Sends the complete snapshot, split at `cuts`. `parent` is the last part that the other node
   * already has, or null.
   */
  send: (cuts: CutPoint[], parent: string | null) => Promise<SentSnapshot>;
}

/** The result of a successful transfer. The snapshot is complete and on the other node's disk. */
export interface SentSnapshot {
  snapshot: string;
  /**
   * The length of the stream, or of all parts. It is 0 if the other node already had the snapshot.
   */
  bytes: number;
  durationMs: number;
  /** The parent snapshot of the increment, or null if a full copy or nothing was sent. */
  parent: string | null;
}

/**
 * Sends a snapshot to another node, as an increment if the nodes have a common snapshot. Sending
 * the same snapshot again transfers no data. Afterwards the snapshot is pinned as the common one
 * with that node, unless `passing` is set, and the parts of an initial copy are deleted.
 *
 * Errors: `not-found` if the snapshot does not exist, `conflict` if it is writable or the other
 * node has that name with different content, `denied` or `refused` from the other node (also if its
 * disk is full), `unavailable` or `timeout` if the connection is lost or idle, `cancelled`,
 * `failed`. After an error, the other node has either the complete snapshot or nothing except
 * parts.
 */
export async function sendVolume(options: SendVolumeOptions): Promise<SentSnapshot> {
  const all = await options.store.snapshots(assertSnapshotName(options.snapshot).volume, { parts: true });
  const outcome = await runSession(options, all);
  if ('send' in outcome) return outcome.send();
  if (!options.background && assertSnapshotName(options.snapshot).kind !== 'part')
    await removeSnapshotParts(options, all);
  return outcome;
}

/**
 * Runs one session. If the snapshot must be sent in parts, returns the function that sends them.
 */
async function runSession(
  options: SendVolumeOptions,
  all: VolumeSnapshot[],
): Promise<SentSnapshot | { send: () => Promise<SentSnapshot> }> {
  const { store, pins, to, signal, meter, inParts, parents } = options;
  const snapshot = all.find(({ name }) => name === options.snapshot);
  if (!snapshot)
    throw new CoveyError('not-found', `Snapshot ${options.snapshot} does not exist on this node.`, {
      hint: 'Run `covey snapshot list APP` to list the snapshots on each node.',
    });
  if (!snapshot.subvolume.readonly) {
    throw new CoveyError(
      'conflict',
      `Snapshot ${options.snapshot} is writable, so it may be incomplete and cannot be sent.`,
      {
        hint: 'Use a different snapshot. An interrupted transfer may have left this one behind.',
      },
    );
  }
  const unmodified = filterUnmodifiedSnapshots(all);
  const intact = options.damage?.parentsToOffer(unmodified) ?? unmodified;
  const offered = listParentCandidates(parents?.usable(intact) ?? intact, snapshot);
  using _held = pins.hold([snapshot.name, ...offered.map(({ name }) => name)]);
  const socket = await options.open(to, signal);
  const link = createTransferLink(socket, {
    other: to,
    signal,
    times: options.times,
    pace: options.pace,
  });
  /** The parent of the stream, once it has started. */
  let streamedFrom: VolumeSnapshot | null | undefined;
  try {
    const { app, fence, operation, passing, background, precopy } = options;
    const identity = snapshotIdentityOf(snapshot);
    link.send({
      kind: 'hello',
      version: 1,
      app,
      fence,
      operation,
      volume: snapshot.volume,
      snapshot: snapshot.name,
      identity,
      passing,
      background,
      precopy,
      parents: offered,
      stream: await newestSendStreamVersion(),
      copyOnWrite: await usesCopyOnWrite(snapshot.subvolume.path, link.signal),
    });
    const answer = await link.receive('answer');
    const { have, parent, stream: version = 1 } = answer;
    if (parent !== null && !offered.some(({ name }) => name === parent)) {
      throw new CoveyError(
        'invalid',
        `${to} requested an incremental transfer from snapshot ${parent}, which this node did not offer.`,
      );
    }
    if (!have) {
      const since = all.find(({ name }) => name === parent) ?? null;
      parents?.onChosen(since);
      const cuts =
        inParts && answer.parts ? await findCuts(options, inParts.minPartBytes, since, link.signal) : [];
      if (inParts && answer.parts && (cuts.length > 0 || since?.kind === 'part')) {
        link.send({ kind: 'end', bytes: 0, later: true });
        await link.close();
        return { send: () => inParts.send(cuts, parent) };
      }
      streamedFrom = since;
      const from = store.snapshotPath(snapshot.name);
      const source = { from, parent: since && store.snapshotPath(since.name), version };
      const stop = new AbortController();
      // Generations cannot show which data a part is missing.
      if (!meter.hasTotal() && since?.kind !== 'part') void estimateTotal(from, since, meter, stop.signal);
      try {
        const bytes = await sendStream(link, source, meter);
        link.send({ kind: 'end', bytes });
      } finally {
        stop.abort();
      }
    }
    const verdict = await link.receive('verdict');
    if (verdict.landed !== snapshot.name || verdict.identity !== identity) {
      throw new CoveyError(
        'failed',
        `${to} confirmed snapshot ${verdict.landed} (${verdict.identity}) instead of ${snapshot.name}.`,
      );
    }
    // The sender moves its pin first and the receiver second, so one snapshot is always pinned on
    // both.
    if (!passing) await pins.settle(snapshot.name, to);
    link.send({ kind: 'settled' });
    await link.close();
    return { snapshot: snapshot.name, bytes: meter.bytes(), durationMs: meter.elapsedMs(), parent };
  } catch (thrown) {
    const error = await link.fail(thrown);
    if (streamedFrom !== undefined) parents?.onFailed(streamedFrom, error);
    throw error;
  }
}

/**
 * Returns the cut points for an initial copy or its remainder, or none if it is small. If they
 * cannot be determined, it logs the error and returns none.
 */
async function findCuts(
  { store, snapshot, meter, log }: SendVolumeOptions,
  minPartBytes: number,
  since: VolumeSnapshot | null,
  signal: AbortSignal,
): Promise<CutPoint[]> {
  const cut = since && cutPointOf(since);
  if (since && !cut) return [];
  try {
    const from = store.snapshotPath(snapshot);
    if (!(await maySendInParts(from, minPartBytes))) return [];
    const generation = since?.subvolume.createdAtGeneration ?? 0;
    const finder = createCutFinder(minPartBytes, cut && { cut, generation });
    await listExtents(from, 0, signal, finder.add);
    const { total, cuts } = finder.end();
    meter.setTotal(total);
    return cuts;
  } catch (thrown) {
    signal.throwIfAborted();
    log.warn(
      { err: asCoveyError(thrown), snapshot },
      `Sending snapshot ${snapshot} in one piece because its split points could not be determined`,
    );
    return [];
  }
}

/** An estimate syncs the entire file system, which would slow down a short increment. */
const INCREMENT_ESTIMATE_DELAY_MS = 1_000;

/** Sets the meter's total. It only serves the progress display, so errors are ignored. */
async function estimateTotal(
  from: string,
  since: VolumeSnapshot | null,
  meter: TransferMeter,
  signal: AbortSignal,
): Promise<void> {
  if (since) await sleep(INCREMENT_ESTIMATE_DELAY_MS, signal); // the delay is intended
  if (signal.aborted) return;
  await estimateSendBytes(from, since?.subvolume ?? null, signal).then(meter.setTotal, () => undefined);
}

/** The input of `btrfs send`: the paths of a snapshot and of its parent, and the stream version. */
interface Source {
  from: string;
  parent: string | null;
  version: StreamVersion;
}

/** Sends the output of `btrfs send`. Returns its length. */
async function sendStream(
  link: TransferLink,
  { from, parent, version }: Source,
  meter: Pick<TransferMeter, 'add'>,
): Promise<number> {
  const stop = new AbortController();
  const signal = AbortSignal.any([link.signal, stop.signal]);
  const child = await startBtrfsSend(from, parent, version, signal);
  let bytes = 0;
  try {
    const onBytes = (count: number) => {
      bytes += count;
      meter.add(count);
    };
    await link.sendAll(child.stream, onBytes, true);
    await child.done;
    return bytes;
  } finally {
    stop.abort();
    await child.done.catch(() => undefined); // already thrown above, or caused by the abort
  }
}

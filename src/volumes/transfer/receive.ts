import type { Duplex } from 'node:stream';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { snapshotSubvolume } from '../btrfs.ts';
import { repeatCheck } from '../free-space.ts';
import { createKeyedLock } from '../keyed-lock.ts';
import { assertSnapshotName } from '../snapshot-name.ts';
import type { VolumeSnapshot, VolumeStore } from '../store.ts';
import { startBtrfsReceive } from './btrfs-process.ts';
import { usesCopyOnWrite, withoutCopyOnWrite } from './copy-on-write.ts';
import type { DamagedSnapshots } from './damage.ts';
import type { VolumeGuard } from './guard.ts';
import { createTransferLink, type LinkTimeouts, type TransferLink } from './link.ts';
import type { TransferHello } from './messages.ts';
import { createParentFallbacks } from './parent-fallback.ts';
import { commonParents, filterUnmodifiedSnapshots, findSnapshotByIdentity } from './parents.ts';
import { removeSnapshotParts } from './parts.ts';
import type { SnapshotPins } from './pins.ts';
import { createReceiveSpace } from './receive-space.ts';
import type { Mandate } from './send.ts';
import { canReceiveIncrements, openSnapshotStaging, sweepSnapshotStaging } from './staging.ts';
import { newestReceiveStreamVersion, type StreamVersion } from './stream-version.ts';

export interface VolumeReceiverDeps {
  store: Pick<VolumeStore, 'root' | 'snapshots' | 'snapshotPath' | 'removeSnapshot'>;
  pins: SnapshotPins;
  damage?: Pick<DamagedSnapshots, 'parentsToAccept' | 'inherit'>;
  guard: Pick<VolumeGuard, 'transfer'>;
  /**
   * Throws to reject a transfer, for example for a stale fencing number. The sender receives the
   * error. It is called before any data is received, and again just before the snapshot is
   * published, because the sender may have lost the app in between.
   */
  admit: (request: Mandate & { volume: string; snapshot?: string; from: string }) => Promise<void>;
  log: { info(fields: object, message: string): void; warn(fields: object, message: string): void };
  times?: Partial<LinkTimeouts> | undefined;
}

/** The result of receiving a snapshot. */
interface Received {
  snapshot: string;
  from: string;
  /** The length of the stream, or 0 if the snapshot already existed. */
  bytes: number;
  /** The local name of the increment's parent snapshot. */
  parent: string | null;
  /**
   * Set if nothing was received yet, because the snapshot follows in parts, as separate transfers.
   */
  later?: true;
}

/**
 * Receives one snapshot from a peer. Afterwards `snapshots/<name>` is either complete and on disk,
 * or does not exist. The function owns the socket.
 * Errors, which are also sent to the sender: `denied` if the caller is not a peer, `conflict` if
 * the name exists with different content, `refused` if the disk is full, and those of a lost
 * connection.
 */
export type ReceiveVolume = (
  socket: Duplex,
  caller: { name: string; role: string },
  signal?: AbortSignal,
) => Promise<Received>;

/**
 * Removes the transfers that a crash interrupted, and returns the function that receives snapshots.
 * Call it once per store, before anything is received.
 */
export async function openVolumeReceiver(deps: VolumeReceiverDeps): Promise<ReceiveVolume> {
  const { store, pins, damage, guard, admit, log, times } = deps;
  for (const { leftover, error } of await sweepSnapshotStaging(store)) {
    if (error) log.warn({ leftover, err: error }, 'Cannot remove the leftovers of an interrupted transfer');
    else log.info({ leftover }, 'Removed the leftovers of an interrupted transfer');
  }
  const supportsIncrements = await canReceiveIncrements(store);
  if (!supportsIncrements) {
    log.warn(
      { store: store.root },
      'This node can receive volumes only as full copies, because the volume store is mounted from a plain BTRFS directory. Make the store a subvolume.',
    );
  }
  let probedVersion: StreamVersion | undefined;
  const locked = createKeyedLock();
  const fallbackOf = createParentFallbacks();
  const startSpaceCheck = createReceiveSpace(store.root);

  return async (socket, caller, signal) => {
    const link = createTransferLink(socket, { other: caller.name, signal, times });
    try {
      assertVolumeSender(caller);
      const hello = await link.receive('hello');
      const { app, fence, operation, volume, snapshot, background } = hello;
      if (assertSnapshotName(snapshot).volume !== volume) {
        throw new CoveyError('invalid', `Snapshot ${snapshot} does not belong to volume ${volume}.`);
      }
      const checkAdmission = () => admit({ app, fence, operation, volume, snapshot, from: caller.name });
      await checkAdmission();
      // The lock makes the second of two transfers of a snapshot find that the snapshot exists.
      // A background transfer has a lock of its own, so that no replication waits for it.
      const received = await guard.transfer(volume, () =>
        locked(background ? `${volume}@background` : volume, async () => {
          // The connection may have been lost during the wait for the lock.
          link.signal.throwIfAborted();
          const all = await store.snapshots(volume, { parts: true });
          const outcome = await receive(link, hello, {
            from: caller.name,
            checkAdmission,
            all,
          });
          if (!outcome.later && !background && assertSnapshotName(snapshot).kind !== 'part')
            await removeSnapshotParts(deps, all);
          return outcome;
        }),
      );
      await link.close();
      return received;
    } catch (thrown) {
      throw await link.fail(thrown);
    }
  };

  async function receive(
    link: TransferLink,
    hello: TransferHello,
    {
      from,
      checkAdmission,
      all,
    }: {
      from: string;
      checkAdmission: () => Promise<void>;
      all: VolumeSnapshot[];
    },
  ): Promise<Received> {
    probedVersion ??= await newestReceiveStreamVersion();
    const newest = probedVersion;
    const { snapshot, identity, passing } = hello;
    const unmodified = filterUnmodifiedSnapshots(all);
    const have = await ensureFromExisting(all, unmodified, hello, checkAdmission);
    const fallback = fallbackOf(hello.volume, from, hello.background);
    const usable = fallback.usableParents(
      damage?.parentsToAccept(unmodified, isNextReplica(hello)) ?? unmodified,
    );
    const common = have || !supportsIncrements ? null : await chooseParent(hello, usable, link.signal);
    using _held = pins.hold(common ? [common.mine.name] : []);
    const answer = () => {
      const stream = hello.stream === undefined || hello.stream < newest ? 1 : newest;
      const parent = common?.offered.name ?? null;
      link.send({
        kind: 'answer',
        have,
        parent,
        stream,
        unpacks: true,
        parts: supportsIncrements,
      });
    };
    const parent = common?.mine.name ?? null;
    let bytes: number | null = 0;
    // This is disposed after the verdict, so the sender does not wait for the cleanup.
    await using staging = have ? null : await openSnapshotStaging(store, log);
    if (staging === null) answer();
    else {
      const disablesCopyOnWrite = common === null && hello.copyOnWrite === false;
      const checkSpace = await startSpaceCheck(hello.volume);
      bytes = await receiveStream(link, staging.directory, { answer, disablesCopyOnWrite, checkSpace }).catch(
        (thrown: unknown) => {
          fallback.recordFailure(common?.mine ?? null, asCoveyError(thrown));
          throw thrown;
        },
      );
      if (bytes === null) return { snapshot, from, bytes: 0, parent, later: true };
      await checkAdmission();
      await staging.publish(snapshot, identity);
      if (common) await damage?.inherit(common.mine, identity);
    }
    if (assertSnapshotName(snapshot).kind !== 'part') {
      const err = fallback.cause();
      if (err)
        log.warn(
          { err, snapshot, from, parent },
          `Received snapshot ${snapshot} after its increments had failed`,
        );
      fallback.recordSuccess();
    }
    // The previous common snapshot stays pinned too, until the sender has pinned the new one.
    if (!passing) await pins.add(snapshot, from);
    link.send({ kind: 'verdict', landed: snapshot, identity });
    const settled = await link.receive('settled').catch((error: unknown) => {
      log.warn(
        { err: error, snapshot, from },
        `Received snapshot ${snapshot} completely, but ${from} did not confirm the end of the transfer`,
      );
    });
    if (settled && !passing) await pins.settle(snapshot, from);
    return { snapshot, from, bytes, parent };
  }

  /**
   * Returns whether the snapshot exists. If its content exists under another name, it is copied
   * first.
   */
  async function ensureFromExisting(
    all: VolumeSnapshot[],
    unmodified: VolumeSnapshot[],
    { snapshot, identity }: TransferHello,
    checkAdmission: () => Promise<void>,
  ): Promise<boolean> {
    const sameName = all.find(({ name }) => name === snapshot);
    if (sameName) {
      if (unmodified.includes(sameName) && findSnapshotByIdentity([sameName], identity)) return true;
      throw new CoveyError(
        'conflict',
        `Snapshot ${snapshot} already exists on the receiving node with different content.`,
        {
          hint: 'Inspect that snapshot and delete it if you do not need its data, or send a different snapshot.',
        },
      );
    }
    // `unmodified` includes parts because they can be parents, but a part is never a complete
    // snapshot.
    const sameContent = findSnapshotByIdentity(
      unmodified.filter(({ kind }) => kind !== 'part'),
      identity,
    );
    if (!sameContent) return false;
    await checkAdmission();
    await snapshotSubvolume(sameContent.subvolume.path, store.snapshotPath(snapshot), { readonly: true });
    return true;
  }
}

/** Whether a transfer only updates a replica. A deploy or a failover may be waiting for it. */
const isNextReplica = ({ snapshot, passing, background, precopy }: TransferHello): boolean =>
  !passing && !background && !precopy && assertSnapshotName(snapshot).kind === 'plain';

/**
 * Chooses the parent of an increment. A parent with copy-on-write cannot produce a snapshot without
 * it. Such a volume is therefore received in full once, and later as increments of that snapshot or
 * part.
 */
async function chooseParent(
  { parents, copyOnWrite = true }: TransferHello,
  unmodified: VolumeSnapshot[],
  signal: AbortSignal,
) {
  for (const common of commonParents(unmodified, parents))
    if (copyOnWrite || !(await usesCopyOnWrite(common.mine.subvolume.path, signal))) return common;
  return null;
}

interface StreamOptions {
  /** Requests the stream. */
  answer: () => void;
  disablesCopyOnWrite: boolean;
  checkSpace: (receivedBytes: number) => Promise<void>;
}

/**
 * Requests the stream and receives it into `directory`. Returns its length, or null if the data
 * follows later in parts. All child processes have exited by the time that this settles.
 */
async function receiveStream(
  link: TransferLink,
  directory: string,
  { answer, disablesCopyOnWrite, checkSpace }: StreamOptions,
): Promise<number | null> {
  const stop = new AbortController();
  const signal = AbortSignal.any([link.signal, stop.signal]);
  const child = await startBtrfsReceive(directory, signal);
  // Do not await anything before `link.receive`, because the link rejects data that has no destination.
  answer();
  const into = disablesCopyOnWrite ? withoutCopyOnWrite(directory, child.stream, signal) : child.stream;
  const earlyExit = child.done.then(() => {
    throw new CoveyError('failed', 'The command `btrfs receive` exited before the end of the stream.');
  });
  const check = () => checkSpace(link.received());
  // The checks end only with the stream, so this settles before it only if one of them fails.
  const outOfSpace = new Promise<never>((_, reject) => repeatCheck(check, stop.signal).catch(reject));
  try {
    const { bytes, later } = await Promise.race([link.receive('end', into), earlyExit, outOfSpace]);
    if (later) return null;
    const receivedBytes = link.received();
    if (bytes !== receivedBytes) {
      throw new CoveyError(
        'failed',
        `Part of the stream was lost: ${bytes} bytes were sent, but ${receivedBytes} were received.`,
      );
    }
    into.end();
    await Promise.race([child.done, outOfSpace]);
    await check();
    return bytes;
  } finally {
    stop.abort();
    await child.done.catch(() => undefined); // already thrown above, or caused by the abort
  }
}

/** @throws CoveyError `denied` unless the caller is a peer */
export function assertVolumeSender({ name, role }: { name: string; role: string }): void {
  if (role === 'peer') return;
  throw new CoveyError('denied', `${name} (${role}) is not allowed to send volumes.`, {
    hint: 'Use a certificate with the role peer.',
  });
}

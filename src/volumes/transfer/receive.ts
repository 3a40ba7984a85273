import type { Duplex } from 'node:stream';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { snapshotSubvolume } from '../btrfs.ts';
import { keyedLock } from '../keyed-lock.ts';
import { assertSnapshotName } from '../snapshot-name.ts';
import type { Snapshot, Store } from '../store.ts';
import { startReceive } from './child.ts';
import { isCopiedOnWrite, withoutCopyOnWrite } from './copy-on-write.ts';
import { type Invite, type Keys, receiveCrossing } from './crossing.ts';
import type { VolumeGuard } from './guard.ts';
import { createLink, type Link, type LinkTimes } from './link.ts';
import type { Hello } from './messages.ts';
import { canPack } from './packing.ts';
import { commonParent, untouched, withIdentity } from './parents.ts';
import { clearParts } from './parts.ts';
import type { Pins } from './pins.ts';
import type { Mandate } from './send.ts';
import { findsParents, openStaging, sweepStaging } from './staging.ts';
import { newestToReceive } from './stream-version.ts';

export interface ReceiverDeps {
  store: Pick<Store, 'root' | 'snapshots' | 'snapshotPath' | 'removeSnapshot'>;
  pins: Pins;
  guard: Pick<VolumeGuard, 'transfer'>;
  /**
   * Asked before anything is received, and again right before it lands: who lost the app meanwhile
   * must not land anything. Its error is the sender's answer. Here a stale fencing number is
   * refused.
   */
  admit: (request: Mandate & { volume: string; snapshot: string; from: string }) => Promise<void>;
  log: { info(fields: object, message: string): void; warn(fields: object, message: string): void };
  times?: Partial<LinkTimes> | undefined;
  /** Of this node. Without them, all data comes by the stream of the conversation. */
  keys?: Keys | undefined;
}

/** What came. */
interface Received {
  snapshot: string;
  from: string;
  /** Length of the stream; 0 if the snapshot was here already. */
  bytes: number;
  /** Our own name of the snapshot that the increment started from. */
  parent: string | null;
  /** Nothing came yet: it is so big that it comes in parts, each by itself. */
  later?: true;
}

/**
 * Takes one snapshot from a peer: in the end `snapshots/<name>` is there whole and on the disk, or
 * nothing is. The stream is its own. Errors have been told to the sender: `denied` for who is no
 * peer, `conflict` if the name is taken by another content, `refused` if the disk is full, and
 * those of a lost connection.
 */
export type ReceiveVolume = (
  socket: Duplex,
  caller: { name: string; role: string },
  signal?: AbortSignal,
  /** Has the data come by a connection of its own, from who can send it so. */
  invite?: Invite,
) => Promise<Received>;

/**
 * Removes what a crash left half received, then receives. One per store, and before anything is
 * received.
 */
export async function openReceiver(deps: ReceiverDeps): Promise<ReceiveVolume> {
  const { store, pins, guard, admit, log, times, keys } = deps;
  for (const { leftover, error } of await sweepStaging(store)) {
    if (error) log.warn({ leftover, err: error }, 'Cannot remove the leftovers of an interrupted transfer');
    else log.info({ leftover }, 'Removed the leftovers of an interrupted transfer');
  }
  const increments = await findsParents(store);
  if (!increments) {
    log.warn(
      { store: store.root },
      'This node can receive volumes only as full copies, because the volume store is mounted from a plain BTRFS directory. Make the store a subvolume.',
    );
  }
  const newest = await newestToReceive();
  const locked = keyedLock();

  return async (socket, caller, signal, invite) => {
    const link = createLink(socket, { other: caller.name, signal, times });
    try {
      if (caller.role !== 'peer') {
        throw new CoveyError('denied', `${caller.name} (${caller.role}) is not allowed to send volumes.`, {
          hint: 'Use a certificate with the role peer.',
        });
      }
      const hello = await link.receive('hello');
      const { app, fence, operation, volume, snapshot } = hello;
      if (assertSnapshotName(snapshot).volume !== volume) {
        throw new CoveyError('invalid', `Snapshot ${snapshot} does not belong to volume ${volume}.`);
      }
      const admitted = () => admit({ app, fence, operation, volume, snapshot, from: caller.name });
      await admitted();
      // The second of two transfers of one snapshot finds that it is here.
      const received = await guard.transfer(volume, () =>
        locked(volume, async () => {
          // It may have been lost while it waited for its turn.
          link.signal.throwIfAborted();
          const all = await store.snapshots(volume, { parts: true });
          const outcome = await receive(link, hello, { from: caller.name, admitted, all, invite });
          if (!outcome.later && assertSnapshotName(snapshot).kind !== 'part') await clearParts(deps, all);
          return outcome;
        }),
      );
      await link.close();
      return received;
    } catch (thrown) {
      const error = asCoveyError(thrown);
      await link.fail(error);
      throw error;
    }
  };

  async function receive(
    link: Link,
    hello: Hello,
    {
      from,
      admitted,
      all,
      invite,
    }: { from: string; admitted: () => Promise<void>; all: Snapshot[]; invite: Invite | undefined },
  ): Promise<Received> {
    const { snapshot, identity, passing } = hello;
    const whole = await untouched(all, link.signal);
    const have = await appear(all, whole, hello, admitted);
    const common = have || !increments ? null : await parentFor(hello, whole, link.signal);
    using _held = pins.hold(common ? [common.mine.name] : []);
    const answer = (ticket?: string) => {
      const stream = hello.stream === undefined || hello.stream < newest ? 1 : newest;
      const parent = common?.offered.name ?? null;
      link.send({ kind: 'answer', have, parent, stream, unpacks: canPack, parts: increments, ticket });
    };
    const parent = common?.mine.name ?? null;
    let bytes: number | null = 0;
    if (have) answer();
    else {
      const beside = hello.crosses && keys && invite ? { other: from, keys, invite } : undefined;
      bytes = await land(link, hello, { answer, admitted, isFull: common === null, beside });
      if (bytes === null) return { snapshot, from, bytes: 0, parent, later: true };
    }
    // Until the sender has pinned it too, what was common before stays pinned as well.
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

  /** Whether the snapshot is here, also where it has been under another name. */
  async function appear(
    all: Snapshot[],
    whole: Snapshot[],
    { snapshot, identity }: Hello,
    admitted: () => Promise<void>,
  ): Promise<boolean> {
    const namesake = all.find(({ name }) => name === snapshot);
    if (namesake) {
      if (whole.includes(namesake) && withIdentity([namesake], identity)) return true;
      throw new CoveyError(
        'conflict',
        `Snapshot ${snapshot} already exists on the receiving node with different content.`,
        {
          hint: 'Inspect that snapshot and delete it if you do not need its data, or send a different snapshot.',
        },
      );
    }
    // Parts are in `whole` as what increments start from; no state is made of one.
    const alike = withIdentity(
      whole.filter(({ kind }) => kind !== 'part'),
      identity,
    );
    if (!alike) return false;
    await admitted();
    await snapshotSubvolume(alike.subvolume.path, store.snapshotPath(snapshot), { readonly: true });
    return true;
  }

  /**
   * The stream that comes after `answer`, in a staging folder, of which nothing stays. Gives its
   * length; null: it comes later.
   */
  async function land(
    link: Link,
    { snapshot, identity, copyOnWrite = true }: Hello,
    {
      answer,
      admitted,
      isFull,
      beside,
    }: Pick<Feeding, 'answer' | 'beside'> & {
      admitted: () => Promise<void>;
      isFull: boolean;
    },
  ): Promise<number | null> {
    const staging = await openStaging(store);
    try {
      const setsNoCopy = isFull && !copyOnWrite;
      const bytes = await feed(link, staging.folder, { answer, setsNoCopy, beside });
      if (bytes === null) return null;
      await admitted();
      await staging.land(snapshot, identity);
      return bytes;
    } finally {
      await staging.discard();
    }
  }
}

/**
 * One that is copied on write gives no volume that is not: that one comes in full once, and then as
 * increments of what came so, be it a part.
 */
async function parentFor({ parents, copyOnWrite = true }: Hello, whole: Snapshot[], signal: AbortSignal) {
  if (copyOnWrite) return commonParent(whole, parents);
  const alike: Snapshot[] = [];
  for (const one of whole) if (!(await isCopiedOnWrite(one.subvolume.path, signal))) alike.push(one);
  return commonParent(alike, parents);
}

interface Feeding {
  /** Asks for the stream; by a connection of its own if there is a ticket for one. */
  answer: (ticket?: string) => void;
  setsNoCopy: boolean;
  /** What such a connection takes, if both sides can use one. */
  beside: { other: string; keys: Keys; invite: Invite } | undefined;
}

/**
 * Receives the stream that comes after `answer` into `folder`, and gives its length; null if none
 * does. However it ends, the processes have ended by then.
 */
async function feed(
  link: Link,
  folder: string,
  { answer, setsNoCopy, beside }: Feeding,
): Promise<number | null> {
  const stop = new AbortController();
  const signal = AbortSignal.any([link.signal, stop.signal]);
  const child = startReceive(folder, signal);
  const into = setsNoCopy ? withoutCopyOnWrite(folder, child.stream, signal) : child.stream;
  const early = child.done.then(() => {
    throw new CoveyError('failed', 'The command `btrfs receive` exited before the end of the stream.');
  });
  // The beginning of a stream that is held back for a moment has to be seen here.
  const invitation = setsNoCopy ? undefined : beside?.invite(signal);
  const crossed = invitation?.socket.then((socket) => {
    const { other, keys } = beside as NonNullable<typeof beside>;
    const { idle, linger } = link.times;
    const options = { other, keys, idle, signal };
    return receiveCrossing(socket, child.stream, options).catch((error) =>
      link.explain(error, linger, early),
    );
  });
  crossed?.catch(() => undefined); // thrown below, if the stream is awaited at all
  try {
    const ended = link.receive('end', into);
    // Not before there is somewhere for the data to go.
    answer(invitation?.ticket);
    const { bytes, later } = await Promise.race([
      ended,
      early,
      ...(crossed ? [crossed.then(() => ended)] : []),
    ]);
    if (later) return null;
    const came = crossed ? await crossed : link.received();
    if (bytes !== came) {
      throw new CoveyError(
        'failed',
        `Part of the stream was lost: ${bytes} bytes were sent, but ${came} were received.`,
      );
    }
    into.end();
    await child.done;
    return bytes;
  } finally {
    stop.abort();
    await Promise.allSettled([child.done, crossed]);
  }
}

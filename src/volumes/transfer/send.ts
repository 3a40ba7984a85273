import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { assertSnapshotName } from '../snapshot-name.ts';
import type { Snapshot, Store } from '../store.ts';
import { sendInto, startSend } from './child.ts';
import { isCopiedOnWrite } from './copy-on-write.ts';
import { type Keys, startSending } from './crossing.ts';
import { type Cut, cutFinder } from './cuts.ts';
import { estimateStream, listExtents } from './estimate.ts';
import { createLink, type Link, type LinkTimes } from './link.ts';
import { candidates, identityOf, untouched } from './parents.ts';
import { clearParts, cutOf, mayGoInParts } from './parts.ts';
import type { Pins } from './pins.ts';
import type { Meter } from './progress.ts';
import { createRateLimiter, type RateLimiter } from './rate-limiter.ts';
import { newestToSend, type StreamVersion } from './stream-version.ts';

/** On whose behalf a transfer is made; the receiver checks it before anything else. */
export interface Mandate {
  /** The app that it is done for: the volume's own, or one that gets the volume's data. */
  app: string;
  /**
   * Fencing number of the app's lock; null for a replica by schedule, which the record allows
   * instead.
   */
  fence: number | null;
  /** Id of the operation. */
  operation: string;
}

export interface SendOptions extends Mandate {
  store: Pick<Store, 'snapshots' | 'snapshotPath' | 'removeSnapshot'>;
  pins: Pins;
  log: { warn(fields: object, message: string): void };
  /** What to send: the name of a snapshot on this node. */
  snapshot: string;
  /** The other node keeps it for one operation only: nothing is pinned. */
  passing?: boolean | undefined;
  /** Name of the node that gets it. */
  to: string;
  /** Opens a stream to that node; it is the transfer's from then on. */
  open: (to: string, signal: AbortSignal | undefined) => Promise<Duplex>;
  signal?: AbortSignal | undefined;
  times?: Partial<LinkTimes> | undefined;
  pace?: RateLimiter | undefined;
  /** Of this node. Without them, the data goes by the stream that `open` gives. */
  keys?: Keys | undefined;
  /** Counts what goes; of a copy in parts one counts all of them. */
  meter: Meter;
  /** Absent: it goes in one piece. */
  inParts?: InParts | undefined;
}

/** What is done with a big first copy if the other node takes parts. */
interface InParts {
  /** Bytes of the smallest part. */
  least: number;
  /**
   * Sends all of the snapshot, cut there. `parent`: what the other node has of it already, a part;
   * or null.
   */
  send: (cuts: Cut[], parent: string | null) => Promise<Sent>;
}

/** A transfer that ended well: the snapshot is on the other node, whole and on its disk. */
export interface Sent {
  snapshot: string;
  /** Length of the stream, or of all parts; 0 if the other node had it already. */
  bytes: number;
  durationMs: number;
  /** The snapshot that the increment started from; null for a full copy, or none at all. */
  parent: string | null;
}

/**
 * Sends a snapshot to another node, as an increment where both have a state in common. The same one
 * again costs nothing. Afterwards it is pinned here as the common state with that node, unless it
 * is `passing`, and parts of a first copy are gone. Errors: `not-found` (no such snapshot here),
 * `conflict` (it is writable, or the name is taken there), `denied` or `refused` by the other node
 * (also when its disk is full), `unavailable` and `timeout` when the connection is lost or silent,
 * `cancelled`, `failed`. The other node has then either all of it or nothing, but for parts.
 */
export async function sendVolume(options: SendOptions): Promise<Sent> {
  const all = await options.store.snapshots(assertSnapshotName(options.snapshot).volume, { parts: true });
  const outcome = await converse(options, all);
  if ('send' in outcome) return outcome.send();
  if (assertSnapshotName(options.snapshot).kind !== 'part') await clearParts(options, all);
  return outcome;
}

/** One conversation. It ends with how the snapshot is to go on, if that is in parts. */
async function converse(
  options: SendOptions,
  all: Snapshot[],
): Promise<Sent | { send: () => Promise<Sent> }> {
  const { store, pins, to, signal, meter, inParts } = options;
  const snapshot = all.find(({ name }) => name === options.snapshot);
  if (!snapshot)
    throw new CoveyError('not-found', `Snapshot ${options.snapshot} does not exist on this node.`, {
      hint: 'Run `covey snapshots APP` to list the snapshots on each node.',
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
  const offered = candidates(await untouched(all, signal), snapshot);
  using _held = pins.hold([snapshot.name, ...offered.map(({ name }) => name)]);
  const socket = await options.open(to, signal);
  const crosses = options.keys !== undefined && socket instanceof Socket;
  const link = createLink(socket, {
    other: to,
    signal,
    times: options.times,
    pace: options.pace,
  });
  try {
    const { app, fence, operation, passing } = options;
    const identity = identityOf(snapshot);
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
      parents: offered,
      stream: await newestToSend(),
      copyOnWrite: await isCopiedOnWrite(snapshot.subvolume.path, link.signal),
      crosses,
    });
    const answer = await link.receive('answer');
    const { have, parent, stream: version = 1, unpacks = false, ticket } = answer;
    if (parent !== null && !offered.some(({ name }) => name === parent)) {
      throw new CoveyError(
        'invalid',
        `${to} requested an incremental transfer from snapshot ${parent}, which this node did not offer.`,
      );
    }
    if (!have) {
      const since = all.find(({ name }) => name === parent) ?? null;
      const cuts = inParts && answer.parts ? await cutsOf(options, inParts.least, since, link.signal) : [];
      if (inParts && answer.parts && (cuts.length > 0 || since?.kind === 'part')) {
        link.send({ kind: 'end', bytes: 0, later: true });
        await link.close();
        return { send: () => inParts.send(cuts, parent) };
      }
      const from = store.snapshotPath(snapshot.name);
      const source = { from, parent: since && store.snapshotPath(since.name), version };
      const stop = new AbortController();
      // Beside it: nothing fails without what only tells how long it takes, and nothing waits for
      // it. It ends with the transfer, though not at once where it just waits for the disk: the
      // command begins with a sync. By generations nothing can be said of what a part lacks.
      if (!meter.isKnown() && since?.kind !== 'part') {
        const ending = AbortSignal.any([link.signal, stop.signal]);
        void estimateStream(from, since?.subvolume ?? null, ending).then(meter.expect, () => undefined);
      }
      try {
        const { keys, pace = createRateLimiter(0) } = options;
        const bytes =
          ticket && keys && socket instanceof Socket
            ? await cross(link, source, { to, socket, ticket, keys, pace, packs: unpacks }, meter)
            : await stream(link, source, unpacks, meter);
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
    // First here, then there: at every moment one state is pinned on both sides.
    if (!passing) await pins.settle(snapshot.name, to);
    link.send({ kind: 'settled' });
    await link.close();
    return { snapshot: snapshot.name, bytes: meter.bytes(), durationMs: meter.elapsedMs(), parent };
  } catch (thrown) {
    const error = asCoveyError(thrown);
    await link.fail(error);
    throw error;
  }
}

/**
 * Where to cut a first copy, or what is left of one; nowhere if it is small. Whatever is in the way
 * of knowing it is logged.
 */
async function cutsOf(
  { store, snapshot, meter, log }: SendOptions,
  least: number,
  since: Snapshot | null,
  signal: AbortSignal,
): Promise<Cut[]> {
  const cut = since && cutOf(since);
  if (since && !cut) return [];
  try {
    const from = store.snapshotPath(snapshot);
    if (!(await mayGoInParts(from, least))) return [];
    const generation = since?.subvolume.createdAtGeneration ?? 0;
    const finder = cutFinder(least, cut && { cut, generation });
    await listExtents(from, 0, signal, finder.add);
    const { total, cuts } = finder.end();
    meter.expect(total);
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

/** What btrfs is to send: the paths of a snapshot and of its parent. */
interface Source {
  from: string;
  parent: string | null;
  version: StreamVersion;
}

/** Sends it by a connection of its own, which no byte leaves for this process. Gives its length. */
async function cross(
  link: Link,
  { from, parent, version }: Source,
  {
    to,
    socket,
    ...route
  }: { to: string; socket: Socket; ticket: string; keys: Keys; pace: RateLimiter; packs: boolean },
  meter: Pick<Meter, 'add'>,
): Promise<number> {
  const stop = new AbortController();
  const signal = AbortSignal.any([link.signal, stop.signal]);
  const { remoteAddress: host = '', remotePort: port = 0 } = socket;
  const { idle } = link.times;
  const crossing = startSending({ ...route, host, port, other: to, idle, signal, onBytes: meter.add });
  const sent = sendInto(crossing.input, from, parent, version, signal);
  sent.catch(() => undefined); // thrown below, unless the other program failed first
  try {
    // Where btrfs fails the stream just ends, and where the other program does, btrfs fails too.
    // The other node says why only when it has cleared away what came.
    const bytes = await crossing.done.catch((error: unknown) => link.explain(error, idle));
    await sent;
    return bytes;
  } finally {
    stop.abort();
    await Promise.allSettled([sent, crossing.done]);
  }
}

/** Sends it as data of the link, to a peer that knows no other way. Gives its length. */
async function stream(
  link: Link,
  { from, parent, version }: Source,
  unpacks: boolean,
  meter: Pick<Meter, 'add'>,
): Promise<number> {
  const stop = new AbortController();
  const signal = AbortSignal.any([link.signal, stop.signal]);
  const child = startSend(from, parent, version, signal);
  let bytes = 0;
  try {
    const onBytes = (count: number) => {
      bytes += count;
      meter.add(count);
    };
    await link.sendAll(child.stream, onBytes, unpacks);
    await child.done;
    return bytes;
  } finally {
    stop.abort();
    await child.done.catch(() => undefined); // thrown above, or it only says that it was stopped
  }
}

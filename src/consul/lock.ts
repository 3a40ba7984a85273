import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { sleep } from '../lib/sleep.ts';
import { createWatched } from '../lib/watched.ts';
import type { ConsulClient } from './client.ts';
import { createKv, type Kv, type KvEntry, type KvOp, sameEntries } from './kv.ts';
import { describeHolder, type LockHolder, readHolder } from './lock-holder.ts';
import { openSession, type Session } from './session.ts';

export interface Lock {
  readonly key: string;
  /** Higher than that of every holder before. Steps carry it; peers refuse a lower one. */
  readonly fence: number;
  /**
   * Aborted with a CoveyError when the lock is lost (session ended, key removed or taken away),
   * and, as `cancelled`, where its holder gives way to somebody who asks for it.
   */
  readonly signal: AbortSignal;
  /** For a transaction that must only be made by who still holds the lock. */
  readonly guard: KvOp;
  /** Gives the lock back. Throws `unavailable`: then the session's TTL frees it at the latest. */
  release(): Promise<void>;
}

interface AcquireOptions {
  /** Queue up behind the holder; else throw `locked`, unless that one gives way. */
  wait: boolean;
  /** Ends the waiting (the lock itself lives on until `release`). */
  signal: AbortSignal;
  /** Called for each holder that is waited for; undefined where that is not readable. */
  onWaiting?: ((holder: LockHolder | undefined) => void) | undefined;
}

/** Locks on keys. Errors: `locked`, `cancelled`, and those of ConsulClient.call. */
export interface Locks {
  /** Takes `key` (`lock/app/<name>`). Those who wait are served in the order in which they came. */
  acquire(key: string, holder: LockHolder, options: AcquireOptions): Promise<Lock>;
  /** Who holds `key` now; undefined if nobody does. */
  holder(key: string, signal?: AbortSignal): Promise<LockHolder | 'unknown' | undefined>;
  /**
   * For work that no lock is worth: a fence above that of every holder so far, and below that of
   * the next one, to whom it gives way. Undefined while somebody holds `key`.
   */
  fenceOfNobody(key: string, signal: AbortSignal): Promise<number | undefined>;
}

export type AcquireLock = Locks['acquire'];

/** The session of every lock that the peer of `node` takes is called like this. */
export const lockSessionName = (node: string) => `covey lock ${node}`;

const RETRY_MS = 500;

export function createLocks(consul: ConsulClient): Locks {
  const direct = createKv(consul);
  // Each lock is looked after for as long as it is held or waited for, and there may be hundreds.
  const kv = { ...direct, watch: shareWatches(direct.watch) };

  const acquire: Locks['acquire'] = async (key, holder, { wait, signal, onWaiting }) => {
    const name = lockSessionName(holder.node);
    const session = await openSession(consul, { name, behavior: 'release', signal });
    try {
      const either = AbortSignal.any([signal, session.lost]);
      const take = () => tryTake(kv, key, holder, session, either);
      const isOwn = holder.givesWay || holder.endsSoon;
      const canWaitFor = (other: LockHolder | undefined) =>
        wait || (!isOwn && (other?.givesWay || other?.endsSoon));
      const tell = (other: LockHolder | undefined) => {
        if (!canWaitFor(other)) throw lockedError(key, other);
        onWaiting?.(other);
      };
      const fence =
        (wait ? undefined : await takeOr(kv, key, take, either, canWaitFor)) ??
        (await takeInTurn({ consul, kv }, { key, name, take }, either, tell));
      return held(kv, key, fence, session, holder.givesWay ?? false);
    } catch (error) {
      await session.close().catch(() => undefined); // the TTL ends it as well; the first error says more
      throw error;
    }
  };

  return {
    acquire,
    holder: async (key, signal) => {
      const entry = await kv.get(key, { signal, consistent: true });
      return entry?.session === undefined ? undefined : (readHolder(entry.value) ?? 'unknown');
    },
    fenceOfNobody: async (key, signal) => {
      const entry = await kv.get(key, { signal, consistent: true });
      // Giving a lock back changes its key too. One that was deleted says nothing of its holders.
      if (entry === undefined) return kv.cas(key, '', 0, signal);
      return entry.session === undefined ? entry.modifyIndex : undefined;
    },
  };
}

/** The fence, or undefined while another holds the key. */
async function tryTake(kv: Kv, key: string, holder: LockHolder, session: Session, signal: AbortSignal) {
  const result = await kv.transaction(
    [{ op: 'lock', key, value: JSON.stringify(holder), session: session.id }],
    signal,
  );
  // Not Consul's LockIndex: that one starts over when somebody deletes the key.
  if (result.ok) return result.indexes.get(key);
  const why = result.failures[0]?.why ?? '';
  if (/invalid session/i.test(why)) {
    throw new CoveyError(
      'unavailable',
      joinSentences([`Consul invalidated the session for the lock ${key}: ${why}`]),
      {
        hint: 'Check the cluster with `docker exec covey-consul consul members`, then try again.',
      },
    );
  }
  return undefined;
}

type Take = () => Promise<number | undefined>;

/** The fence, or undefined while one holds it who can be waited for. */
async function takeOr(
  kv: Kv,
  key: string,
  take: Take,
  signal: AbortSignal,
  canWaitFor: (holder: LockHolder | undefined) => boolean | undefined,
): Promise<number | undefined> {
  for (;;) {
    const fence = await take();
    if (fence !== undefined) return fence;
    const entry = await kv.get(key, { signal, consistent: true });
    // Given back between the two calls: once more.
    if (entry?.session === undefined) continue;
    const other = readHolder(entry.value);
    if (!canWaitFor(other)) throw lockedError(key, other);
    return undefined;
  }
}

/** Calls `onWaiting` for each holder that it waits for. */
async function takeInTurn(
  { consul, kv }: { consul: ConsulClient; kv: Kv },
  { key, name, take }: { key: string; name: string; take: Take },
  signal: AbortSignal,
  onWaiting: (holder: LockHolder | undefined) => void,
): Promise<number> {
  let told: string | undefined;
  const tell = (entry: KvEntry | undefined) => {
    if (entry?.session === undefined) return;
    if (told !== entry.session) onWaiting(readHolder(entry.value));
    told = entry.session;
  };
  tell(await kv.get(key, { signal }));
  return waitForTurn(consul, kv, key, name, signal, async () => {
    for await (const { entries } of kv.watch(key, signal)) {
      const entry = entries.find((one) => one.key === key);
      tell(entry);
      const fence = entry?.session === undefined ? await take() : undefined;
      if (fence !== undefined) return fence;
    }
    throw stopped(key, signal);
  });
}

/**
 * Stands in line for `key`, runs `take` when nobody is in front, and then leaves the line. A ticket
 * goes with the session that drew it, so who dies in line is gone from it. Without a line Consul
 * would wake all who wait at once, and the luckiest would win.
 */
export async function waitForTurn<T>(
  consul: ConsulClient,
  kv: Kv,
  key: string,
  name: string,
  signal: AbortSignal,
  take: () => Promise<T>,
): Promise<T> {
  const session = await openSession(consul, { name, behavior: 'delete', signal });
  const ticket = `${line(key)}${session.id}`;
  try {
    const drawn = await kv.transaction([{ op: 'lock', key: ticket, value: '', session: session.id }], signal);
    if (!drawn.ok)
      throw new CoveyError('failed', `Cannot queue for the lock ${key}: ${drawn.failures[0]?.why}.`);
    await untilFirst(kv, key, ticket, AbortSignal.any([signal, session.lost]));
    return await take();
  } finally {
    await session.close().catch(() => undefined); // the ticket goes with its TTL as well; `take` has its own outcome to report
  }
}

/** Where those who wait for `key` stand in line, by Consul's index of their tickets' creation. */
const line = (key: string) => `queue/${key}/`;

async function untilFirst(kv: Kv, key: string, ticket: string, signal: AbortSignal): Promise<void> {
  for await (const { entries } of kv.watch(line(key), signal)) {
    const [first] = entries.toSorted((a, b) => a.createIndex - b.createIndex);
    if (first?.key === ticket) return;
  }
  throw stopped(key, signal);
}

/** The lock, looked after: what takes it away aborts the signal within milliseconds. */
function held(kv: Kv, key: string, fence: number, session: Session, givesWay: boolean): Lock {
  const gone = new AbortController();
  const released = new AbortController();
  const quiet = AbortSignal.any([released.signal, session.lost]);
  const guard: KvOp = { op: 'check-session', key, session: session.id };

  const look = async () => {
    for await (const { entries } of kv.watch(key, quiet)) {
      if (entries.find((one) => one.key === key)?.session === session.id) continue;
      const entry = await present(kv, key, quiet);
      if (quiet.aborted || entry?.session === session.id) continue;
      const why =
        entry?.session === undefined
          ? 'it was released or deleted in Consul'
          : `${nameOf(key)} is now ${describeHolder(readHolder(entry.value))}`;
      return gone.abort(
        new CoveyError('locked', `This operation lost the lock ${key}: ${why}.`, {
          hint: 'Check the state of the app with `covey status`, then try again.',
        }),
      );
    }
  };
  void look();

  const giveWay = async () => {
    for await (const { entries } of kv.watch(line(key), quiet))
      if (entries.length > 0)
        return gone.abort(
          new CoveyError(
            'cancelled',
            `Cancelled: another operation is waiting for the lock on ${nameOf(key)}.`,
          ),
        );
  };
  if (givesWay) void giveWay();

  let releasing: Promise<void> | undefined;
  const release = () => {
    released.abort();
    releasing ??= session.close();
    return releasing;
  };
  return { key, fence, guard, signal: AbortSignal.any([session.lost, gone.signal]), release };
}

/**
 * The key as the present leader knows it: an old one may answer from before our acquisition. Asks
 * until there is an answer; the session's deadline ends `signal`.
 */
async function present(kv: Kv, key: string, signal: AbortSignal): Promise<KvEntry | undefined> {
  while (!signal.aborted) {
    const answer = await kv.get(key, { signal, consistent: true }).then(
      (entry) => ({ entry }),
      () => undefined,
    );
    if (answer) return answer.entry;
    await sleep(RETRY_MS, signal);
  }
  return undefined;
}

const nameOf = (key: string) => key.replace(/^lock\/(app\/)?/, '');

function lockedError(key: string, holder: LockHolder | undefined): CoveyError {
  return new CoveyError('locked', `${nameOf(key)} is ${describeHolder(holder)}.`, {
    hint: 'Use `--wait` to wait until the lock is released.',
  });
}

function stopped(key: string, signal: AbortSignal): CoveyError {
  if (signal.reason instanceof CoveyError) return signal.reason;
  return new CoveyError('cancelled', `Stopped waiting for the lock ${key}.`, { cause: signal.reason });
}

type Watch = (prefix: string, signal: AbortSignal) => ReturnType<Kv['watch']>;

/**
 * `watch` for many who look at one key each, by a single request for all keys that begin with the
 * same word (`lock/`): Consul has 200 connections for all programs of a node. The first state may
 * be some milliseconds old.
 */
function shareWatches(watch: Kv['watch']): Watch {
  const roots = new Map<string, Watch>();
  return (prefix, signal) => {
    const root = /^[^/]+\/?/.exec(prefix)?.[0] ?? prefix;
    const shared = roots.get(root) ?? shareOne(watch, root);
    roots.set(root, shared);
    return shared(prefix, signal);
  };
}

/** It runs while somebody looks. */
function shareOne(watch: Kv['watch'], root: string): Watch {
  const latest = createWatched<{ index: number; entries: readonly KvEntry[] } | undefined>(undefined);
  let lookers = 0;
  let running = new AbortController();

  async function follow(signal: AbortSignal): Promise<void> {
    for await (const state of watch(root, signal)) if (!signal.aborted) latest.set(state);
  }

  return async function* (prefix, signal) {
    lookers += 1;
    if (lookers === 1) {
      latest.set(undefined);
      running = new AbortController();
      void follow(running.signal);
    }
    try {
      let last: KvEntry[] | undefined;
      for await (const state of latest.changes(signal)) {
        if (state === undefined) continue;
        const entries = state.entries.filter(({ key }) => key.startsWith(prefix));
        if (last && sameEntries(last, entries)) continue;
        last = entries;
        yield { index: state.index, entries };
      }
    } finally {
      lookers -= 1;
      if (lookers === 0) running.abort();
    }
  };
}

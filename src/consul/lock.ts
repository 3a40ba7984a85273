import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { retry } from '../lib/retry.ts';
import { createWatched } from '../lib/watched.ts';
import type { ConsulClient } from './client.ts';
import { createKv, type Kv, type KvEntry, type KvOp, sameKvEntries } from './kv.ts';
import { describeLockHolder, type LockHolder, parseLockHolder } from './lock-holder.ts';
import { type ConsulSession, openConsulSession } from './session.ts';

export interface Lock {
  readonly key: string;
  /**
   * The fencing number, higher than that of every earlier holder. Steps carry it, and peers reject
   * a lower one.
   */
  readonly fence: number;
  /**
   * Aborts with a CoveyError if the lock is lost (session expired, key deleted or acquired by
   * another session). For a `givesWay` holder, it also aborts with `cancelled` when another
   * operation requests the lock.
   */
  readonly signal: AbortSignal;
  /** Add this to a transaction that must succeed only while the lock is still held. */
  readonly guard: KvOp;
  /**
   * Marks the holder as `givesWay` from now on, and calls `onRequested` when another operation waits
   * for the lock. The lock stays valid until `release`. Does nothing if the lock is lost.
   */
  giveWay(onRequested: (reason: CoveyError) => void): Promise<void>;
  /**
   * Releases the lock. If this throws `unavailable`, the session's TTL frees the lock at the
   * latest.
   */
  release(): Promise<void>;
}

interface AcquireOptions {
  /**
   * Queues behind the holder. Otherwise `acquire` throws `locked`, unless the holder is background
   * work (`givesWay` or `endsSoon`) and the caller is not.
   */
  wait: boolean;
  /** Cancels the wait. It does not affect an acquired lock, which lasts until `release`. */
  signal: AbortSignal;
  /**
   * Called for each holder that the caller waits for, with undefined if the holder is unreadable.
   */
  onWaiting?: ((holder: LockHolder | undefined) => void) | undefined;
}

/**
 * Distributed locks on Consul keys. Errors: `locked`, `cancelled`, and those of
 * `ConsulClient.call`.
 */
export interface Locks {
  /** Acquires `key` (`lock/app/<name>`). Waiters are served in the order of their arrival. */
  acquire(key: string, holder: LockHolder, options: AcquireOptions): Promise<Lock>;
  /** Returns the current holder of `key`, or undefined if the lock is free. */
  holder(key: string, signal?: AbortSignal): Promise<LockHolder | 'unknown' | undefined>;
  /**
   * Returns a fencing number for work that runs without the lock. It is higher than that of every
   * earlier holder and lower than that of the next one, which therefore takes precedence. Returns
   * undefined while `key` is locked.
   */
  fenceWithoutLock(key: string, signal: AbortSignal): Promise<number | undefined>;
}

export type AcquireLock = Locks['acquire'];

/** The name of the sessions for all locks that the peer on `node` acquires. */
export const lockSessionName = (node: string) => `covey lock ${node}`;

const RETRY_MS = 500;

export function createLocks(consul: ConsulClient): Locks {
  const direct = createKv(consul);
  // Each held or awaited lock needs a watch, and there may be hundreds, so they share requests.
  const kv = { ...direct, watch: shareWatches(direct.watch) };

  const acquire: Locks['acquire'] = async (key, holder, { wait, signal, onWaiting }) => {
    const name = lockSessionName(holder.node);
    const session = await openConsulSession(consul, { name, behavior: 'release', signal });
    try {
      const waitSignal = AbortSignal.any([signal, session.lost]);
      const attempt = () => tryAcquire(kv, key, holder, session, waitSignal);
      const isBackground = holder.givesWay || holder.endsSoon;
      const canWaitFor = (other: LockHolder | undefined) =>
        wait || (!isBackground && (other?.givesWay || other?.endsSoon));
      const reportHolder = (other: LockHolder | undefined) => {
        if (!canWaitFor(other)) throw lockedError(key, other);
        onWaiting?.(other);
      };
      const fence =
        (wait ? undefined : await acquireWithoutQueue(kv, key, attempt, waitSignal, canWaitFor)) ??
        (await acquireInTurn({ consul, kv }, { key, name, take: attempt }, waitSignal, reportHolder));
      return monitorLock(kv, key, fence, session, holder);
    } catch (error) {
      // If closing fails, the TTL ends the session. The first error is more informative.
      await session.close().catch(() => undefined);
      throw error;
    }
  };

  return {
    acquire,
    holder: async (key, signal) => {
      const entry = await kv.get(key, { signal, consistent: true });
      return entry?.session === undefined ? undefined : (parseLockHolder(entry.value) ?? 'unknown');
    },
    fenceWithoutLock: async (key, signal) => {
      const entry = await kv.get(key, { signal, consistent: true });
      // A release also raises the key's modifyIndex. A deleted key has no index, so create it.
      if (entry === undefined) return kv.cas(key, '', 0, signal);
      return entry.session === undefined ? entry.modifyIndex : undefined;
    },
  };
}

/** Returns the fencing number, or undefined if another session holds the key. */
async function tryAcquire(
  kv: Kv,
  key: string,
  holder: LockHolder,
  session: ConsulSession,
  signal: AbortSignal,
) {
  const result = await kv.transaction(
    [{ op: 'lock', key, value: JSON.stringify(holder), session: session.id }],
    signal,
  );
  // Use the modifyIndex as the fence. Consul's LockIndex restarts if the key is deleted.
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

type AcquireAttempt = () => Promise<number | undefined>;

/**
 * Returns the fencing number, or undefined if the caller may wait for the current holder. Throws
 * `locked` for any other holder.
 */
async function acquireWithoutQueue(
  kv: Kv,
  key: string,
  attempt: AcquireAttempt,
  signal: AbortSignal,
  canWaitFor: (holder: LockHolder | undefined) => boolean | undefined,
): Promise<number | undefined> {
  for (;;) {
    const fence = await attempt();
    if (fence !== undefined) return fence;
    const entry = await kv.get(key, { signal, consistent: true });
    // The lock was released between the two calls, so try again.
    if (entry?.session === undefined) continue;
    const other = parseLockHolder(entry.value);
    if (!canWaitFor(other)) throw lockedError(key, other);
    return undefined;
  }
}

/** Queues for the lock and returns the fencing number. Calls `onWaiting` once for each holder. */
async function acquireInTurn(
  { consul, kv }: { consul: ConsulClient; kv: Kv },
  { key, name, take: attempt }: { key: string; name: string; take: AcquireAttempt },
  signal: AbortSignal,
  onWaiting: (holder: LockHolder | undefined) => void,
): Promise<number> {
  let reportedSession: string | undefined;
  const reportHolder = (entry: KvEntry | undefined) => {
    if (entry?.session === undefined) return;
    if (reportedSession !== entry.session) onWaiting(parseLockHolder(entry.value));
    reportedSession = entry.session;
  };
  reportHolder(await kv.get(key, { signal }));
  return waitInLockQueue(consul, kv, key, name, signal, async () => {
    for await (const { entries } of kv.watch(key, signal)) {
      const entry = entries.find((one) => one.key === key);
      reportHolder(entry);
      const fence = entry?.session === undefined ? await attempt() : undefined;
      if (fence !== undefined) return fence;
    }
    throw waitCancelledError(key, signal);
  });
}

/**
 * Joins the queue for `key`, runs `acquire` on reaching the front, and then leaves the queue. A
 * ticket is deleted with its session, so a dead waiter does not block the queue. Without a queue,
 * Consul would wake all waiters at once and a random one would win.
 */
export async function waitInLockQueue<T>(
  consul: ConsulClient,
  kv: Kv,
  key: string,
  name: string,
  signal: AbortSignal,
  acquire: () => Promise<T>,
): Promise<T> {
  const session = await openConsulSession(consul, { name, behavior: 'delete', signal });
  const ticket = `${queuePrefix(key)}${session.id}`;
  try {
    const result = await kv.transaction(
      [{ op: 'lock', key: ticket, value: '', session: session.id }],
      signal,
    );
    if (!result.ok)
      throw new CoveyError('failed', `Cannot queue for the lock ${key}: ${result.failures[0]?.why}.`);
    await waitUntilFirst(kv, key, ticket, AbortSignal.any([signal, session.lost]));
    return await acquire();
  } finally {
    // If closing fails, the TTL removes the ticket. The caller needs the outcome of `acquire`.
    await session.close().catch(() => undefined);
  }
}

/** The prefix of the queue tickets for `key`. Their createIndex determines the order. */
const queuePrefix = (key: string) => `queue/${key}/`;

async function waitUntilFirst(kv: Kv, key: string, ticket: string, signal: AbortSignal): Promise<void> {
  for await (const { entries } of kv.watch(queuePrefix(key), signal)) {
    const [first] = entries.toSorted((a, b) => a.createIndex - b.createIndex);
    if (first?.key === ticket) return;
  }
  throw waitCancelledError(key, signal);
}

/**
 * Returns an acquired lock and watches it, so that its signal aborts within milliseconds of a loss.
 */
function monitorLock(kv: Kv, key: string, fence: number, session: ConsulSession, holder: LockHolder): Lock {
  const lost = new AbortController();
  const released = new AbortController();
  const stopWatching = AbortSignal.any([released.signal, session.lost]);
  const guard: KvOp = { op: 'check-session', key, session: session.id };

  const watchForLoss = async () => {
    for await (const { entries } of kv.watch(key, stopWatching)) {
      if (entries.find((one) => one.key === key)?.session === session.id) continue;
      const entry = await readFromLeader(kv, key, stopWatching);
      if (stopWatching.aborted || entry?.session === session.id) continue;
      const why =
        entry?.session === undefined
          ? 'it was released or deleted in Consul'
          : `${nameOf(key)} is now ${describeLockHolder(parseLockHolder(entry.value))}`;
      return lost.abort(
        new CoveyError('locked', `This operation lost the lock ${key}: ${why}.`, {
          hint: 'Check the state of the app with `covey status`, then try again.',
        }),
      );
    }
  };
  void watchForLoss();

  const watchForWaiters: Lock['giveWay'] = async (onRequested) => {
    for await (const { entries } of kv.watch(queuePrefix(key), stopWatching))
      if (entries.length > 0)
        return onRequested(
          new CoveyError(
            'cancelled',
            `Cancelled: another operation is waiting for the lock on ${nameOf(key)}.`,
          ),
        );
  };
  if (holder.givesWay) void watchForWaiters((reason) => lost.abort(reason));

  const giveWay: Lock['giveWay'] = async (onRequested) => {
    // The watch starts first, because Consul may apply a write whose response is lost.
    void watchForWaiters(onRequested);
    const value = JSON.stringify({ ...holder, givesWay: true });
    await kv.transaction([guard, { op: 'lock', key, value, session: session.id }], session.lost);
  };

  let releasing: Promise<void> | undefined;
  const release = () => {
    released.abort();
    releasing ??= session.close();
    return releasing;
  };
  return { key, fence, guard, signal: AbortSignal.any([session.lost, lost.signal]), giveWay, release };
}

/**
 * Reads the key from the current leader, because a former leader may return the state from before
 * the lock was acquired. Retries until it gets a response, or until the session's expiry aborts
 * `signal`.
 */
async function readFromLeader(kv: Kv, key: string, signal: AbortSignal): Promise<KvEntry | undefined> {
  const read = () => kv.get(key, { signal, consistent: true });
  // It only rejects after the signal has aborted, which the caller checks.
  return await retry(read, { intervalMs: RETRY_MS }, signal).catch(() => undefined);
}

const nameOf = (key: string) => key.replace(/^lock\/(app\/)?/, '');

function lockedError(key: string, holder: LockHolder | undefined): CoveyError {
  return new CoveyError('locked', `${nameOf(key)} is ${describeLockHolder(holder)}.`, {
    hint: 'Use `--wait` to wait until the lock is released.',
  });
}

function waitCancelledError(key: string, signal: AbortSignal): CoveyError {
  if (signal.reason instanceof CoveyError) return signal.reason;
  return new CoveyError('cancelled', `Stopped waiting for the lock ${key}.`, { cause: signal.reason });
}

type Watch = (prefix: string, signal: AbortSignal) => ReturnType<Kv['watch']>;

/**
 * Returns a `watch` that uses one request for all keys with the same first segment, such as
 * `lock/`, because Consul allows only 200 connections for all programs of a node. The first state
 * may be a few milliseconds old.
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

/** Shares one watch of `root`. It runs only while it has subscribers. */
function shareOne(watch: Kv['watch'], root: string): Watch {
  const latest = createWatched<{ index: number; entries: readonly KvEntry[] } | undefined>(undefined);
  let subscribers = 0;
  let running = new AbortController();

  async function follow(signal: AbortSignal): Promise<void> {
    for await (const state of watch(root, signal)) if (!signal.aborted) latest.set(state);
  }

  return async function* (prefix, signal) {
    subscribers += 1;
    if (subscribers === 1) {
      latest.set(undefined);
      running = new AbortController();
      void follow(running.signal);
    }
    try {
      let last: KvEntry[] | undefined;
      for await (const state of latest.changes(signal)) {
        if (state === undefined) continue;
        const entries = state.entries.filter(({ key }) => key.startsWith(prefix));
        if (last && sameKvEntries(last, entries)) continue;
        last = entries;
        yield { index: state.index, entries };
      }
    } finally {
      subscribers -= 1;
      if (subscribers === 0) running.abort();
    }
  };
}

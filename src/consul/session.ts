import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { sleep } from '../lib/sleep.ts';
import type { ConsulClient } from './client.ts';
import { createMembers } from './members.ts';

/** A lease in Consul that this process renews in the background. */
export interface Session {
  readonly id: string;
  /** Aborted with a CoveyError when it is lost, before Consul gives its locks away. */
  readonly lost: AbortSignal;
  /**
   * Ends the session; Consul frees what it holds at once. Throws `unavailable`: then it is asked
   * for in the background for as long as the TTL lasts.
   */
  close(): Promise<void>;
}

export interface SessionOptions {
  /** Shown in Consul's UI, and what `destroySessions` goes by. */
  name: string;
  /** What becomes of the held keys when the session ends: they stay and are free, or they go. */
  behavior: 'release' | 'delete';
  signal?: AbortSignal | undefined;
}

// Consul ends a session at most some TTL later (it counts twice the TTL, and starts over with a new
// leader), so a dead holder is noticed after 15 to 30 s.
const TTL_S = 15;
const RENEW_EVERY_MS = (TTL_S / 3) * 1000;
const RETRY_MS = 500;
const never = new AbortController().signal;

/**
 * Opens a session that lives as long as this process renews it.
 * It is tied to no health check: `serfHealth`, the default, also fails when gossip is late on a
 * busy machine, and would cut off a deploy whose peer is well. The TTL tells whether the process
 * lives and reaches the leader.
 * Its lock delay is 0: that is for holders that do not know yet that they lost a lock. Ours stop by
 * their own clock before Consul lets go, and fencing numbers stop what comes late.
 */
export async function openSession(consul: ConsulClient, options: SessionOptions): Promise<Session> {
  const { name } = options;
  const lost = new AbortController();
  const closed = new AbortController();
  let deadline: NodeJS.Timeout | undefined;
  let lastError: CoveyError | undefined;

  // Counted from before the request: Consul's own clock starts later, so ours runs out first.
  const extend = (sentAt: number) => {
    clearTimeout(deadline);
    const left = sentAt + TTL_S * 1000 - performance.now();
    // A renewal may come back in the moment of the close.
    if (closed.signal.aborted) return;
    deadline = setTimeout(() => lose(late, lastError), Math.max(0, left));
  };
  const late = `it was not renewed for ${TTL_S} s`;
  const lose = (why: string, cause: CoveyError | undefined) => {
    clearTimeout(deadline);
    closed.abort();
    const hint = 'Check the cluster with `docker exec covey-consul consul members`, then try again.';
    const message = joinSentences([`Lost the Consul session "${name}": ${why}.`, cause?.message ?? '']);
    lost.abort(new CoveyError('unavailable', message, { cause, hint }));
  };

  const { id, sentAt } = await create(consul, options);
  extend(sentAt);

  const keepAlive = async () => {
    let pause = RENEW_EVERY_MS;
    for (;;) {
      await sleep(pause, closed.signal);
      if (closed.signal.aborted) return;
      const started = performance.now();
      try {
        const bounds = { signal: closed.signal, timeoutMs: RENEW_EVERY_MS, urgent: true };
        await consul.call((o) => consul.raw.session.renew({ ...o, id }), bounds);
        extend(started);
        pause = RENEW_EVERY_MS;
      } catch (error) {
        if (closed.signal.aborted) return;
        lastError = asCoveyError(error);
        if (lastError.code === 'not-found') return lose('Consul invalidated it', lastError);
        // No leader, or the agent restarts: the deadline decides how long that may last.
        pause = RETRY_MS;
      }
    }
  };
  void keepAlive();

  const close = async () => {
    closed.abort();
    clearTimeout(deadline);
    const destroy = () => consul.call((o) => consul.raw.session.destroy({ ...o, id }));
    await destroy().catch((error) => {
      void insist(destroy);
      throw error;
    });
  };
  return { id, lost: lost.signal, close };
}

/** Asks until it was heard, for as long as the TTL lasts. It keeps no process alive. */
async function insist(destroy: () => Promise<unknown>): Promise<void> {
  const end = performance.now() + 2 * TTL_S * 1000;
  while (performance.now() < end) {
    await sleep(RETRY_MS, undefined, { ref: false });
    const isHeard = await destroy().then(
      () => true,
      () => false, // the next try, or the TTL; who closed it was told the first error
    );
    if (isHeard) return;
  }
}

/** Creates it; a node that has only just joined may not be in Consul's catalog yet. */
async function create(consul: ConsulClient, { name, behavior, signal = never }: SessionOptions) {
  const settings = { name, behavior, ttl: `${TTL_S}s`, lockdelay: '0s', checks: [] as string[] };
  const patience = performance.now() + TTL_S * 1000;
  for (;;) {
    const sentAt = performance.now();
    try {
      const { body } = await consul.call((o) => consul.raw.session.create({ ...o, ...settings }), { signal });
      return { id: z.object({ ID: z.string() }).parse(body).ID, sentAt };
    } catch (error) {
      if (!/missing node registration/i.test(asCoveyError(error).message) || sentAt > patience) throw error;
      await sleep(RETRY_MS, signal);
    }
  }
}

/**
 * Ends all sessions called `name` on the agent's node; how many. A peer that starts so frees what
 * its predecessor held when it was killed. Call it before the first lock is taken.
 */
export async function destroySessions(
  consul: ConsulClient,
  name: string,
  signal?: AbortSignal,
): Promise<number> {
  const { name: node } = await createMembers(consul).self(signal);
  const { body } = await consul.call((o) => consul.raw.session.node({ ...o, node }), { signal });
  const mine = z
    .array(z.object({ ID: z.string(), Name: z.string() }))
    .parse(body)
    .filter((one) => one.Name === name);
  for (const { ID } of mine)
    await consul.call((o) => consul.raw.session.destroy({ ...o, id: ID }), { signal });
  return mine.length;
}

/** One session for all locks that a process takes by it; a new one after it was lost. */
export function sharedSession(consul: ConsulClient, name: string) {
  let opening: Promise<Session> | undefined;
  let current: Session | undefined;
  const open = async () => {
    try {
      current = await openSession(consul, { name, behavior: 'release' });
      return current;
    } finally {
      opening = undefined;
    }
  };
  /** No caller's signal: all callers of the moment share the attempt. */
  const get = async (): Promise<Session> => {
    if (current && !current.lost.aborted) return current;
    opening ??= open();
    return opening;
  };
  /** Consul says that it is over; its own renewal will hear so too, and abort `lost`. */
  const forget = (session: Session) => {
    if (current === session) current = undefined;
  };
  const close = async () => {
    const last = opening ? await opening : current;
    current = undefined;
    await last?.close();
  };
  return { get, forget, close };
}

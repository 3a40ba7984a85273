import { z } from 'zod';
import { whileAwakeClock } from '../lib/clock.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { retry } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import type { ConsulClient } from './client.ts';
import { createConsulMembers } from './members.ts';

/** A Consul session that this process renews in the background. */
export interface ConsulSession {
  readonly id: string;
  /** Aborts with a CoveyError when the session is lost, before Consul releases its locks. */
  readonly lost: AbortSignal;
  /**
   * Destroys the session, which immediately frees its locks. If this throws `unavailable`, the
   * request is retried in the background until the session has expired.
   */
  close(): Promise<void>;
}

export interface ConsulSessionOptions {
  /** Shown in Consul's UI. `destroySessions` selects sessions by this name. */
  name: string;
  /** Whether the locked keys are unlocked or deleted when the session is invalidated. */
  behavior: 'release' | 'delete';
  signal?: AbortSignal | undefined;
}

// Consul expires a session after twice its TTL (`SessionTTLMultiplier`), and restarts the timer after
// a leader change. A dead holder is therefore noticed after about 30 s.
const TTL_S = 15;

/** The holder gives the session up shortly before Consul does, and not after a pause that Consul tolerates. */
const LOST_AFTER_S = 2 * TTL_S - 2;

/** This leaves 5 s for a renewal after a pause of 20 s. */
const RENEW_EVERY_MS = 3_000;
const RENEW_TIMEOUT_MS = 5_000;
const RETRY_MS = 500;
const never = new AbortController().signal;

/**
 * Opens a session that lasts as long as this process renews it.
 *
 * The session has no health checks. The default check, `serfHealth`, also fails if gossip is slow
 * on a busy machine, which would abort a deploy on a healthy peer. The TTL already shows whether
 * the process is alive and can reach the leader.
 *
 * The lock delay is 0. A delay protects against holders that have not noticed the loss of a lock.
 * Ours stop by their own timer before Consul releases the lock, and fencing numbers block late
 * steps.
 */
export async function openConsulSession(
  consul: ConsulClient,
  options: ConsulSessionOptions,
): Promise<ConsulSession> {
  const { name } = options;
  const lost = new AbortController();
  const closed = new AbortController();
  let deadline: NodeJS.Timeout | undefined;
  let lastError: CoveyError | undefined;

  // Measure from before the request. Consul's timer starts later, so ours expires first.
  const extend = (sentAt: number) => {
    clearTimeout(deadline);
    const remainingMs = sentAt + LOST_AFTER_S * 1000 - performance.now();
    // A renewal may complete just as the session is closed.
    if (closed.signal.aborted) return;
    deadline = setTimeout(() => lose(expiredReason, lastError), Math.max(0, remainingMs));
  };
  const expiredReason = `it was not renewed for ${LOST_AFTER_S} s`;
  const lose = (why: string, cause: CoveyError | undefined) => {
    clearTimeout(deadline);
    closed.abort();
    const hint =
      'This node or Consul may have been overloaded or paused. Check the cluster with `docker exec covey-consul consul members`, then try again.';
    const message = joinSentences([`Lost the Consul session "${name}": ${why}.`, cause?.message ?? '']);
    lost.abort(new CoveyError('unavailable', message, { cause, hint }));
  };

  const { id, sentAt } = await create(consul, options);
  extend(sentAt);

  const keepAlive = async () => {
    let delayMs = RENEW_EVERY_MS;
    for (;;) {
      await sleep(delayMs, closed.signal);
      if (closed.signal.aborted) return;
      const started = performance.now();
      try {
        const callOptions = { signal: closed.signal, timeoutMs: RENEW_TIMEOUT_MS, urgent: true };
        await consul.call((o) => consul.raw.session.renew({ ...o, id }), callOptions);
        extend(started);
        lastError = undefined;
        // A response from before a pause leaves little time for the next renewal.
        delayMs = Math.max(0, started + RENEW_EVERY_MS - performance.now());
      } catch (error) {
        if (closed.signal.aborted) return;
        lastError = asCoveyError(error);
        if (lastError.code === 'not-found') return lose('Consul invalidated it', lastError);
        // There is no leader, or the agent is restarting. Retry until the deadline expires.
        delayMs = RETRY_MS;
      }
    }
  };
  void keepAlive();

  const close = async () => {
    closed.abort();
    clearTimeout(deadline);
    const destroy = () => consul.call((o) => consul.raw.session.destroy({ ...o, id }));
    await destroy().catch((error) => {
      void retryDestroy(destroy);
      throw error;
    });
  };
  return { id, lost: lost.signal, close };
}

/** Retries until it succeeds or the session has expired. It does not keep the process alive. */
async function retryDestroy(destroy: () => Promise<unknown>): Promise<void> {
  await sleep(RETRY_MS, undefined, { ref: false });
  const options = { intervalMs: RETRY_MS, timeoutMs: 2 * TTL_S * 1000, clock: whileAwakeClock };
  // The TTL will end the session. The caller of `close` already got the first error.
  await retry(destroy, options).catch(() => undefined);
}

/** Creates the session. Retries if the node has just joined and is not yet in Consul's catalog. */
async function create(consul: ConsulClient, { name, behavior, signal = never }: ConsulSessionOptions) {
  const settings = { name, behavior, ttl: `${TTL_S}s`, lockdelay: '0s', checks: [] as string[] };
  const attempt = async () => {
    const sentAt = performance.now();
    const { body } = await consul.call((o) => consul.raw.session.create({ ...o, ...settings }), { signal });
    return { id: z.object({ ID: z.string() }).parse(body).ID, sentAt };
  };
  const shouldRetry = ({ message }: CoveyError) => /missing node registration/i.test(message);
  return await retry(attempt, { intervalMs: RETRY_MS, timeoutMs: TTL_S * 1000, shouldRetry }, signal);
}

/**
 * Destroys all sessions called `name` on the agent's node, and returns their number. A starting
 * peer uses this to free the locks of a killed predecessor. Call it before acquiring the first
 * lock.
 */
export async function destroySessions(
  consul: ConsulClient,
  name: string,
  signal?: AbortSignal,
): Promise<number> {
  const { name: node } = await createConsulMembers(consul).self(signal);
  const { body } = await consul.call((o) => consul.raw.session.node({ ...o, node }), { signal });
  const matching = z
    .array(z.object({ ID: z.string(), Name: z.string() }))
    .parse(body)
    .filter((one) => one.Name === name);
  for (const { ID } of matching)
    await consul.call((o) => consul.raw.session.destroy({ ...o, id: ID }), { signal });
  return matching.length;
}

/** Provides one session for several locks of a process, and opens a new one after it is lost. */
export function createSharedSession(consul: ConsulClient, name: string) {
  let opening: Promise<ConsulSession> | undefined;
  let current: ConsulSession | undefined;
  const open = async () => {
    try {
      current = await openConsulSession(consul, { name, behavior: 'release' });
      return current;
    } finally {
      opening = undefined;
    }
  };
  /** Has no signal parameter, because concurrent callers share one attempt. */
  const get = async (): Promise<ConsulSession> => {
    if (current && !current.lost.aborted) return current;
    opening ??= open();
    return opening;
  };
  /**
   * Discards a session that Consul reported as invalid. Its next renewal fails and aborts `lost`.
   */
  const forget = (session: ConsulSession) => {
    if (current === session) current = undefined;
  };
  const close = async () => {
    const last = opening ? await opening : current;
    current = undefined;
    await last?.close();
  };
  return { get, forget, close };
}

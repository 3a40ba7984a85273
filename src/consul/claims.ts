import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { readJson } from '../lib/json.ts';
import { retry } from '../lib/retry.ts';
import type { WatchCallbacks } from './blocking.ts';
import type { ConsulClient } from './client.ts';
import type { ConsulEvent } from './events.ts';
import { createKv, type Kv, type KvEntry, type KvOp } from './kv.ts';
import { createSharedSession } from './session.ts';

type Outcome = 'done' | 'failed';

export interface ClaimRecord {
  id: string;
  /** `queued`: no node has started it. `abandoned`: the node that ran it died or lost Consul. */
  state: 'queued' | 'running' | 'abandoned' | Outcome;
  /** The node that runs or ran the event. For a queued event, the node that enqueued it. */
  node: string;
  /** The time of the last state change, in ISO 8601 and UTC. */
  since: string;
  /** The event itself, if it was stored by `enqueue` or `markHistoryDone`. */
  event?: ConsulEvent;
  /** The cause of a failure, if the node that ran the event reported one. */
  error?: ClaimError;
}

/** The code and the possibly truncated message of a CoveyError. */
interface ClaimError {
  code: string;
  message: string;
}

/**
 * The result of an attempt to claim an event.
 * - `mine`: run the event, and stop if `lost` aborts.
 * - `taken`: another node is running it.
 * - `done`: it has finished, successfully or not.
 */
type Claim = { state: 'mine'; lost: AbortSignal } | { state: 'taken' } | { state: 'done' };

/**
 * Ensures that exactly one of the peers that see a Consul event acts on it.
 *
 * A claim is a lock on `covey/event/<id>`, which its session releases if the holder dies. A peer
 * that takes over an abandoned claim uses the event's ID as the request ID. The journal and the
 * record contain that ID, so no work is repeated.
 *
 * A peer first stores each event (`enqueue`), so that the event outlives all peers that saw it.
 * Then, on each update from `watch`, it claims the first unfinished event of each app
 * (`compareClaims`).
 *
 * `enqueue`, `markHistoryDone`, `claim` and `finish` retry for as long as Consul is unavailable, so
 * pass them a signal. Other errors are those of `ConsulClient.call`.
 */
export interface Claims {
  /** Stores an event as queued, unless it is already stored. */
  enqueue(event: ConsulEvent, signal?: AbortSignal): Promise<void>;
  /**
   * Stores as done the events that the agent received before covey first ran on this node, except
   * those that are already stored. It has an effect only once per node.
   */
  markHistoryDone(events: readonly ConsulEvent[], signal?: AbortSignal): Promise<void>;
  /** Tries to claim an event. Claiming an event that this peer is running returns `mine` again. */
  claim(eventId: string, signal?: AbortSignal): Promise<Claim>;
  /** Records the final outcome. Throws `conflict` if another node has taken over the claim. */
  finish(eventId: string, outcome: Outcome, signal?: AbortSignal, error?: ClaimError): Promise<void>;
  list(signal?: AbortSignal): Promise<ClaimRecord[]>;
  watch(signal: AbortSignal, callbacks?: WatchCallbacks): AsyncIterable<ClaimRecord[]>;
  /**
   * Deletes finished records that are older than a day and not among the newest 1,000. Returns how
   * many were deleted.
   */
  prune(now: Date, signal?: AbortSignal): Promise<number>;
  /** Releases all unfinished claims, so that other peers can take them over immediately. */
  close(): Promise<void>;
}

const PREFIX = 'covey/event/';
const HISTORY_PREFIX = 'covey/event-history/';
// An agent replays its last 256 events to a restarted peer, so their records must still exist.
const MIN_RETAINED_RECORDS = 1000;
const MIN_RETENTION_MS = 24 * 3600 * 1000;
const RETRY_MS = 500;
// The log of the node that ran the event has the complete message.
const MAX_MESSAGE_CHARACTERS = 500;

export const claimSessionName = (node: string) => `covey events ${node}`;

const eventSchema = z.object({ id: z.string(), name: z.string(), payload: z.string(), ltime: z.number() });
const recordSchema = z.object({
  node: z.string(),
  since: z.string(),
  state: z.enum(['queued', 'running', 'done', 'failed']),
  event: eventSchema.optional(),
  error: z.object({ code: z.string(), message: z.string() }).optional(),
});
type StoredClaim = z.infer<typeof recordSchema>;

/** Returns the claims of the peer on `node`. At startup, the peer calls `destroySessions`. */
export function createClaims(consul: ConsulClient, node: string): Claims {
  const kv = createKv(consul);
  const timestamp = () => new Date().toISOString();
  const session = createSharedSession(consul, claimSessionName(node));

  const markHistoryDone: Claims['markHistoryDone'] = async (events, signal) => {
    if (await kv.get(HISTORY_PREFIX + node, { signal, consistent: true })) return;
    for (const event of events)
      await storeIfAbsent(kv, event.id, { node, since: timestamp(), state: 'done', event }, signal);
    await kv.put(HISTORY_PREFIX + node, timestamp(), signal);
  };

  const claim: Claims['claim'] = async (eventId, signal) => {
    for (;;) {
      const ownSession = await session.get();
      const entry = await kv.get(PREFIX + eventId, { signal, consistent: true });
      const stored = entry && readStored(entry);
      if (isFinished(stored)) return { state: 'done' };
      if (entry?.session === ownSession.id) return { state: 'mine', lost: ownSession.lost };
      if (entry?.session !== undefined) return { state: 'taken' };
      const event = stored?.event && { event: stored.event };
      const value: StoredClaim = { ...event, node, since: timestamp(), state: 'running' };
      const key = PREFIX + eventId;
      const result = await kv.transaction(
        [
          entry ? { op: 'check-index', key, index: entry.modifyIndex } : { op: 'check-not-exists', key },
          { op: 'lock', key, value: JSON.stringify(value), session: ownSession.id },
        ],
        signal,
      );
      if (result.ok) return { state: 'mine', lost: ownSession.lost };
      if (result.failures.some((failure) => /invalid session/i.test(failure.why))) session.forget(ownSession);
    }
  };

  const finish: Claims['finish'] = async (eventId, outcome, signal, error) => {
    for (;;) {
      const entry = await kv.get(PREFIX + eventId, { signal, consistent: true });
      const stored = entry && readStored(entry);
      if (!entry || !stored || stored.node !== node || stored.state === 'queued') {
        const detail = stored ? `its state is ${stored.state} on ${stored.node}` : 'no node has claimed it';
        throw new CoveyError('conflict', `${node} cannot finish Consul event ${eventId}: ${detail}.`);
      }
      if (stored.state !== 'running') return;
      const storedError = error && {
        code: error.code,
        message: error.message.slice(0, MAX_MESSAGE_CHARACTERS),
      };
      const finished = {
        ...stored,
        ...(storedError && { error: storedError }),
        state: outcome,
        since: timestamp(),
      };
      const { key, modifyIndex: index, session: holderSession } = entry;
      const value = JSON.stringify(finished);
      const ops: KvOp[] = [
        { op: 'check-index', key, index },
        holderSession ? { op: 'unlock', key, value, session: holderSession } : { op: 'set', key, value },
      ];
      if ((await kv.transaction(ops, signal)).ok) return;
    }
  };

  const prune: Claims['prune'] = async (now, signal) => {
    const expired = (await kv.list(PREFIX, { signal }))
      .map((entry) => ({ entry, stored: readStored(entry) }))
      .toSorted((a, b) => b.entry.createIndex - a.entry.createIndex)
      .slice(MIN_RETAINED_RECORDS)
      .filter(({ stored }) => isFinished(stored))
      .filter(({ stored }) => now.getTime() - Date.parse(stored?.since ?? '') > MIN_RETENTION_MS);
    let deleted = 0;
    for (const { entry } of expired) if (await kv.remove(entry.key, entry.modifyIndex, signal)) deleted += 1;
    return deleted;
  };

  return {
    enqueue: (event, signal) =>
      retryWhileUnavailable(
        () => storeIfAbsent(kv, event.id, { node, since: timestamp(), state: 'queued', event }, signal),
        signal,
      ),
    markHistoryDone: (events, signal) => retryWhileUnavailable(() => markHistoryDone(events, signal), signal),
    claim: (eventId, signal) => retryWhileUnavailable(() => claim(eventId, signal), signal),
    finish: (eventId, outcome, signal, error) =>
      retryWhileUnavailable(() => finish(eventId, outcome, signal, error), signal),
    list: async (signal) => toRecords(await kv.list(PREFIX, { signal, consistent: true })),
    watch: async function* (signal, callbacks) {
      for await (const { entries } of kv.watch(PREFIX, signal, callbacks)) yield toRecords(entries);
    },
    prune,
    close: session.close,
  };
}

/** Orders claims by Lamport time and then by ID, which gives the same order on every node. */
export function compareClaims(a: ClaimRecord, b: ClaimRecord): number {
  const time = (a.event?.ltime ?? 0) - (b.event?.ltime ?? 0);
  return time !== 0 ? time : a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}

/**
 * Retries while Consul is unavailable. Each attempt checks the stored state first, so an attempt
 * with an unknown outcome is safe to repeat.
 */
function retryWhileUnavailable<T>(attempt: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  return retry(attempt, { intervalMs: RETRY_MS, shouldRetry: ({ code }) => code === 'unavailable' }, signal);
}

async function storeIfAbsent(kv: Kv, id: string, stored: StoredClaim, signal?: AbortSignal): Promise<void> {
  await kv.cas(PREFIX + id, JSON.stringify(stored), 0, signal);
}

function toRecords(entries: readonly KvEntry[]): ClaimRecord[] {
  return entries.flatMap((entry) => {
    const stored = readStored(entry);
    if (!stored) return [];
    const { node, since, event, error } = stored;
    const id = entry.key.slice(PREFIX.length);
    const state = stored.state === 'running' && entry.session === undefined ? 'abandoned' : stored.state;
    return [{ id, state, node, since, ...(event && { event }), ...(error && { error }) }];
  });
}

/** Returns undefined for an invalid, manually written value. The event is then unclaimed. */
const readStored = ({ value }: KvEntry): StoredClaim | undefined => readJson(value, recordSchema);

const isFinished = (stored: StoredClaim | undefined) =>
  stored?.state === 'done' || stored?.state === 'failed';

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { type BlockingQueryOptions, blockingQuery, type WatchCallbacks } from './blocking.ts';
import type { ConsulClient, ConsulErrorCause } from './client.ts';
import { createEmptyWatchDamper } from './empty-watch.ts';
import {
  createKvListParser,
  decodeKvItem,
  type KvEntry,
  type KvItem,
  kvItemSchema,
  kvItemsSchema,
  toKvEntry,
} from './kv-entries.ts';
import { retryWhileConsulStalls } from './stall-retry.ts';

export type { KvEntry };

interface ReadOptions {
  signal?: AbortSignal | undefined;
  /** Makes the leader confirm its leadership. This costs a round trip and prevents stale reads. */
  consistent?: boolean;
}

/**
 * Consul's key-value store, without the restrictions on the characters in keys. All calls throw
 * CoveyError: `unavailable` (agent unreachable, no leader), `denied`, `cancelled`. If a write fails
 * with `unavailable`, its outcome is unknown, so read the key again.
 */
export interface Kv {
  get(key: string, options?: ReadOptions): Promise<KvEntry | undefined>;
  /** Returns the entries whose keys start with `prefix`, sorted by key. */
  list(prefix: string, options?: ReadOptions): Promise<KvEntry[]>;
  /**
   * Writes only if the key's modifyIndex is `index`, where 0 means that the key must not exist.
   * Returns the new modifyIndex, or undefined if the condition failed.
   */
  cas(key: string, value: string, index: number, signal?: AbortSignal): Promise<number | undefined>;
  /** Writes unconditionally, and returns the new modifyIndex. */
  put(key: string, value: string, signal?: AbortSignal): Promise<number>;
  /** Removes the key. With `index`, returns false instead if the modifyIndex differs. */
  remove(key: string, index?: number, signal?: AbortSignal): Promise<boolean>;
  /** Applies up to 64 operations atomically. A failed condition returns `{ ok: false }`. */
  transaction(ops: readonly KvOp[], signal?: AbortSignal): Promise<TransactionResult>;
  /**
   * Yields the entries under `prefix`, immediately and after each change. Changes that arrive
   * faster than the consumer reads are merged, and the same content is never yielded twice in a
   * row. The watch survives the loss of the agent or the leader (see `onError`), returns only when
   * `signal` aborts, and never throws. Successive results share unchanged entries, so do not modify them.
   */
  watch(
    prefix: string,
    signal: AbortSignal,
    callbacks?: WatchCallbacks,
  ): AsyncIterable<{ index: number; entries: KvEntry[] }>;
}

/** @param options.dampsEmptyWatches lets watches write tombstones. See `createEmptyWatchDamper`. */
export function createKv(consul: ConsulClient, { dampsEmptyWatches = false } = {}): Kv {
  const { kv } = consul.raw;

  const getOnce: Kv['get'] = async (key, { signal, consistent } = {}) => {
    if (pathSafePrefix(validKey(key)) !== key) {
      const found = await readByTransaction(consul, key, { signal, ...consistencyOptions(consistent) });
      return found && decodeKvItem(found);
    }
    const { body } = await consul.call((o) => kv.get({ ...o, ...consistencyOptions(consistent), key }), {
      signal,
    });
    return body === undefined ? undefined : toKvEntry(kvItemSchema.parse(body));
  };

  const listOnce: Kv['list'] = async (prefix, { signal, consistent } = {}) => {
    const { body } = await consul.call(
      (o) => kv.get({ ...o, ...consistencyOptions(consistent), key: pathSafePrefix(prefix), recurse: true }),
      { signal },
    );
    return withPrefix(kvItemsSchema.parse(body ?? []).map(toKvEntry), prefix);
  };

  const get: Kv['get'] = (key, options) =>
    retryWhileConsulStalls(() => getOnce(key, options), options?.signal);
  const list: Kv['list'] = (prefix, options) =>
    retryWhileConsulStalls(() => listOnce(prefix, options), options?.signal);

  // Writes use transactions, because only those return the index of the write.
  const cas: Kv['cas'] = async (key, value, index, signal) => {
    const result = await transact(consul, [{ op: 'cas', key: validKey(key), value, index }], signal);
    return result.ok ? result.indexes.get(key) : undefined;
  };

  const put: Kv['put'] = async (key, value, signal) => {
    const result = await transact(consul, [{ op: 'set', key: validKey(key), value }], signal);
    const index = result.ok ? result.indexes.get(key) : undefined;
    if (index !== undefined) return index;
    throw notWrittenError(key, result);
  };

  const remove: Kv['remove'] = async (key, index, signal) => {
    const target = { key: validKey(key) };
    const op: KvOp =
      index === undefined ? { op: 'delete', ...target } : { op: 'delete-cas', ...target, index };
    const result = await transact(consul, [op], signal);
    if (result.ok || index !== undefined) return result.ok;
    throw notWrittenError(key, result);
  };

  const notWrittenError = (key: string, result: TransactionResult) => {
    const why = result.ok
      ? 'the response contains no index'
      : result.failures.map((failure) => failure.why).join('; ');
    return new CoveyError(
      'failed',
      joinSentences([`Consul at ${consul.address} did not write ${key}: ${why}`]),
    );
  };

  async function* watch(prefix: string, signal: AbortSignal, callbacks?: WatchCallbacks) {
    let last: KvEntry[] | undefined;
    // With `raw`, the library returns the response unparsed. Consul ignores it in a recursive read.
    const run = (o: BlockingQueryOptions) =>
      kv.get({ ...o, key: pathSafePrefix(prefix), recurse: true, raw: true });
    const parse = createKvListParser();
    const read = (body: unknown) =>
      body === undefined ? [] : withPrefix(parse(bufferSchema.parse(body)), prefix);
    const responses = blockingQuery(consul, run, read, signal, callbacks);
    const damp = createEmptyWatchDamper(() => {
      // No reader ever sees this key, because a transaction is atomic.
      const key = `${prefix}${randomUUID()}`;
      return transact(
        consul,
        [
          { op: 'set', key, value: '' },
          { op: 'delete', key },
        ],
        signal,
      );
    });
    for await (const { value: current, index } of responses) {
      if (dampsEmptyWatches) damp({ index, isEmpty: current.length === 0 });
      if (last && sameKvEntries(last, current)) continue;
      last = current;
      yield { index: Number(index), entries: current };
    }
  }

  return { get, list, cas, put, remove, transaction: (ops, signal) => transact(consul, ops, signal), watch };
}

/** Resolves once a key with the prefix exists, or when the signal aborts. */
export async function untilKeyExists(
  kv: Pick<Kv, 'watch'>,
  prefix: string,
  signal: AbortSignal,
): Promise<void> {
  for await (const { entries } of kv.watch(prefix, signal)) if (entries.length > 0) return;
}

function consistencyOptions(consistent: boolean | undefined) {
  return consistent ? { consistent: true } : {};
}

function validKey(key: string): string {
  if (key === '' || key.startsWith('/'))
    throw new CoveyError('invalid', `"${key}" is not a valid Consul key: it is empty or starts with "/".`);
  return key;
}

/**
 * Returns the longest prefix of a key that every Consul version accepts in a request path. Version
 * 1.21.5 rejects other characters there, and later versions reject or normalize `..`, `//` and
 * `/./`. The body of a transaction accepts any key.
 */
function pathSafePrefix(key: string): string {
  return /^(?:(?![.][.]|[/]{2}|[/][.](?:[/]|$))[A-Za-z0-9,_./-])*/.exec(key)?.[0] ?? '';
}

/** Compares the indexes too, because a check-and-set writer needs the current index. */
export function sameKvEntries(before: readonly KvEntry[], current: readonly KvEntry[]): boolean {
  return (
    before.length === current.length &&
    current.every(({ key, value, modifyIndex, createIndex, session }, index) => {
      const one = before[index];
      return (
        one?.modifyIndex === modifyIndex &&
        one.key === key &&
        one.createIndex === createIndex &&
        one.session === session &&
        one.value === value
      );
    })
  );
}

function withPrefix(entries: readonly KvEntry[], prefix: string): KvEntry[] {
  return entries.filter(({ key }) => key.startsWith(prefix));
}

/**
 * One operation of a transaction. The `check-*` operations write nothing, but fail the transaction
 * unless their condition holds. `check-session` requires that the session holds the key's lock.
 */
export type KvOp =
  | { op: 'set'; key: string; value: string }
  | { op: 'cas'; key: string; value: string; index: number } // Index 0 requires a new key.
  | { op: 'delete'; key: string }
  | { op: 'delete-cas'; key: string; index: number }
  | { op: 'check-index'; key: string; index: number }
  | { op: 'check-not-exists'; key: string }
  | { op: 'check-session'; key: string; session: string }
  | { op: 'lock'; key: string; value: string; session: string }
  | { op: 'unlock'; key: string; value: string; session: string };

/**
 * `indexes` has the new modifyIndex of each written key. `failures` lists the failed operations.
 */
type TransactionResult =
  | { ok: true; indexes: Map<string, number> }
  | { ok: false; failures: { op: number; key: string; why: string }[] };

export const MAX_TRANSACTION_OPS = 64; // Consul's limit.

const bufferSchema = z.instanceof(Buffer);

const responseSchema = z.object({
  Results: z.array(z.object({ KV: kvItemSchema.optional() })).nullish(),
  Errors: z.array(z.object({ OpIndex: z.number(), What: z.string() })).nullish(),
});

/** Applies `ops` atomically. Errors: those of `ConsulClient.call`. */
async function transact(
  consul: ConsulClient,
  ops: readonly KvOp[],
  signal?: AbortSignal,
): Promise<TransactionResult> {
  if (ops.length === 0 || ops.length > MAX_TRANSACTION_OPS) {
    throw new CoveyError(
      'invalid',
      `A Consul transaction must have 1 to ${MAX_TRANSACTION_OPS} operations, not ${ops.length}.`,
    );
  }
  const { Results, Errors } = await send(consul, ops.map(toWireOp), { signal });
  if (Errors?.length) {
    const failures = Errors.map((e) => ({ op: e.OpIndex, key: ops[e.OpIndex]?.key ?? '', why: e.What }));
    const denied = failures.find((failure) => /permission denied/i.test(failure.why));
    if (denied)
      throw new CoveyError(
        'denied',
        joinSentences([`Consul at ${consul.address} denied write access to ${denied.key}: ${denied.why}`]),
        { hint: 'Check the ACL token in the peer settings.' },
      );
    return { ok: false, failures };
  }
  const indexes = new Map<string, number>();
  for (const { KV } of Results ?? []) if (KV) indexes.set(KV.Key, KV.ModifyIndex);
  return { ok: true, indexes };
}

/** Reads a key that is not valid in a request path. Returns undefined if it does not exist. */
async function readByTransaction(
  consul: ConsulClient,
  key: string,
  { signal, ...query }: ReadOptions,
): Promise<KvItem | undefined> {
  const { Results, Errors } = await send(consul, [{ Verb: 'get', Key: key }], { signal, query });
  const why = Errors?.map(({ What }) => What).join('; ') ?? '';
  if (/doesn't exist/.test(why)) return undefined;
  const found = Results?.[0]?.KV;
  if (found) return found;
  // Consul silently omits the keys that the token may not read.
  const message = `Consul at ${consul.address} denied read access to ${key}${why && `: ${why}`}`;
  throw new CoveyError('denied', joinSentences([message]), {
    hint: 'Check the ACL token in the peer settings.',
  });
}

async function send(
  consul: ConsulClient,
  ops: readonly Record<string, unknown>[],
  { signal, query }: { signal: AbortSignal | undefined; query?: Omit<ReadOptions, 'signal'> },
): Promise<z.output<typeof responseSchema>> {
  const body = ops.map((op) => ({ KV: op }));
  const response = await consul
    .call((o) => consul.raw.transaction.create(body as never, { ...o, ...query } as never), { signal })
    .catch((error: unknown) => conflictResponse(error));
  return responseSchema.parse(response.body);
}

function toWireOp(op: KvOp): Record<string, unknown> {
  return {
    Verb: op.op,
    Key: op.key,
    ...('value' in op ? { Value: Buffer.from(op.value).toString('base64') } : {}),
    ...('index' in op ? { Index: op.index } : {}),
    ...('session' in op ? { Session: op.session } : {}),
  };
}

/** Consul responds with 409 if a condition fails. That is a result, not an error. */
function conflictResponse(error: unknown): { body: unknown } {
  const cause = (error as CoveyError).cause as ConsulErrorCause | undefined;
  if (cause?.status !== 409) throw error;
  return { body: cause.body };
}

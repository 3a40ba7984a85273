import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { type BlockingOptions, blockingQuery, type WatchCallbacks } from './blocking.ts';
import type { ConsulClient, ConsulFault } from './client.ts';

/** One key. `value` is UTF-8; the indexes grow with every write to the cluster. */
export interface KvEntry {
  key: string;
  value: string;
  modifyIndex: number;
  createIndex: number;
  /** The session that holds the key as a lock. */
  session?: string;
}

interface ReadOptions {
  signal?: AbortSignal | undefined;
  /** The leader makes sure that it still leads: no stale answer, one round trip more. */
  consistent?: boolean;
}

/**
 * Consul's key-value store, which takes any key. All calls throw CoveyError: `unavailable` (agent
 * not reachable, no leader), `denied`, `cancelled`. After an `unavailable` of a write its outcome
 * is unknown: read again.
 */
export interface Kv {
  get(key: string, options?: ReadOptions): Promise<KvEntry | undefined>;
  /** All keys that begin with `prefix`, in the order of the keys; empty when there are none. */
  list(prefix: string, options?: ReadOptions): Promise<KvEntry[]>;
  /** Writes if modifyIndex is `index` (0: no such key). The new one, undefined if it was not. */
  cas(key: string, value: string, index: number, signal?: AbortSignal): Promise<number | undefined>;
  /** Writes whatever is there. The new modifyIndex. */
  put(key: string, value: string, signal?: AbortSignal): Promise<number>;
  /** Removes the key, with `index` only if its modifyIndex is that. Whether it is gone. */
  remove(key: string, index?: number, signal?: AbortSignal): Promise<boolean>;
  /** All or nothing, at most 64 operations. A condition that does not hold is `{ ok: false }`. */
  transaction(ops: readonly KvOp[], signal?: AbortSignal): Promise<TransactionResult>;
  /**
   * The entries under `prefix`, at once and after each change. Changes that come faster than the
   * consumer reads are folded into one; the same content never comes twice. It survives the loss of
   * agent and leader (see `onError`), and ends, without an error, only by `signal`.
   */
  watch(
    prefix: string,
    signal: AbortSignal,
    callbacks?: WatchCallbacks,
  ): AsyncIterable<{ index: number; entries: KvEntry[] }>;
}

export function createKv(consul: ConsulClient): Kv {
  const { kv } = consul.raw;

  const get: Kv['get'] = async (key, { signal, consistent } = {}) => {
    if (inPath(checked(key)) !== key) {
      const found = await readByTransaction(consul, key, { signal, ...mode(consistent) });
      return found && entry({ ...found, Value: Buffer.from(found.Value ?? '', 'base64').toString() });
    }
    const { body } = await consul.call((o) => kv.get({ ...o, ...mode(consistent), key }), { signal });
    return body === undefined ? undefined : entry(itemSchema.parse(body));
  };

  const list: Kv['list'] = async (prefix, { signal, consistent } = {}) => {
    const { body } = await consul.call(
      (o) => kv.get({ ...o, ...mode(consistent), key: inPath(prefix), recurse: true }),
      { signal },
    );
    return entries(body, prefix);
  };

  // By transaction, because only that tells the index of what was written.
  const cas: Kv['cas'] = async (key, value, index, signal) => {
    const result = await transact(consul, [{ op: 'cas', key: checked(key), value, index }], signal);
    return result.ok ? result.indexes.get(key) : undefined;
  };

  const put: Kv['put'] = async (key, value, signal) => {
    const result = await transact(consul, [{ op: 'set', key: checked(key), value }], signal);
    const index = result.ok ? result.indexes.get(key) : undefined;
    if (index !== undefined) return index;
    throw notWritten(key, result);
  };

  const remove: Kv['remove'] = async (key, index, signal) => {
    const what = { key: checked(key) };
    const op: KvOp = index === undefined ? { op: 'delete', ...what } : { op: 'delete-cas', ...what, index };
    const result = await transact(consul, [op], signal);
    if (result.ok || index !== undefined) return result.ok;
    throw notWritten(key, result);
  };

  const notWritten = (key: string, result: TransactionResult) => {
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
    const run = (o: BlockingOptions) => kv.get({ ...o, key: inPath(prefix), recurse: true });
    const read = (body: unknown) => entries(body, prefix);
    const rounds = blockingQuery(consul, run, read, signal, callbacks);
    for await (const { value: now, index } of rounds) {
      if (last && sameEntries(last, now)) continue;
      last = now;
      yield { index: Number(index), entries: now };
    }
  }

  return { get, list, cas, put, remove, transaction: (ops, signal) => transact(consul, ops, signal), watch };
}

function mode(consistent: boolean | undefined) {
  return consistent ? { consistent: true } : {};
}

function checked(key: string): string {
  if (key === '' || key.startsWith('/'))
    throw new CoveyError('invalid', `"${key}" is not a valid Consul key: it is empty or starts with "/".`);
  return key;
}

/**
 * As much of a key, from its beginning, as every Consul takes in the path of a request: 1.21.5
 * refuses other characters there, later ones refuse or shorten `..`, `//` and `/./`. In the body of
 * a transaction none is refused.
 */
function inPath(key: string): string {
  return /^(?:(?![.][.]|[/]{2}|[/][.](?:[/]|$))[A-Za-z0-9,_./-])*/.exec(key)?.[0] ?? '';
}

/** The index is part of the content: who writes by check-and-set needs the one that is valid. */
export function sameEntries(before: readonly KvEntry[], now: readonly KvEntry[]): boolean {
  return (
    before.length === now.length &&
    now.every(({ key, value, modifyIndex, createIndex, session }, index) => {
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

function entries(body: unknown, prefix: string): KvEntry[] {
  if (body === undefined) return [];
  const items = z.array(itemSchema).parse(body);
  return items.filter(({ Key }) => Key.startsWith(prefix)).map(entry);
}

function entry(item: z.infer<typeof itemSchema>): KvEntry {
  return {
    key: item.Key,
    value: item.Value ?? '',
    modifyIndex: item.ModifyIndex,
    createIndex: item.CreateIndex,
    ...(item.Session === undefined ? {} : { session: item.Session }),
  };
}

/**
 * One operation of a transaction. The rest depends on the `check-*` ones, which write nothing:
 * `check-session` holds while that session has the key locked.
 */
export type KvOp =
  | { op: 'set'; key: string; value: string }
  | { op: 'cas'; key: string; value: string; index: number } // 0: the key must not exist
  | { op: 'delete'; key: string }
  | { op: 'delete-cas'; key: string; index: number }
  | { op: 'check-index'; key: string; index: number }
  | { op: 'check-not-exists'; key: string }
  | { op: 'check-session'; key: string; session: string }
  | { op: 'lock'; key: string; value: string; session: string }
  | { op: 'unlock'; key: string; value: string; session: string };

/** `indexes`: new modifyIndex of each key written. `failures`: what did not hold, and why. */
type TransactionResult =
  | { ok: true; indexes: Map<string, number> }
  | { ok: false; failures: { op: number; key: string; why: string }[] };

const LIMIT = 64; // Consul's own

const itemSchema = z.object({
  Key: z.string(),
  Value: z.string().nullish(),
  ModifyIndex: z.number(),
  CreateIndex: z.number(),
  Session: z.string().optional(),
});

const answerSchema = z.object({
  Results: z.array(z.object({ KV: itemSchema.optional() })).nullish(),
  Errors: z.array(z.object({ OpIndex: z.number(), What: z.string() })).nullish(),
});

/** All of `ops` or none; the meaning of the errors is that of ConsulClient.call. */
async function transact(
  consul: ConsulClient,
  ops: readonly KvOp[],
  signal?: AbortSignal,
): Promise<TransactionResult> {
  if (ops.length === 0 || ops.length > LIMIT) {
    throw new CoveyError(
      'invalid',
      `A Consul transaction must have 1 to ${LIMIT} operations, not ${ops.length}.`,
    );
  }
  const { Results, Errors } = await send(consul, ops.map(wire), { signal });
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

/** Reads one key, which goes in the request's body. Undefined when it is not there. */
async function readByTransaction(
  consul: ConsulClient,
  key: string,
  { signal, ...query }: ReadOptions,
): Promise<z.output<typeof itemSchema> | undefined> {
  const { Results, Errors } = await send(consul, [{ Verb: 'get', Key: key }], { signal, query });
  const why = Errors?.map(({ What }) => What).join('; ') ?? '';
  if (/doesn't exist/.test(why)) return undefined;
  const found = Results?.[0]?.KV;
  if (found) return found;
  // What the token may not read is left out of the results, without a word.
  const message = `Consul at ${consul.address} denied read access to ${key}${why && `: ${why}`}`;
  throw new CoveyError('denied', joinSentences([message]), {
    hint: 'Check the ACL token in the peer settings.',
  });
}

async function send(
  consul: ConsulClient,
  ops: readonly Record<string, unknown>[],
  { signal, query }: { signal: AbortSignal | undefined; query?: Omit<ReadOptions, 'signal'> },
): Promise<z.output<typeof answerSchema>> {
  const body = ops.map((op) => ({ KV: op }));
  const answer = await consul
    .call((o) => consul.raw.transaction.create(body as never, { ...o, ...query } as never), { signal })
    .catch((error: unknown) => conflict(error));
  return answerSchema.parse(answer.body);
}

function wire(op: KvOp): Record<string, unknown> {
  return {
    Verb: op.op,
    Key: op.key,
    ...('value' in op ? { Value: Buffer.from(op.value).toString('base64') } : {}),
    ...('index' in op ? { Index: op.index } : {}),
    ...('session' in op ? { Session: op.session } : {}),
  };
}

/** Consul answers 409 where a condition does not hold: that is an answer, not an error. */
function conflict(error: unknown): { body: unknown } {
  const fault = (error as CoveyError).cause as ConsulFault | undefined;
  if (fault?.status !== 409) throw error;
  return { body: fault.body };
}

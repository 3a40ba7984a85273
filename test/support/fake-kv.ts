import type { Kv, KvEntry, KvOp } from '../../src/consul/kv.ts';

/**
 * Returns in-memory keys with Consul's semantics for indexes and transaction conditions.
 * @param hasSession returns whether a session exists
 */
export function createKeyStore(hasSession: (session: string) => boolean = () => true) {
  const entries = new Map<string, KvEntry>();
  let index = 0;
  const next = () => {
    index += 1;
    return index;
  };
  const isMet = (op: KvOp) => {
    const at = entries.get(op.key)?.modifyIndex;
    if (op.op === 'check-session') return hasSession(op.session);
    if (op.op === 'check-not-exists') return at === undefined;
    if (op.op === 'check-index' || op.op === 'delete-cas') return at === op.index;
    return op.op !== 'cas' || (at ?? 0) === op.index;
  };
  const apply = (ops: readonly KvOp[]): Awaited<ReturnType<Kv['transaction']>> => {
    const failures = ops.flatMap((op, at) =>
      isMet(op) ? [] : [{ op: at, key: op.key, why: 'it has changed' }],
    );
    if (failures.length > 0) return { ok: false, failures };
    const modifyIndex = next();
    const indexes = new Map<string, number>();
    for (const op of ops) {
      const { key } = op;
      if (op.op === 'delete' || op.op === 'delete-cas') entries.delete(key);
      if (op.op !== 'set' && op.op !== 'cas') continue;
      const createIndex = entries.get(key)?.createIndex ?? modifyIndex;
      entries.set(key, { key, value: op.value, modifyIndex, createIndex });
      indexes.set(key, modifyIndex);
    }
    return { ok: true, indexes };
  };
  return { entries, next, apply };
}

/** Returns an in-memory fake of Consul's KV store. It does not support watches. */
export function fakeKv(): Kv & { entries: Map<string, KvEntry>; write(key: string, value: string): void } {
  const { entries, apply } = createKeyStore();
  const transaction: Kv['transaction'] = async (ops) => apply(ops);
  const applyOne = async (op: KvOp) => {
    const result = await transaction([op]);
    return result.ok ? (result.indexes.get(op.key) ?? 0) : undefined;
  };
  return {
    entries,
    write: (key, value) => void apply([{ op: 'set', key, value }]),
    get: async (key) => entries.get(key),
    list: async (prefix) =>
      [...entries.values()]
        .filter(({ key }) => key.startsWith(prefix))
        .sort((a, b) => (a.key < b.key ? -1 : 1)),
    cas: (key, value, at) => applyOne({ op: 'cas', key, value, index: at }),
    put: async (key, value) => (await applyOne({ op: 'set', key, value })) ?? 0,
    remove: async (key, at) =>
      (await applyOne(at === undefined ? { op: 'delete', key } : { op: 'delete-cas', key, index: at })) !==
      undefined,
    transaction,
    watch: () => {
      throw new Error('The fake KV store does not support watches.');
    },
  };
}

import { CoveyError } from '../lib/errors.ts';
import type { Kv, KvEntry, KvOp } from './kv.ts';

/** A key's new value. Null deletes the key, and undefined writes nothing. */
type NewValue = string | null | undefined;

interface UpdateOptions {
  signal: AbortSignal;
  /** Conditions and writes of other keys, which are part of the same transaction. */
  others?: readonly KvOp[];
  /** Returns the error to throw if one of `others` fails. */
  rejectedError?(reason: string): CoveyError;
}

/**
 * Reads a key and writes the result of `change` with compare-and-set. After a concurrent write, it
 * starts again, so `change` may run several times. Returns the entry that `change` received last.
 */
export async function updateKey(
  kv: Pick<Kv, 'get' | 'transaction'>,
  key: string,
  change: (entry: KvEntry | undefined) => NewValue | Promise<NewValue>,
  options: UpdateOptions,
): Promise<KvEntry | undefined> {
  const defaultError = (why: string) => new CoveyError('conflict', `Consul did not write ${key}: ${why}.`);
  const { signal, others = [], rejectedError = defaultError } = options;
  for (;;) {
    const entry = await kv.get(key, { signal, consistent: true });
    const value = await change(entry);
    if (value === undefined) return entry;
    const index = entry?.modifyIndex ?? 0;
    const write: KvOp = value === null ? { op: 'delete-cas', key, index } : { op: 'cas', key, value, index };
    const result = await kv.transaction([...others, write], signal);
    if (result.ok) return entry;
    const rejected = result.failures.find((failure) => failure.key !== key);
    if (rejected) throw rejectedError(rejected.why);
    signal.throwIfAborted();
  }
}

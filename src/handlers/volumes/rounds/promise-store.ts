import { APP_PREFIX, JOURNAL_PREFIX } from '../../../app/keys.ts';
import { parseRecord } from '../../../app/record.ts';
import { promiseKeyOf, promiseValueOf } from '../../../cluster/durable-promise.ts';
import type { Kv, KvOp } from '../../../consul/kv.ts';
import { readJournal } from '../../../engine/journal.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { isDataLeaving } from '../sets/pending-reverts.ts';

/**
 * Changes this master's promise for an app in Consul. Errors: those of `Kv`, `refused` if the app
 * has another master or is getting one, and `conflict` if its record or its journal has just changed.
 */
export interface PromiseStore {
  give(app: string, slave: string, signal: AbortSignal): Promise<void>;
  withdraw(app: string, signal: AbortSignal): Promise<void>;
}

export function createPromiseStore(node: string, kv: Pick<Kv, 'get' | 'transaction'>): PromiseStore {
  /** A failover reads the promise after it has written its journal, so one of the two sees the other. */
  async function change(app: string, value: string | undefined, signal: AbortSignal): Promise<void> {
    const [key, recordKey, journalKey] = [
      promiseKeyOf(app),
      `${APP_PREFIX}${app}`,
      `${JOURNAL_PREFIX}${app}`,
    ];
    const journal = await readJournal(kv, app, signal);
    const stored = await kv.get(recordKey, { consistent: true, signal });
    const isLeaving = journal && !journal.entry.committed && isDataLeaving(journal.entry, node);
    if (stored === undefined || parseRecord(app, stored.value).master !== node || isLeaving)
      throw new CoveyError('refused', `${node} is no longer the master of ${app}.`);
    if ((await kv.get(key, { consistent: true, signal }))?.value === value) return;
    const ops: KvOp[] = [
      { op: 'check-index', key: recordKey, index: stored.modifyIndex },
      journal
        ? { op: 'check-index', key: journalKey, index: journal.index }
        : { op: 'check-not-exists', key: journalKey },
      value === undefined ? { op: 'delete', key } : { op: 'set', key, value },
    ];
    if (!(await kv.transaction(ops, signal)).ok)
      throw new CoveyError('conflict', `${app} has just been changed.`);
  }
  return {
    give: (app, slave, signal) => change(app, promiseValueOf({ master: node, slave }), signal),
    withdraw: (app, signal) => change(app, undefined, signal),
  };
}

import { APP_PREFIX, lockKey } from '../../app/keys.ts';
import { parseRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { mayBeFailingOver, parseLockHolder } from '../../consul/lock-holder.ts';
import { readJournal } from '../../engine/journal.ts';
import { describeUnfinished } from '../../engine/operations/operation-tracker.ts';
import type { LeaseRecords } from '../../lease/keeper.ts';

/**
 * Returns the function with which a master finds out whether an app has failed over while its lease was
 * overdue. It reads the lock, the journal and the record in the order in which a failover writes them, so
 * it cannot miss one that has begun before the call. Errors: those of `Kv`, and `invalid`.
 */
export function createAppLocator({ node, kv }: Pick<ClusterContext, 'node' | 'kv'>): LeaseRecords['locate'] {
  return async (app, signal) => {
    const read = (key: string) => kv.get(key, { consistent: true, signal });
    const lock = await read(lockKey(app));
    const isLockedForFailover = lock?.session !== undefined && mayBeFailingOver(parseLockHolder(lock.value));
    const journal = (await readJournal(kv, app, signal))?.entry;
    const entry = await read(`${APP_PREFIX}${app}`);
    if (entry === undefined || parseRecord(app, entry.value).master !== node) return 'moved';
    const startedOn = journal ? describeUnfinished(journal).startedOn : [];
    return isLockedForFailover || startedOn.some((other) => other !== node) ? 'undecided' : 'here';
  };
}

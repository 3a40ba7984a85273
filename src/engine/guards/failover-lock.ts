import type { KvEntry } from '../../consul/kv.ts';
import { parseLockHolder } from '../../consul/lock-holder.ts';
import type { Fences } from './fences.ts';

/** The operations that can treat an app's master as lost. A failover is a deploy. */
const OPERATIONS_WITHOUT_MASTER = ['deploy', 'destroy'];

/**
 * Returns whether the holder of an app's lock may be replacing this node as the app's master, without
 * stopping the app here first. An operation that has run a step on this node does not treat it as lost.
 */
export function mayBeFailingOver(
  app: string,
  lock: KvEntry | undefined,
  fences: Pick<Fences, 'hasPassed'>,
): boolean {
  if (lock?.session === undefined || fences.hasPassed(app, lock.modifyIndex)) return false;
  const holder = parseLockHolder(lock.value);
  return holder === undefined || OPERATIONS_WITHOUT_MASTER.includes(holder.operation);
}

import { z } from 'zod';
import { readJson } from '../lib/json.ts';

/** The holder and purpose of a lock. It is stored as the lock's value, for others to report. */
export interface LockHolder {
  node: string;
  operation: string;
  requestId: string;
  /** ISO 8601, UTC. */
  since: string;
  /** The user who requested the operation. */
  by?: string | undefined;
  /**
   * Marks background work that can be redone later. It stops when an operation requests the lock.
   */
  givesWay?: boolean | undefined;
  /** Marks short background work. An operation waits for it even without `wait`. */
  endsSoon?: boolean | undefined;
  /** Whether an operation treats the app's master as lost. */
  isMasterLost?: boolean | undefined;
}

const holderSchema = z.object({
  node: z.string(),
  operation: z.string(),
  requestId: z.string(),
  since: z.string(),
  by: z.string().optional(),
  givesWay: z.boolean().optional(),
  endsSoon: z.boolean().optional(),
  isMasterLost: z.boolean().optional(),
});

const ACTIVITIES: Record<string, string> = {
  deploy: 'being deployed',
  destroy: 'being destroyed',
  migrate: 'being migrated',
  prove: 'being run',
};

/**
 * Parses a lock's value. Returns undefined for another format, as in a lock that was acquired
 * manually. Such a lock is still valid.
 */
export const parseLockHolder = (value: string): LockHolder | undefined => readJson(value, holderSchema);

/** Returns whether the holder of an app's lock may start the app elsewhere without stopping it first. */
export const mayBeFailingOver = (holder: LockHolder | undefined): boolean =>
  holder === undefined || (holder.isMasterLost ?? ['deploy', 'destroy'].includes(holder.operation));

/** Returns a phrase such as `being deployed by node2 for alice since …, request …`. */
export function describeLockHolder(holder: LockHolder | undefined): string {
  if (!holder) return 'locked by an unknown holder (see its key under lock/ in Consul)';
  const activity = ACTIVITIES[holder.operation] ?? `locked for ${holder.operation}`;
  const by = holder.by === undefined || holder.by === holder.node ? '' : ` for ${holder.by}`;
  return `${activity} by ${holder.node}${by} since ${holder.since}, request ${holder.requestId}`;
}

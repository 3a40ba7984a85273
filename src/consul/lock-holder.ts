import { z } from 'zod';
import { readJson } from '../lib/json.ts';

/** Who holds a lock, and for what: stands in the lock's value for those who find it taken. */
export interface LockHolder {
  node: string;
  operation: string;
  requestId: string;
  /** ISO 8601, UTC. */
  since: string;
  /** Who asked for it; not there where an older version holds it. */
  by?: string | undefined;
  /** A node's own work, done again later: it ends as soon as somebody asks for the lock. */
  givesWay?: boolean | undefined;
  /** A node's own work, over soon: who asks for the lock waits for it, also without `wait`. */
  endsSoon?: boolean | undefined;
}

const holderSchema = z.object({
  node: z.string(),
  operation: z.string(),
  requestId: z.string(),
  since: z.string(),
  by: z.string().optional(),
  givesWay: z.boolean().optional(),
  endsSoon: z.boolean().optional(),
});

const doing: Record<string, string> = {
  deploy: 'being deployed',
  destroy: 'being destroyed',
  migrate: 'being migrated',
  prove: 'being run',
};

/** By the lock's value; undefined for one by hand, which holds it as well without a name. */
export const readHolder = (value: string): LockHolder | undefined => readJson(value, holderSchema);

/** `being deployed by node2 for alice since …, request …`. */
export function describeHolder(holder: LockHolder | undefined): string {
  if (!holder) return 'locked by an unknown holder (see its key under lock/ in Consul)';
  const what = doing[holder.operation] ?? `locked for ${holder.operation}`;
  const by = holder.by === undefined || holder.by === holder.node ? '' : ` for ${holder.by}`;
  return `${what} by ${holder.node}${by} since ${holder.since}, request ${holder.requestId}`;
}

import type { AppRecord } from './record.ts';

/** Returns the nodes that an app had before covey moved it or replaced its replica without a request. */
export const intendedNodesOf = ({ intended_nodes: intended, master, slave }: AppRecord) =>
  intended ?? { master, slave };

/** Returns the next record, which remembers the app's nodes if no user has asked for their change. */
export function withIntendedNodes(old: AppRecord, next: AppRecord, isAutomatic: boolean): AppRecord {
  if (old.master === next.master && old.slave === next.slave) return next;
  if (isAutomatic) return { ...next, intended_nodes: intendedNodesOf(old) };
  // Any deploy replaces a lost replica, so that is no choice either.
  const isReplacement = old.master === next.master && old.slave_lost;
  return next.intended_nodes && !isReplacement ? { ...next, intended_nodes: null } : next;
}

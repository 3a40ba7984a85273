import type { Tenant } from '../../../access/people.ts';
import type { NamedRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { chooseNewSlave } from '../../../cluster/placement/cluster-nodes.ts';
import { recordedAppsIn } from '../../../cluster/view.ts';
import type { NodePresence } from './presence.ts';

interface RebuildHistory {
  presenceOf(node: string): NodePresence;
  /** The nodes on which a recent rebuild of the app has failed. */
  failedOn: readonly string[];
  /** The future slaves of this master's running rebuilds, by app. */
  inProgress: ReadonlyMap<string, string>;
  /** The nodes that would refuse the app's failover. */
  blockedSlaves: readonly string[];
}

/**
 * Returns the node for an app's new replica, or undefined if there is none. A node that is flapping
 * or has failed before is the last resort, because it is still better than no replica.
 */
export function chooseRebuildTarget(
  memory: ClusterContext['memory'],
  app: NamedRecord,
  owner: Tenant | undefined,
  { presenceOf, failedOn, inProgress, blockedSlaves }: RebuildHistory,
): string | undefined {
  const apps = recordedAppsIn(memory.view()).map(({ name, record }) => ({
    name,
    record: { ...record, slave: inProgress.get(name) ?? record.slave },
  }));
  const chooseAmong = (accepts: (node: string) => boolean) => {
    const members = memory.members().filter(({ name }) => name === app.record.master || accepts(name));
    return chooseNewSlave({ members, nodes: memory.nodes(), apps }, app, owner, blockedSlaves).node;
  };
  const isUp = (node: string) => ['stable', 'flapping'].includes(presenceOf(node));
  return (
    chooseAmong((node) => presenceOf(node) === 'stable' && !failedOn.includes(node)) ??
    chooseAmong((node) => isUp(node) && !failedOn.includes(node)) ??
    chooseAmong(isUp)
  );
}

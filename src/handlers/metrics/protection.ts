import { CLUSTER_APP_NAME } from '../../app/keys.ts';
import { runningServicesOf } from '../../app/stopped.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { balancedRows } from '../../cluster/services.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { type BackupState, backupProblems } from '../backups/index.ts';

// The state of backups and quorum members for the metrics, by the same rules as `covey status`.

export interface BackupHealth {
  /** `covey` for the backup of Consul's data. */
  app: string;
  /** When the data of the last good backup was taken, in unix milliseconds. */
  lastGoodAt: number | undefined;
  isUnhealthy: boolean;
}

/** Returns the state of the backups of these apps and of Consul's data that are in use. */
export function backupHealth(
  state: BackupState | undefined,
  apps: readonly ExistingRecord[],
  now: number,
): BackupHealth[] {
  if (state === undefined) return [];
  const healthOf = (app: string, records: readonly ExistingRecord[]): BackupHealth => {
    const last = state.last.get(app);
    const only = { ...state, last: new Map(last && [[app, last]]), upkeep: undefined };
    return { app, lastGoodAt: last?.good?.at, isUnhealthy: backupProblems(only, records, now).length > 0 };
  };
  const all = [...apps.map((app) => healthOf(app.name, [app])), healthOf(CLUSTER_APP_NAME, [])];
  return all.filter(({ app, isUnhealthy }) => isUnhealthy || state.every > 0 || state.last.has(app));
}

export interface MemberHealth {
  app: string;
  service: string;
  /** The node that the member belongs on. */
  member: string;
  isHealthy: boolean;
}

/** Returns every member that the quorum services should have. One on a dead node is unhealthy. */
export function memberHealth(apps: readonly ExistingRecord[], nodes: readonly NodeStatus[]): MemberHealth[] {
  return apps.flatMap((app) =>
    runningServicesOf(app.record, app.record.balanced?.quorum ?? []).flatMap((service) =>
      balancedRows(app, nodes).map(({ node, members }) => ({
        app: app.name,
        service,
        member: node,
        isHealthy: members.some((each) => each.service === service),
      })),
    ),
  );
}

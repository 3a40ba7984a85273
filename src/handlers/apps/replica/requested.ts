import { goalAfterSlaveChoice } from '../../../app/protection-goal.ts';
import type { AppRecord } from '../../../app/record.ts';
import { nodesWithout, type PeerReports, reportedPeers } from '../../../cluster/node-support.ts';
import type { Member } from '../../../consul/members.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../generated/covey/v1/DeployRequest.ts';
import { APP_SETTINGS_CAPABILITY } from '../../../observed/facts.ts';
import type { ReplicaChange } from './change.ts';

/** Returns the change if a `Deploy` request concerns only the app's slave. */
export function replicaChangeOfDeploy(
  request: DeployRequest,
  record: AppRecord,
  { master, slave }: { master: string; slave: string },
): ReplicaChange | undefined {
  const { sameCommit, update, newestImages, fromReplica, trial, noSlave, requestId } = request;
  if (!sameCommit || update || newestImages || fromReplica || trial || master !== record.master)
    return undefined;
  const endsWaiting = noSlave || (record.slave_lost && request.master);
  const isRepeated = requestId === record.replica_request_id;
  if (slave === (record.slave ?? '') && !endsWaiting && !isRepeated) return undefined;
  return { master, slave, goalOf: (current) => goalAfterSlaveChoice(current, request) };
}

/** An older peer would remove the release that it receives before the record names it. */
export function involvesOlderPeer(
  gossip: PeerReports,
  members: readonly Member[],
  { master, slave }: ReplicaChange,
): boolean {
  const older = nodesWithout(APP_SETTINGS_CAPABILITY, reportedPeers(gossip, members));
  return older.includes(master) || older.includes(slave);
}

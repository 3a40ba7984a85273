import { goalAfterSlaveChoice } from '../../../app/protection-goal.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../generated/covey/v1/DeployRequest.ts';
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

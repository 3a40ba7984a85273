import { isDeepStrictEqual } from 'node:util';
import {
  changeProtectionGoal,
  goalAfterSlaveChoice,
  type StoredProtectionGoal,
} from '../../app/protection-goal.ts';
import type { AppRecord } from '../../app/record.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';

type GoalRequest = Pick<UpRequest, 'slave' | 'noSlave' | 'failover'>;

/**
 * Returns the protection goal after an `Up` request. A new app gets one. An existing app without one
 * gets one only if the request sets `failover`. Errors: `invalid`.
 */
export function requestedGoal(
  request: GoalRequest,
  record: AppRecord | undefined,
  isClusterTooSmall: boolean,
): StoredProtectionGoal | undefined {
  const { failover, noSlave } = request;
  if (!record)
    return changeProtectionGoal(
      {},
      { failover: failover || 'on', rebuild: noSlave ? 'off' : 'on' },
      isClusterTooSmall,
    );
  const goal = goalAfterSlaveChoice(record, request);
  if (!failover) return goal;
  return changeProtectionGoal(
    { ...record, protection_goal: goal },
    { failover, rebuild: noSlave ? 'off' : '' },
    isClusterTooSmall,
  );
}

/** Whether the request explicitly changes the app's slave or its protection goal. */
export function changesProtection(request: GoalRequest, record: AppRecord): boolean {
  const { slave, slave_lost: isSlaveLost, protection_goal: goal } = record;
  if (request.noSlave ? slave !== null || isSlaveLost : request.slave && request.slave !== slave) return true;
  return !isDeepStrictEqual(requestedGoal(request, record, goal?.suspended ?? false), goal ?? undefined);
}

import {
  type AccessRules,
  assertWithinLimits,
  byName,
  byRepository,
  noApps,
  type TenantAccessRule,
  WRITERS,
} from '../../access/rules.ts';
import type { PlanRequest__Output as PlanRequest } from '../../generated/covey/v1/PlanRequest.ts';
import { deployTargets, migrateTargets } from '../apps/rules.ts';
import { restoreRule } from '../backups/rules.ts';
import { cloneRule } from '../volumes/rules.ts';

/**
 * Checks a planned request like the request itself. If several are set, this picks the same one as
 * the handler.
 */
function planRule(request: PlanRequest): Pick<TenantAccessRule<void, never>, 'targetApps' | 'within'> {
  const { deploy, destroy, snapshot, restore, clone, migrate, rollback } = request;
  if (deploy)
    return {
      targetApps: () => deployTargets(deploy),
      within: (_, caller) => assertWithinLimits(deploy, caller),
    };
  if (destroy) return { targetApps: () => byRepository(destroy) };
  if (snapshot) return { targetApps: () => byName(snapshot) };
  if (restore)
    return { targetApps: () => byName(restore), within: (_, caller) => restoreRule.within(restore, caller) };
  if (clone)
    return { targetApps: () => byName(clone), within: (_, caller) => cloneRule.within(clone, caller) };
  if (migrate) return { targetApps: () => migrateTargets(migrate) };
  return rollback ? { targetApps: () => byName(rollback) } : noApps; // the handler rejects an empty request
}

export const PLAN_ACCESS_RULES: AccessRules = {
  Plan: {
    does: 'plan operations',
    staff: WRITERS,
    tenant: {
      targetApps: (request) => planRule(request).targetApps(),
      within: (request, caller) => planRule(request).within?.(undefined, caller),
    },
  },
};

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
function planRule(request: PlanRequest): Pick<TenantAccessRule<void, never>, 'about' | 'within'> {
  const { deploy, destroy, snapshot, restore, clone, migrate, rollback } = request;
  if (deploy)
    return { about: () => deployTargets(deploy), within: (_, caller) => assertWithinLimits(deploy, caller) };
  if (destroy) return { about: () => byRepository(destroy) };
  if (snapshot) return { about: () => byName(snapshot) };
  if (restore)
    return { about: () => byName(restore), within: (_, caller) => restoreRule.within(restore, caller) };
  if (clone) return { about: () => byName(clone), within: (_, caller) => cloneRule.within(clone, caller) };
  if (migrate) return { about: () => migrateTargets(migrate) };
  return rollback ? { about: () => byName(rollback) } : noApps; // the handler rejects an empty request
}

export const PLAN_ACCESS_RULES: AccessRules = {
  Plan: {
    does: 'plan operations',
    staff: WRITERS,
    tenant: {
      about: (request) => planRule(request).about(),
      within: (request, caller) => planRule(request).within?.(undefined, caller),
    },
  },
};

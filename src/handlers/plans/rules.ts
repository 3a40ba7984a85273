import {
  type AccessRules,
  byName,
  byRepository,
  noApps,
  type TenantAccessRule,
  WRITERS,
} from '../../access/rules.ts';
import type { PlanRequest__Output as PlanRequest } from '../../generated/covey/v1/PlanRequest.ts';
import { deployRule, migrateTargets } from '../apps/index.ts';
import { restoreRule } from '../backups/index.ts';
import { upRule } from '../up/index.ts';
import { cloneRule } from '../volumes/index.ts';

/**
 * Checks a planned request like the request itself. If several are set, this picks the same one as
 * the handler.
 */
function planRule(request: PlanRequest): Pick<TenantAccessRule<void, never>, 'targetApps' | 'within'> {
  const { deploy, destroy, snapshot, restore, clone, migrate, rollback, up } = request;
  if (deploy)
    return {
      targetApps: () => deployRule.targetApps(deploy),
      within: (_, caller) => deployRule.within(deploy, caller),
    };
  if (destroy) return { targetApps: () => byRepository(destroy) };
  if (snapshot) return { targetApps: () => byName(snapshot) };
  if (restore)
    return { targetApps: () => byName(restore), within: (_, caller) => restoreRule.within(restore, caller) };
  if (clone)
    return { targetApps: () => byName(clone), within: (_, caller) => cloneRule.within(clone, caller) };
  if (migrate) return { targetApps: () => migrateTargets(migrate) };
  if (rollback) return { targetApps: () => byName(rollback) };
  if (up)
    return { targetApps: () => upRule.targetApps(up), within: (_, caller) => upRule.within(up, caller) };
  const lifecycle = request.stop ?? request.start ?? request.restart;
  if (lifecycle) return { targetApps: () => byName(lifecycle) };
  return noApps; // the handler rejects an empty request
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

import {
  type AccessRules,
  assertWithinLimits,
  byRepository,
  type TargetApp,
  type TenantCaller,
  WRITERS,
} from '../../access/rules.ts';
import type { PushInput__Output as PushInput } from '../../generated/covey/v1/PushInput.ts';

/** A push is checked like the deploy that follows it. */
const pushRule = {
  targetApps: ({ start }: PushInput): TargetApp[] =>
    start ? byRepository(start).map((app) => ({ ...app, mayBeNew: true })) : [],
  within: ({ start }: PushInput, caller: TenantCaller): void => {
    if (start) assertWithinLimits(start, caller);
  },
};

export const PUSH_ACCESS_RULES: AccessRules = {
  Push: { does: 'push commits', staff: WRITERS, tenant: pushRule },
};

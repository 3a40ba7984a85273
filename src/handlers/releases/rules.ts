import { assertSameNodes, assertTokenApp } from '../../access/deploy-requests.ts';
import { deployTokenError } from '../../access/deploy-token.ts';
import { filterReleasesForTenant } from '../../access/response-filters.ts';
import {
  type AccessRules,
  assertWithinLimits,
  byNameOrAll,
  byRepository,
  type DeployTokenCaller,
  ownApp,
  READERS,
  type TargetApp,
  type TenantCaller,
  WRITERS,
} from '../../access/rules.ts';
import { nameInAddress } from '../../app/identity.ts';
import type { PushInput__Output as PushInput } from '../../generated/covey/v1/PushInput.ts';

/** A push is checked like the deploy that follows it. */
const pushRule = {
  targetApps: ({ start }: PushInput): TargetApp[] =>
    start ? byRepository(start).map((app) => ({ ...app, mayBeNew: true })) : [],
  within: ({ start }: PushInput, caller: TenantCaller): void => {
    if (start) assertWithinLimits(start, caller);
  },
};

function admitPush(input: PushInput, caller: DeployTokenCaller): PushInput {
  const { start } = input;
  if (!start) return input; // the handler rejects it
  assertTokenApp(caller.appOf(start), caller);
  assertSameNodes(start, caller);
  // An upload always replaces the previous one. The cluster may have the only copy of pushed commits.
  if (start.force && nameInAddress(start.repo) === undefined)
    throw deployTokenError(caller.app.name, 'overwrite pushed commits with `--force`');
  return input;
}

export const RELEASE_ACCESS_RULES: AccessRules = {
  Releases: {
    does: 'list releases',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, filterResponse: filterReleasesForTenant },
  },
  // Viewers may not read an app's source code.
  ReleaseChanges: { does: 'compare releases', staff: WRITERS, tenant: ownApp },
  Push: { does: 'push commits', staff: WRITERS, tenant: pushRule, deployToken: { admit: admitPush } },
};

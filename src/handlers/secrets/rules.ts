import {
  type AccessRules,
  assertAllowedRepository,
  byNameOrAll,
  byRepository,
  type TargetApp,
  type TenantCaller,
  WRITERS,
} from '../../access/rules.ts';

/**
 * A secret must belong to an existing app of the tenant, or to one that the tenant could deploy. If
 * a request has both a name and a repository, both are checked.
 */
const ownSecret = {
  targetApps: (request: { app: string; repo: string; branch: string }): TargetApp[] => [
    ...byNameOrAll(request),
    ...(request.repo === '' && request.app !== ''
      ? []
      : byRepository(request).map((app) => ({ ...app, mayBeNew: true }))),
  ],
  within: (request: { app: string; repo: string }, caller: TenantCaller): void => {
    if (request.repo !== '' || request.app === '') assertAllowedRepository(request, caller);
  },
};

export const SECRET_ACCESS_RULES: AccessRules = {
  Secrets: { does: 'list secrets', staff: WRITERS, tenant: ownSecret },
  SetSecret: { does: 'set secrets', staff: WRITERS, tenant: ownSecret },
  RemoveSecret: { does: 'remove secrets', staff: WRITERS, tenant: ownSecret },
  RotateSecrets: { does: 'rotate the encryption key of secrets', staff: WRITERS },
};

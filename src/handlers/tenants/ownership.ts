import { NO_LIMITS, parseUser, type Tenant } from '../../access/people.ts';
import { findIdentity, type Identity, identify, normaliseRepo } from '../../app/identity.ts';
import { USER_PREFIX } from '../../app/keys.ts';
import type { NamedRecord } from '../../app/record.ts';
import type { Release } from '../../app/release.ts';
import type { PastRelease } from '../../app/releases.ts';
import { quotaExceededError } from '../../app/tenant/resources.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type AppRecords, type ExistingRecord, existingAppsOf } from '../../cluster/records.ts';
import { appNameTakenError } from '../../engine/operations/ownership.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';

/** The tenant who owns an app. */
export interface AppOwner extends Tenant {
  /**
   * Set if no new commit can be validated for this owner. Commits that have run stay deployable.
   */
  readonly fault?: CoveyError;
}

/**
 * Returns the app whose owner a deploy has: the app itself or, for a preview, its original. A
 * tenant's branch must not escape the tenant policy because an operator previews it.
 */
export function appWithOwnerOf(deploy: {
  existing: ExistingRecord | undefined;
  records: AppRecords;
  spec: { preview?: { of: string } | undefined };
}): ExistingRecord | undefined {
  const { existing, records, spec } = deploy;
  if (existing) return tenantOriginalOf(existing, records.readable) ?? existing;
  return records.readable.find(({ name }) => name === spec.preview?.of);
}

/**
 * Returns the tenant's app of which `preview` is an unconfined copy. Up to version 0.3.0, an
 * operator's preview of an app without settings got no owner. The repositories are compared because
 * the original's name may belong to another app by now.
 */
export function tenantOriginalOf(
  { record: preview }: ExistingRecord,
  apps: readonly ExistingRecord[],
): ExistingRecord | undefined {
  if (!preview.trial || preview.owner || preview.settings) return undefined;
  const original = apps.find(({ name, record }) => name === preview.trial?.of && record.owner);
  const isSameRepo = original && normaliseRepo(original.record.repo_url) === normaliseRepo(preview.repo_url);
  return isSameRepo ? original : undefined;
}

/**
 * Returns the app's owner: the tenant who first deployed it, regardless of who deploys it now.
 * Returns undefined if the app belongs to the operators.
 * @param tenant the caller, if they are a tenant
 */
export async function loadAppOwner(
  deps: Pick<ClusterContext, 'kv'>,
  existing: NamedRecord | undefined,
  tenant: Tenant | undefined,
  signal: AbortSignal,
): Promise<AppOwner | undefined> {
  const name = existing ? existing.record.owner : tenant?.name;
  if (!name) return undefined;
  if (tenant?.name === name) return tenant;
  const key = `${USER_PREFIX}${name}`;
  const entry = await deps.kv.get(key, { signal, consistent: true });
  const user = entry && parseUser(name, entry.value);
  if (user?.role === 'tenant' && user.removed !== true) return { name, limits: user.limits ?? NO_LIMITS };
  const fault = new CoveyError(
    'refused',
    `${existing?.name} belongs to ${name}, who is no longer a tenant.`,
    {
      hint: `To deploy a new commit, make ${name} a tenant again, with quotas. Commits that have already run can still be deployed and moved.`,
    },
  );
  // Allow the fetch from any repository: `fault` is thrown once the commit is known to be new.
  return { name, limits: { ...NO_LIMITS, repositories: ['**'] }, fault };
}

/** Returns the commits that have run while the app belonged to `owner`, and so were validated. */
export function admittedCommitsOf(
  owner: Tenant,
  existing: ExistingRecord | undefined,
  releases: readonly PastRelease[],
): string[] {
  if (!existing) return [];
  const records = [...releases.map(({ record }) => record), existing.record];
  const own = records.filter((record) => record.owner === owner.name);
  return [...new Set(own.flatMap(({ commit }) => commit ?? []))];
}

/** Returns the container names through which the apps of other owners are reached. */
export function foreignContainerNames(others: readonly ExistingRecord[], owner: Tenant): string[] {
  const foreignApps = others.filter(({ record }) => record.owner !== owner.name);
  return [...new Set(foreignApps.flatMap(({ record }) => Object.values(record.ct)))];
}

/**
 * Checks a release against its owner's quotas. For a commit that has already run, an exceeded quota
 * is returned as a warning.
 * @throws CoveyError `refused` if the node has not checked the tenant policy, `denied` if the
 * release exceeds a quota
 */
export function checkOwnerQuotas(
  owner: Tenant,
  options: { takes: Release['takes']; others: readonly ExistingRecord[]; hasRun: boolean; master: string },
): Problem[] {
  const { takes, others, hasRun, master } = options;
  if (!takes) {
    if (hasRun) return [];
    throw tenantPolicyUnsupportedError(master);
  }
  const own = others.filter(({ record }) => record.owner === owner.name);
  const fault = quotaExceededError(
    owner,
    takes,
    own.map(({ record }) => record.takes),
  );
  if (fault && !hasRun) throw fault;
  return fault
    ? [createWarning('quota-exceeded', { message: fault.message, ...(fault.hint && { fix: fault.hint }) })]
    : [];
}

/** Returns the error for a node that has not validated a tenant's release. */
function tenantPolicyUnsupportedError(node: string): CoveyError {
  return new CoveyError('refused', `${node} has not checked the app against the tenant policy.`, {
    hint: `Check the version of ${node} with \`covey version\`, or deploy to another node.`,
  });
}

/**
 * Returns the identity of the requested app. If another owner has it, a tenant learns only that the
 * name is taken.
 * @throws CoveyError `conflict`, `invalid`
 */
export function resolveAppIdentity(
  tenant: Tenant | undefined,
  { repo, branch }: { repo: string; branch: string },
  records: AppRecords,
): Identity {
  if (!tenant) return findIdentity(repo, branch, existingAppsOf(records));
  const { name } = identify(repo, branch);
  let identity: Identity;
  try {
    identity = findIdentity(repo, branch, existingAppsOf(records));
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'conflict') throw thrown;
    throw appNameTakenError(name); // the original error would reveal the other app
  }
  const found = records.readable.find((each) => each.name === identity.name);
  if (found && found.record.owner !== tenant.name) throw appNameTakenError(name);
  if (records.unreadable.some((each) => each.name === identity.name)) throw appNameTakenError(name);
  return identity;
}

import { NO_LIMITS, parseUser, type Tenant } from '../../access/people.ts';
import { findIdentity, type Identity, identify } from '../../app/identity.ts';
import { USER_PREFIX } from '../../app/keys.ts';
import type { Release } from '../../app/release.ts';
import type { PastRelease } from '../../app/releases.ts';
import { excess } from '../../app/tenant/takes.ts';
import type { Existing } from '../../cluster/records.ts';
import { known, type Records } from '../../cluster/records.ts';
import { appNameTaken } from '../../engine/operations/ownership.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Deps } from '../deps.ts';

/** The tenant whose app it is. */
export interface Owner extends Tenant {
  /** Why no new commit can be judged; what ran goes on. */
  readonly fault?: CoveyError;
}

/**
 * Whose app it is: his who deployed it first, whoever deploys it now. Undefined: the operators'.
 * @param tenant who asks, if he is one
 */
export async function ownerOf(
  deps: Pick<Deps, 'kv'>,
  existing: Existing | undefined,
  tenant: Tenant | undefined,
  signal: AbortSignal,
): Promise<Owner | undefined> {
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
  // It is refused when its commit is known.
  return { name, limits: { ...NO_LIMITS, repositories: ['**'] }, fault };
}

/** The commits of an app that have run while it was the owner's: they have been judged. */
export function ranOf(
  owner: Tenant,
  existing: Existing | undefined,
  releases: readonly PastRelease[],
): string[] {
  if (!existing) return [];
  const records = [...releases.map(({ record }) => record), existing.record];
  const own = records.filter((record) => record.owner === owner.name);
  return [...new Set(own.flatMap(({ commit }) => commit ?? []))];
}

/** Names of containers by which other apps than the owner's are reached. */
export function takenBy(others: readonly Existing[], owner: Tenant): string[] {
  const strangers = others.filter(({ record }) => record.owner !== owner.name);
  return [...new Set(strangers.flatMap(({ record }) => Object.values(record.ct)))];
}

/**
 * Holds a release against its owner's limits. Gives what is to be said of one that has run.
 * @throws CoveyError `refused` where its node has not judged it, `denied` where it takes too much
 */
export function assertJudged(
  owner: Tenant,
  about: { takes: Release['takes']; others: readonly Existing[]; hasRun: boolean; master: string },
): Problem[] {
  const { takes, others, hasRun, master } = about;
  if (!takes) {
    if (hasRun) return [];
    throw tooOld(master);
  }
  const own = others.filter(({ record }) => record.owner === owner.name);
  const fault = excess(
    owner,
    takes,
    own.map(({ record }) => record.takes),
  );
  if (fault && !hasRun) throw fault;
  return fault
    ? [createWarning('quota-exceeded', { message: fault.message, ...(fault.hint && { fix: fault.hint }) })]
    : [];
}

/** Its peer would have read a tenant's release without judging it. */
export function tooOld(node: string): CoveyError {
  return new CoveyError(
    'refused',
    `${node} runs an older version of covey, which cannot check a tenant's app against the tenant policy.`,
    {
      hint: `Upgrade ${node}, or deploy to another node.`,
    },
  );
}

/**
 * The app that is asked for. To a tenant another one's is a name that is taken, and no more.
 * @throws CoveyError `conflict`, `invalid`
 */
export function identityFor(
  tenant: Tenant | undefined,
  { repo, branch }: { repo: string; branch: string },
  records: Records,
): Identity {
  if (!tenant) return findIdentity(repo, branch, known(records));
  const { name } = identify(repo, branch);
  let identity: Identity;
  try {
    identity = findIdentity(repo, branch, known(records));
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'conflict') throw thrown;
    throw appNameTaken(name); // the error says whose it is
  }
  const found = records.readable.find((each) => each.name === identity.name);
  if (found && found.record.owner !== tenant.name) throw appNameTaken(name);
  if (records.unreadable.some((each) => each.name === identity.name)) throw appNameTaken(name);
  return identity;
}

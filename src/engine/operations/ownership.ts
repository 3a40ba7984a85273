import type { Tenant } from '../../access/people.ts';
import { assertBelowAppLimit } from '../../access/rules.ts';
import { isPlainAppName } from '../../access/tenant-view.ts';
import { projectOf } from '../../app/identity.ts';
import { APP_PREFIX, FORMER_OWNER_PREFIX, TENANT_PREFIX } from '../../app/keys.ts';
import type { AppRecord } from '../../app/record.ts';
import { quotaExceededError, type ResourceTotals } from '../../app/tenant/resources.ts';
import { loadRecord, loadRecords } from '../../cluster/records.ts';
import type { Kv, KvOp } from '../../consul/kv.ts';
import { CoveyError } from '../../lib/errors.ts';

/** The resources that a tenant's new release uses. */
export interface QuotaUse {
  tenant: Tenant;
  /** The release creates the app. */
  isNewApp: boolean;
  deployId: string;
  takes: ResourceTotals;
}

/**
 * Checks a release against its tenant's quotas again, including what other operations have
 * committed since it was admitted. Returns a write for the commit, which fails if another release
 * of the tenant is committed in between.
 * @throws CoveyError `denied`
 */
export async function recheckQuota(
  kv: Kv,
  app: string,
  { tenant, isNewApp, deployId, takes }: QuotaUse,
  signal: AbortSignal,
): Promise<KvOp[]> {
  const key = `${TENANT_PREFIX}${tenant.name}`;
  const last = await kv.get(key, { signal, consistent: true });
  const { readable } = await loadRecords(kv, signal);
  const others = readable.filter(({ name, record }) => name !== app && record.owner === tenant.name);
  if (isNewApp) assertBelowAppLimit(tenant, others.length);
  const fault = quotaExceededError(
    tenant,
    takes,
    others.map(({ record }) => record.takes),
  );
  if (fault) throw fault;
  return [{ op: 'cas', key, value: deployId, index: last?.modifyIndex ?? 0 }];
}

/** The error for a tenant who requests another owner's app. It does not reveal the owner. */
export function appNameTakenError(name: string): CoveyError {
  return new CoveyError('conflict', `The app name ${name} is already taken.`, {
    hint: isPlainAppName(name)
      ? "Choose another name with `--name`, or contact the cluster's admin."
      : "Deploy another branch or a repository with another path, or contact the cluster's admin.",
  });
}

/** Returns the write that stores the owner of a destroyed app. An empty value means no tenant. */
export const formerOwnerWrite = (app: string, { owner }: Pick<AppRecord, 'owner'> = {}): KvOp => ({
  op: 'set',
  key: `${FORMER_OWNER_PREFIX}${projectOf(app)}`,
  value: owner ?? '',
});

/**
 * Checks that the tenant owns the app or may create it. A destroyed app leaves snapshots, which
 * the next owner of its name could restore.
 * @throws CoveyError `conflict` if the app has or had another owner
 */
export async function assertTenantOwnsApp(
  kv: Pick<Kv, 'get'>,
  app: string,
  tenant: Tenant,
  signal: AbortSignal,
): Promise<void> {
  const options = { signal, consistent: true };
  if ((await kv.get(`${APP_PREFIX}${app}`, options)) !== undefined) {
    if ((await loadRecord(kv, app, signal))?.record.owner !== tenant.name) throw appNameTakenError(app);
    return;
  }
  const formerOwner = await kv.get(`${FORMER_OWNER_PREFIX}${projectOf(app)}`, options);
  if (formerOwner && formerOwner.value !== tenant.name) throw appNameTakenError(app);
}

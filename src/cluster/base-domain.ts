import type { Tenant } from '../access/people.ts';
import { BASE_DOMAIN_KEY } from '../app/keys.ts';
import { isHostAllowed } from '../app/tenant/hosts.ts';
import type { Kv } from '../consul/kv.ts';
import type { AppRecords } from './records.ts';

/** Returns an empty string if the cluster has no base domain. */
export async function loadBaseDomain(kv: Pick<Kv, 'get'>, signal: AbortSignal): Promise<string> {
  return (await kv.get(BASE_DOMAIN_KEY, { signal, consistent: true }))?.value.trim() ?? '';
}

/**
 * Returns NAME.BASE for a new app. Returns undefined if there is no base domain, if another app
 * has that host, or if the owner may not use it: a domain that nobody requested must not fail a
 * deploy.
 */
export async function defaultHostFor(
  kv: Pick<Kv, 'get'>,
  { app, owner, records }: { app: string; owner: Tenant | undefined; records: AppRecords },
  signal: AbortSignal,
): Promise<string | undefined> {
  const base = await loadBaseDomain(kv, signal);
  if (base === '') return undefined;
  const host = `${app}.${base}`;
  const isTaken = records.readable.some(({ record }) =>
    record.domains.some((domain) => domain.replace(/:\d+$/, '') === host),
  );
  return isTaken || (owner && !isHostAllowed(host, owner.limits.domains)) ? undefined : host;
}

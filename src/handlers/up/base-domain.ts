import type { Tenant } from '../../access/people.ts';
import { ADMINS_ONLY, assertRole } from '../../access/rules.ts';
import { BASE_DOMAIN_KEY } from '../../app/keys.ts';
import { parseDomain } from '../../app/settings/domain.ts';
import { isHostAllowed } from '../../app/tenant/hosts.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { AppRecords } from '../../cluster/records.ts';
import type { Kv } from '../../consul/kv.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** Leaves 41 of a hostname's 253 characters for the app's name and a dot. */
const MAX_BASE_DOMAIN_CHARS = 212;

/** Handles `BaseDomain`. Changing the base domain does not affect existing apps. */
export function baseDomainHandler({
  kv,
  logger,
}: Pick<ClusterContext, 'kv' | 'logger'>): RpcHandlers['Cluster']['BaseDomain'] {
  return async ({ set, remove }, { caller, signal }) => {
    if (set === '' && !remove) return { domain: await loadBaseDomain(kv, signal) };
    // An access rule covers a complete call, and more roles may read the domain than change it.
    assertRole({ does: 'change the base domain', staff: ADMINS_ONLY }, caller);
    if (set !== '' && remove)
      throw new CoveyError('invalid', 'The base domain cannot be both set and removed.', {
        hint: 'Request only one of the two.',
      });
    const domain = remove ? '' : parseBaseDomain(set);
    if (remove) await kv.remove(BASE_DOMAIN_KEY, undefined, signal);
    else await kv.put(BASE_DOMAIN_KEY, domain, signal);
    logger.info({ domain, by: caller.name }, `The base domain was ${remove ? 'removed' : 'set'}`);
    return { domain };
  };
}

/** Accepts `apps.example.com`, and also `*.apps.example.com`, which is its DNS record. */
function parseBaseDomain(text: string): string {
  const { host, path } = parseDomain(text);
  const domain = host.replace(/^\*\./, '');
  if (path === '' && !text.includes('=') && domain.length <= MAX_BASE_DOMAIN_CHARS) return domain;
  throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 300))} is not a valid base domain.`, {
    hint: `Use a hostname of at most ${MAX_BASE_DOMAIN_CHARS} characters, such as apps.example.com, without a path or a service.`,
  });
}

/** Returns an empty string if the cluster has no base domain. */
async function loadBaseDomain(kv: Pick<Kv, 'get'>, signal: AbortSignal): Promise<string> {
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

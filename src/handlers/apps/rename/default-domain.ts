import type { Tenant } from '../../../access/people.ts';
import { BASE_DOMAIN_KEY } from '../../../app/keys.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { NameChange } from '../../../app/rename.ts';
import { defaultHostFor } from '../../../cluster/base-domain.ts';
import type { AppRecords } from '../../../cluster/records.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { splitProtectedSite } from '../../../render/protection.ts';
import { renameRefusedError } from './refusals.ts';

interface DomainRequest {
  rename: NameChange;
  old: AppRecord;
  owner: Tenant | undefined;
  records: AppRecords;
  /** Replace the default domain with that of the new name. */
  newDomain: boolean;
}

/**
 * Returns the record fields that replace the default domain, or a warning if the app keeps the default
 * domain of an earlier name.
 * @throws CoveyError `refused` if the domain cannot be replaced
 */
export async function resolveDefaultDomain(
  kv: Pick<Kv, 'get'>,
  { rename, old, owner, records, newDomain }: DomainRequest,
  signal: AbortSignal,
): Promise<{ fields: Pick<AppRecord, 'settings' | 'protection'>; warnings: Problem[] }> {
  const { from, to } = rename;
  const settings = old.settings ?? undefined;
  const base = (await kv.get(BASE_DOMAIN_KEY, { signal, consistent: true }))?.value.trim();
  const names = [from, ...(old.former_names ?? []).map(({ name }) => name)].filter((name) => name !== to);
  const current = names
    .map((name) => `${name}.${base}`)
    .find(
      (host) => base && old.domains.includes(host) && settings?.domains.some((each) => each.host === host),
    );
  if (!newDomain) {
    if (current === undefined) return { fields: {}, warnings: [] };
    const warning = createWarning('domain-kept', {
      subject: current,
      message: `The app keeps its default domain ${current}, so existing links continue to work.`,
      fix: `To serve ${to}.${base} too, run \`covey domain add ${to} ${to}.${base}\` after the rename. To replace the domain, rename with \`--new-domain\`.`,
    });
    return { fields: {}, warnings: [warning] };
  }
  if (settings === undefined || current === undefined)
    throw renameRefusedError(from, 'it has no default domain to replace', 'Omit `--new-domain`.');
  const host = await defaultHostFor(kv, { app: to, owner, records }, signal);
  if (host === undefined)
    throw renameRefusedError(
      from,
      `the domain ${to}.${base} is in use, or the app's owner may not use it`,
      'Omit `--new-domain`, or choose another name.',
    );
  const domains = settings.domains.map((domain) => (domain.host === current ? { ...domain, host } : domain));
  // The rules of the old host stay, because a rollback brings that host back.
  const added = (old.protection ?? []).flatMap((rule) =>
    splitProtectedSite(rule.site).host === current
      ? { ...rule, site: host + rule.site.slice(current.length) }
      : [],
  );
  const protection = added.length > 0 && { protection: [...(old.protection ?? []), ...added] };
  return { fields: { settings: { ...settings, domains }, ...protection }, warnings: [] };
}

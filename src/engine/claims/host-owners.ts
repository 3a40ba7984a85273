import type { AppRecord, NamedRecord } from '../../app/record.ts';
import { siteHosts } from '../../app/shared-hosts.ts';
import { isUnderWildcard, isWildcardHost } from '../../render/wildcards.ts';

/**
 * Describes the new hosts of a tenant's app that overlap those of another owner: the same host with
 * another path, an exact host under a wildcard, or a wildcard over an exact host. Each would give
 * the tenant requests or a certificate for the other owner's site. Operators may overlap any host.
 * @param before the app's current record, whose hosts stay valid
 */
export function describeHostOwnerConflicts(
  app: NamedRecord,
  others: readonly NamedRecord[],
  before: AppRecord | undefined,
): string[] {
  const { owner, settings } = app.record;
  if (!owner) return [];
  const existing = before ? siteHosts({ record: before }) : [];
  const hosts = siteHosts(app).filter((host) => !existing.includes(host));
  return others
    .filter(({ record }) => record.owner !== owner)
    .flatMap((other) => {
      const theirs = siteHosts(other);
      // Apps without settings could always share an exact host on one node.
      const isExclusive = (host: string) =>
        isWildcardHost(host) || Boolean(settings ?? other.record.settings);
      return hosts.flatMap((host) => {
        if (theirs.includes(host))
          return isExclusive(host) ? [`domain ${host} belongs to ${other.name}`] : [];
        const overlaps = theirs.some((each) => isUnderWildcard(host, each) || isUnderWildcard(each, host));
        return overlaps ? [`domain ${host} overlaps a domain of ${other.name}`] : [];
      });
    });
}

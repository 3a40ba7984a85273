import { isIP } from 'node:net';
import type { AppRecord } from '../../../app/record.ts';
import { memoizeByObject } from '../../../lib/memoize.ts';
import { rulesForHost } from '../../../render/protection.ts';

/** Maps the ID of each rule to the app's hosts on which it applies. */
const hostsByRuleOf = memoizeByObject(({ domains, protection }: AppRecord) => {
  const hosts = [...new Set(domains.map((domain) => domain.replace(/:\d+$/, '')))].filter(
    (host) => !isIP(host),
  );
  const pairs = hosts.flatMap((host) => rulesForHost(protection ?? [], host).map(({ id }) => ({ id, host })));
  return Map.groupBy(pairs, ({ id }) => id);
});

/**
 * Returns the narrowest domain that `host` has in common with each other host of these rules. A browser
 * ignores a cookie for a public suffix such as `co.uk`, so they need not be excluded here.
 */
export function sharedDomainsOf(record: AppRecord, ruleIds: readonly string[], host: string): string[] {
  const labels = host.split('.').reverse();
  const lengths = ruleIds
    .flatMap((id) => hostsByRuleOf(record).get(id) ?? [])
    .filter((other) => other.host !== host)
    .map((other) => {
      const otherLabels = other.host.split('.').reverse();
      const differing = labels.findIndex((label, index) => label !== otherLabels[index]);
      return differing === -1 ? labels.length : differing;
    });
  return [...new Set(lengths)]
    .filter((length) => length >= 2)
    .map((length) => labels.slice(0, length).reverse().join('.'));
}

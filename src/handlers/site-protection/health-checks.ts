import { appChecksOf } from '../../app/definition/checks.ts';
import type { AppRecord } from '../../app/record.ts';
import { describeServiceChecks, parseServiceJson } from '../../consul/registration.ts';
import { memo } from '../../proxy/memo.ts';
import type { SiteRequest } from './site-request.ts';

/** Returns the hosts and URIs of the app's HTTP checks, without schemes and ports. */
const checkedAddressesOf = memo((record: AppRecord): ReadonlySet<string> => {
  const { urls, definition } = appChecksOf(record);
  const checks = definition === '' ? [] : describeServiceChecks(parseServiceJson(definition));
  const ownUrls = checks.flatMap((check) => /^http (.*)/.exec(check)?.[1] ?? []);
  const parsed = [...urls, ...ownUrls].flatMap((url) => URL.parse(url) ?? []);
  return new Set(parsed.map(({ hostname, pathname, search }) => `${hostname}${pathname}${search}`));
});

/**
 * Whether the request is one of the app's Consul checks. Any client can imitate one, and then learns
 * only whether that URL responds with an error.
 */
export function isConsulCheck({ method, host, uri, headers }: SiteRequest, record: AppRecord): boolean {
  if (headers['user-agent'] !== 'Consul Health Check' || !['GET', 'HEAD'].includes(method)) return false;
  return checkedAddressesOf(record).has(`${host}${uri}`);
}

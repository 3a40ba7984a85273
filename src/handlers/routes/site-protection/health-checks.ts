import { appChecksOf, SITE_CHECK_USER_AGENT } from '../../../app/definition/checks.ts';
import type { AppRecord } from '../../../app/record.ts';
import { serviceCheckUrls } from '../../../consul/registration.ts';
import { memoizeByObject } from '../../../lib/memoize.ts';
import type { SiteRequest } from './site-request.ts';

const CHECK_USER_AGENTS = ['Consul Health Check', SITE_CHECK_USER_AGENT];

/** Returns the hosts and URIs of the app's HTTP checks, without schemes and ports. */
const checkedAddressesOf = memoizeByObject((record: AppRecord): ReadonlySet<string> => {
  const { urls, definition } = appChecksOf(record);
  const parsed = [...urls, ...serviceCheckUrls(definition)].flatMap((url) => URL.parse(url) ?? []);
  return new Set(parsed.map(({ hostname, pathname, search }) => `${hostname}${pathname}${search}`));
});

/**
 * Whether the request is one of the app's health checks. Any client can imitate one, and then learns
 * only whether that URL responds with an error.
 */
export function isHealthCheck({ method, host, uri, headers }: SiteRequest, record: AppRecord): boolean {
  if (!CHECK_USER_AGENTS.includes(String(headers['user-agent'])) || !['GET', 'HEAD'].includes(method))
    return false;
  return checkedAddressesOf(record).has(`${host}${uri}`);
}

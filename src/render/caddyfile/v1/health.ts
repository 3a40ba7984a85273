import { type Directive, directive } from '../ast.ts';
import { escapeCaddyRegexp } from './matching.ts';
import { convertV1Duration, readV1Integer, singleArgument, type V1Site } from './site.ts';

/** The health check lines of a `proxy`, by their Caddy 1 names. */
export type V1HealthOptions = Map<string, Directive>;

/** The Caddy 1 lines that are collected for `convertV1HealthChecks`. */
export const V1_HEALTH_OPTIONS = [
  'health_check',
  'health_check_port',
  'health_check_interval',
  'health_check_timeout',
  'health_check_contains',
] as const;

/**
 * Converts the health check options of a `proxy`.
 * @param base the path of the upstreams, which Caddy 1 prepended to the path of the check
 */
export function convertV1HealthChecks(health: V1HealthOptions, base: string, site: V1Site): Directive[] {
  const value = (name: (typeof V1_HEALTH_OPTIONS)[number]) => {
    const item = health.get(name);
    return item === undefined ? undefined : singleArgument(item, 'one value');
  };
  const [port, interval, timeout, contains] = [
    value('health_check_port'),
    value('health_check_interval'),
    value('health_check_timeout'),
    value('health_check_contains'),
  ];
  const path = value('health_check');
  if (path === undefined) return [];
  return [
    directive(['health_uri', base.replace(/\/$/, '') + path.text]),
    ...(port === undefined ? [] : [directive(['health_port', readV1Integer(port, 1)])]),
    directive(['health_interval', interval === undefined ? '30s' : convertV1Duration(interval)]),
    directive(['health_timeout', timeout === undefined ? '60s' : convertV1Duration(timeout)]),
    // Caddy 1 followed redirects and evaluated the final response.
    directive(['health_follow_redirects']),
    // Caddy 2 expects a regular expression.
    ...(contains === undefined ? [] : [directive(['health_body', escapeCaddyRegexp(contains.text)])]),
    directive(['health_headers'], [directive(['Host', site.host])]),
  ];
}

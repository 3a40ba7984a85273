import { isUnderWildcard } from './wildcards.ts';

/** The protected site that stands for all sites of an app, including those that it gets later. */
export const EVERY_SITE = '*';

/**
 * The Caddy variable in which each site of an app lists the app's protected sites, separated by
 * spaces. `proxy/caddy/protection.ts` adds the access check in front of all directives of the site.
 */
export const PROTECTED_SITES_VARIABLE = 'covey_protected';

/** Splits `HOST[/PATH]`. The path is empty or starts with a slash. */
export function splitProtectedSite(site: string): { host: string; path: string } {
  const slash = site.indexOf('/');
  return slash === -1 ? { host: site, path: '' } : { host: site.slice(0, slash), path: site.slice(slash) };
}

/** Whether `pattern` is the host itself or its wildcard. */
export const coversHost = (pattern: string, host: string): boolean =>
  pattern === host || isUnderWildcard(host, pattern);

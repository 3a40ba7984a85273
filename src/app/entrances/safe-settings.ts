import { MAX_CLOSED_PORTS } from '../settings/change.ts';
import { domainAddress } from '../settings/domain.ts';
import type { AppSettings } from '../settings/settings.ts';
import { type AppAccess, isClosedRoute, isPublishedAs } from './access.ts';
import { type AccessChange, formerNamesOf, type Widening } from './change.ts';
import { namesPort } from './names.ts';
import { findWidenings } from './widenings.ts';

/**
 * Returns the settings with which a release leaves its widened ports and domains closed, and those
 * entrances. Returns undefined if the settings can close none of them.
 */
export function closeWidenedEntrances(
  change: AccessChange,
  after: AppAccess,
  settings: AppSettings,
): { settings: AppSettings; closed: Widening[] } | undefined {
  const widenings = findWidenings(change, after);
  const isClosable = ({ entrance, port, cause }: Widening) => {
    if (entrance.kind !== 'port' || port === undefined || settings.unpublished.includes(port)) return false;
    // Closing a port that clients use today would be an outage, and so would separating the members.
    const isInUse = change.before.routes.ports.some(
      (each) => !isClosedRoute(each) && isPublishedAs(each, port),
    );
    const isRequested = cause === 'allowlist' && change.opens.some((name) => namesPort(name, port));
    return !isInUse && !isRequested && !change.multiNodeServices.includes(entrance.service);
  };
  const ports = widenings.filter(isClosable);
  const addresses = settings.domains.map((domain) => domainAddress(domain).toLowerCase());
  const removable = widenings.filter(({ cause, name }) => cause === 'closed' && addresses.includes(name));
  const remaining = after.routes.sites.filter(
    (site) => !removable.some(({ name }) => name === domainAddress(site).toLowerCase()),
  );
  // A service that is served now must not lose all of its sites.
  const sites = removable.filter(({ entrance: { service } }) => {
    const names = formerNamesOf(change, service);
    const isServed = change.before.routes.sites.some((site) => names.includes(site.service));
    return !isServed || remaining.some((site) => site.service === service);
  });
  // Without its domain, a service could not publish port 80 or 443.
  const replaced = after.routes.ports.filter(
    ({ reach, service, published }) =>
      reach === 'site' && published !== 0 && sites.some(({ entrance }) => entrance.service === service),
  );
  const numbers = [...ports.flatMap(({ port }) => port ?? []), ...replaced.map(({ published }) => published)];
  const unpublished = [...new Set([...settings.unpublished, ...numbers])];
  if (ports.length + sites.length === 0 || unpublished.length > MAX_CLOSED_PORTS) return undefined;
  return {
    settings: {
      ...settings,
      unpublished: unpublished.toSorted((a, b) => a - b),
      domains: settings.domains.filter((_, index) => !sites.some(({ name }) => name === addresses[index])),
    },
    closed: [...sites, ...ports],
  };
}

/** Returns the settings in which the ports that a command opens are no longer closed. */
export function withOpenedPorts(settings: AppSettings, opens: readonly string[] = []): AppSettings {
  const unpublished = settings.unpublished.filter((port) => !opens.some((name) => namesPort(name, port)));
  return { ...settings, unpublished };
}

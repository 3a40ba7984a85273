import { siteHosts } from '../app/shared-hosts.ts';
import { type ClusterView, recordedAppsIn } from '../cluster/view.ts';
import type { CaddyApp } from '../render/caddy.ts';
import { isWildcardHost, wildcardFor } from '../render/wildcards.ts';
import type { PartOrError } from './quarantine.ts';

/**
 * Adds `exactHosts` to this node's apps that have a wildcard, so that they do not respond for hosts
 * that other apps or swarm keys claim by name.
 * @param parts of all apps in the cluster; changed in place
 */
export function addExactHosts(
  parts: Map<string, PartOrError<CaddyApp>>,
  view: ClusterView,
  node: string,
): void {
  const apps = recordedAppsIn(view);
  for (const app of apps.filter(({ record }) => record.domains.some(isWildcardHost))) {
    const part = parts.get(app.name);
    if (part === undefined || 'error' in part || part.value.master !== node) continue;
    const own = new Set(siteHosts(app));
    const swarmDomains = (view.swarm ?? []).flatMap((key) => ('value' in key ? key.value.domains : []));
    const claimed = [...apps.flatMap(siteHosts), ...siteHosts({ record: { domains: swarmDomains } })];
    // A record that was edited manually may have a domain that is not a host name.
    const covered = claimed.filter((host) => /^[\w.-]+$/.test(host) && own.has(wildcardFor(host)));
    const exactHosts = [...new Set(covered)].filter((host) => !own.has(host)).sort();
    if (exactHosts.length > 0) parts.set(app.name, { value: { ...part.value, exactHosts } });
  }
}

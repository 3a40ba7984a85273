import { linkById, linksTo } from '../cluster/links.ts';
import type { ClusterView } from '../cluster/view.ts';
import type { HaproxyLink } from '../render/haproxy/links.ts';
import { type DnsLookup, resolveContainerName } from './haproxy/dns.ts';

/** Returns the links that HAProxy leads to an app, or undefined if there are none. */
export function haproxyLinksTo(view: ClusterView, app: string): HaproxyLink[] | undefined {
  const links = linksTo(view, app).map(({ link: { id, port } }) => ({ id, port }));
  return links.length > 0 ? links : undefined;
}

/**
 * Resolves the server of a link on its target's master.
 * @param addresses the containers by name, each with an address on any of its networks
 */
export function resolveLinkServer(
  id: string,
  addresses: ReadonlyMap<string, string> | undefined,
  view: ClusterView | undefined,
): ReturnType<DnsLookup> {
  if (view === undefined) return 'unknown';
  const { link, target } = linkById(view, id) ?? {};
  const container = link && target?.record.ct[link.service];
  return container ? resolveContainerName(container.toLowerCase(), addresses, view) : 'none';
}

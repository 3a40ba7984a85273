import type { HaproxyApp } from '../../render/haproxy/config.ts';
import type { AppParts } from '../app-parts.ts';
import type { GoodParts } from '../good-parts.ts';
import type { PartOrError } from '../quarantine.ts';
import { type HaproxyConfigPart, hostsOfPart, splitHaproxyParts } from '../swarm.ts';

/**
 * Returns HAProxy's live parts with the changes that must precede a change of Caddy, or undefined
 * if there are none. Requests for a shared host reach this node's Caddy for any of its apps, so:
 * - An app that moves here must be held before its site replaces the relay to its old node.
 * - A host that a local app gives up must lead to the other apps before Caddy stops relaying.
 */
export function prepareSharedHosts(
  desired: Pick<AppParts, 'caddy' | 'haproxy'>,
  live: Pick<GoodParts, 'caddy' | 'haproxy'>,
): ReadonlyMap<string, PartOrError<HaproxyConfigPart>> | undefined {
  const sharing = splitHaproxyParts(live.haproxy).apps.filter(({ sharedHosts }) => sharedHosts);
  if (sharing.length === 0) return undefined;
  const relayed = new Set(
    [...live.caddy.values()].flatMap(({ remoteSites = [] }) => remoteSites.flatMap(({ app }) => app ?? [])),
  );
  const changed = new Map<string, HaproxyApp>();
  for (const last of sharing) {
    const { name, sharedHosts = [] } = last;
    const part = desired.haproxy.get(name);
    if (part !== undefined && 'error' in part) continue;
    if (relayed.has(name) && part?.value.waits === 'closed' && part.value.isAside && !last.isAside) {
      changed.set(name, { ...last, waits: 'closed', isAside: true });
    } else if (live.caddy.has(name)) {
      const remaining = part ? hostsOfPart(part.value) : [];
      const dropped = sharedHosts.map(({ host }) => host).filter((host) => !remaining.includes(host));
      if (dropped.length > 0) changed.set(name, withoutHosts(last, dropped));
    }
  }
  if (changed.size === 0) return undefined;
  return new Map([...live.haproxy].map(([name, last]) => [name, { value: changed.get(name) ?? last }]));
}

const withoutHosts = (app: HaproxyApp, hosts: readonly string[]): HaproxyApp => ({
  ...app,
  domains: hostsOfPart(app).filter((host) => !hosts.includes(host)),
  sharedHosts: app.sharedHosts?.filter(({ host }) => !hosts.includes(host)),
});

import { isDeepStrictEqual } from 'node:util';
import { durableOf } from '../app/durable.ts';
import { isAddressOnly } from '../app/protection.ts';
import type { AppRecord } from '../app/record.ts';
import { trafficRulesOf } from '../app/traffic.ts';
import { createAppFilter } from '../cluster/app-queries.ts';
import { type ClusterView, recordOf } from '../cluster/view.ts';
import type { CaddyApp } from '../render/caddy.ts';
import type { AddressLists } from '../render/client-addresses.ts';
import type { HaproxyApp } from '../render/haproxy/config.ts';
import { renderBlockMap } from '../render/haproxy/port-blocks.ts';
import { coversHost, isPublicRequest } from '../render/protection.ts';
import { type HaproxyConfigPart, isSwarmPart } from './swarm.ts';

/** Returns the app for Caddy with the protected sites, the durable writes and the limits of its record. */
export function withProtectionOf(app: CaddyApp, record: AppRecord): CaddyApp {
  const rules = record.protection ?? [];
  const unlessEmpty = <Item>(items: Item[]) => (items.length > 0 ? items : undefined);
  const sitesOf = (some: typeof rules) => unlessEmpty(some.map(({ site }) => site));
  const withAddresses = rules.flatMap((rule) => {
    const both = rule.requires_both && { requiresBoth: true };
    return rule.from
      ? [{ site: rule.site, from: rule.from, isAddressOnly: isAddressOnly(rule), ...both }]
      : [];
  });
  const fields = {
    protectedSites: sitesOf(rules),
    addingSites: sitesOf(rules.filter(({ adds }) => adds)),
    publicSites: sitesOf(rules.filter((rule) => rule.public)),
    addressRules: unlessEmpty(withAddresses),
    durable: durableOf(record),
    traffic: trafficRulesOf(record),
  };
  const names = Object.keys(fields) as (keyof typeof fields)[];
  return names.every((name) => isDeepStrictEqual(app[name], fields[name])) ? app : { ...app, ...fields };
}

/** Returns the app for HAProxy with the protected ports of its record. */
export function withPortRulesOf(app: HaproxyApp, { port_protection: rules }: AppRecord): HaproxyApp {
  const portRules = rules?.length ? rules.map(({ port, from }) => ({ port, from })) : undefined;
  return isDeepStrictEqual(app.portRules, portRules) ? app : { ...app, portRules };
}

/** Returns HAProxy's map of the clients that the cluster or an app with ports has blocked. */
export function portBlocksIn(
  view: ClusterView,
  clusterBlocks: readonly string[],
  lists: AddressLists | undefined,
): Map<string, string> {
  const apps = blockingAppsIn(view).map(({ name, record }) => ({ app: name, blocks: record.blocks ?? [] }));
  return renderBlockMap(
    [{ blocks: clusterBlocks }, ...apps],
    view.members.map(({ address }) => address),
    lists,
  );
}

const blockingAppsIn = createAppFilter(
  ({ record }) => record.blocks?.length && Object.keys(record.haproxy).length,
);

/** Like `withCurrentProtection`, for HAProxy's parts. */
export function withCurrentPortRules(
  parts: ReadonlyMap<string, HaproxyConfigPart>,
  view: ClusterView,
): ReadonlyMap<string, HaproxyConfigPart> {
  const changed = new Map<string, HaproxyConfigPart>();
  for (const [name, part] of parts) {
    const record = recordOf(view, name);
    const current = record && !isSwarmPart(part) ? withPortRulesOf(part, record) : part;
    if (current !== part) changed.set(name, current);
  }
  return changed.size === 0 ? parts : new Map([...parts, ...changed]);
}

/**
 * Returns the last good parts with the protection of the current records, so that an app in
 * quarantine does not stay public. The part of an unreadable record retains its protection.
 */
export function withCurrentProtection(
  parts: ReadonlyMap<string, CaddyApp>,
  view: ClusterView,
): ReadonlyMap<string, CaddyApp> {
  const wereProtected = [...parts.values()].filter(
    ({ protectedSites, durable, traffic }) => protectedSites ?? durable ?? traffic,
  );
  const affected = [...wereProtected, ...protectedAppsIn(view)];
  if (affected.length === 0) return parts;
  const current = new Map(parts);
  for (const { name } of affected) {
    const [part, record] = [parts.get(name), recordOf(view, name)];
    if (part && record) current.set(name, withProtectionOf(part, record));
  }
  return current;
}

/** Whether none of the apps on a host protects a request. It is false while the records are unknown. */
export const isPublicInEveryApp = (view: ClusterView | undefined, host: string, rawPath: string): boolean =>
  view !== undefined &&
  protectedAppsIn(view).every(
    ({ record }) =>
      !record.domains.some((domain) => coversHost(domain.replace(/:\d+$/, ''), host)) ||
      isPublicRequest(record.protection ?? [], host, rawPath),
  );

const protectedAppsIn = createAppFilter(
  ({ record }) => record.protection?.length || durableOf(record) || trafficRulesOf(record),
);

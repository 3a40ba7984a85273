import { repeatedHosts } from '../cluster/app-queries.ts';
import { incrementalFlatMap } from '../lib/incremental.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import { compareCodeUnits, type DomainMap, renderDomainMap } from '../render/haproxy/domains.ts';
import type { GoodParts } from './good-parts.ts';
import type { MapEntries } from './haproxy/runtime-map.ts';
import { nextHostOwners } from './shared-hosts.ts';
import { type HaproxyConfigPart, haproxyPartName, splitHaproxyParts } from './swarm.ts';

type Parts = ReadonlyMap<string, HaproxyConfigPart>;

export interface RenderedDomains extends Pick<DomainMap, 'owners'> {
  /** Sorted by host. */
  entries: MapEntries;
}

interface DomainRoute {
  host: string;
  backend: string;
  /** Undefined for the hosts of relays and swarm keys. */
  owner: string | undefined;
}

/**
 * Returns a function like `renderDomainMap` for the successive parts of HAProxy. Most parts share no
 * host, so their entries depend on nothing else and are rendered only once.
 */
export function createDomainMapRenderer(): (
  parts: Parts,
  live: Pick<GoodParts, 'haproxy' | 'hosts'>,
) => RenderedDomains {
  const separateRoutesOf = incrementalFlatMap(routesOfPart);
  const hostsOf = incrementalFlatMap(({ host }: DomainRoute) => [host]);
  return (parts, live) => {
    let routes = separateRoutesOf([...parts.values()]);
    const shared = repeatedHosts(hostsOf(routes));
    if (shared.size > 0) {
      const sharing = new Map(
        [...parts].filter(([, part]) => routesOfPart(part).some(({ host }) => shared.has(host))),
      );
      const held = nextHostOwners(live.hosts, live.haproxy, parts, sharing.values());
      routes = routes
        .filter(({ host }) => !shared.has(host))
        .concat(routesOf(sharing, held).filter(({ host }) => shared.has(host)));
    }
    const entries = new Map<string, string>();
    const owners = new Map<string, string>();
    for (const { host, backend, owner } of routes.toSorted((a, b) => compareCodeUnits(a.host, b.host))) {
      entries.set(host, backend);
      if (owner !== undefined) owners.set(host, owner);
    }
    return { entries, owners };
  };
}

const routesOfPart = memoizeByObject((part: HaproxyConfigPart) =>
  routesOf(new Map([[haproxyPartName(part), part]])),
);

function routesOf(parts: Parts, held: ReadonlyMap<string, string> = new Map()): DomainRoute[] {
  const { entries, owners } = renderDomainMap({ ...splitHaproxyParts(parts), held });
  return entries.map(([host, backend]) => ({ host, backend, owner: owners.get(host) }));
}

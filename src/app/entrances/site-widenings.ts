import { isDeepStrictEqual } from 'node:util';
import { leadsTo } from './access.ts';
import { type AccessChange, type EntranceLists, formerNamesOf, type Widening } from './change.ts';
import { admitsNoMore, withoutProjectCondition } from './conditions.ts';
import type { Entrance } from './entrance.ts';
import { entrancesAt } from './list.ts';

/** Returns the sites and paths that admit further clients to their host, or to their service. */
export function siteWidenings(change: AccessChange, { before, after }: EntranceLists): Widening[] {
  const sitesOn = (list: readonly Entrance[], host: string) => list.filter(({ site }) => site?.host === host);
  const hosts = [...new Set(after.flatMap(({ site }) => site?.host ?? []))].filter(
    (host) => !isDeepStrictEqual(sitesOn(before, host), sitesOn(after, host)),
  );
  // A host that only had a row because of its own rule is now served by the row of its wildcard.
  const formerHosts = before.flatMap(({ site }) =>
    site && sitesOn(after, site.host).length === 0 ? site.host : [],
  );
  // The conditions change only at these paths. The suffix tells a prefix from a whole segment.
  const paths = [...new Set([...before, ...after].flatMap(({ site }) => site?.path ?? []))].flatMap((path) =>
    path === '' ? path : [path, `${path}~`],
  );
  const found = new Map<Entrance, Widening>();
  for (const host of new Set([...hosts, ...formerHosts]))
    for (const path of paths)
      for (const entrance of entrancesAt(after, host, path)) {
        const cause = causeAt(change, before, { entrance, host, path });
        if (cause === undefined || found.has(entrance)) continue;
        const site = { host, path: entrance.site?.path ?? '', matchesSegments: false };
        found.set(entrance, { entrance: { ...entrance, site }, name: `${host}${site.path}`, cause });
      }
  return [...found.values()];
}

function causeAt(
  change: AccessChange,
  before: readonly Entrance[],
  { entrance, host, path }: { entrance: Entrance; host: string; path: string },
): Widening['cause'] | undefined {
  const { liftsOwn, isReplay } = change;
  const names = entrance.service === '' ? [''] : formerNamesOf(change, entrance.service);
  const isOwn = ({ service }: Entrance) => names.includes(service);
  const served = entrancesAt(before, host, path);
  const limits = served.map((each) =>
    liftsOwn === 'none' && isOwn(each) ? each : withoutProjectCondition(each),
  );
  if (served.length > 0 && !limits.some((limit) => admitsNoMore(entrance, limit))) return 'restricted';
  if (entrance.service === '' || served.some(isOwn)) return undefined;

  // The site is new for its service, so it is compared with the other ways to this path of that service.
  const others = before.filter(isOwn).flatMap((row) => {
    const { site, route, clients, service } = row;
    if (route?.protocol === 'tcp' && clients === 'anyone' && leadsTo(route, { service, port: entrance.port }))
      return row;
    if (row.kind !== 'site' || site === undefined) return [];
    const atPath = entrancesAt(before, site.host, path).filter(isOwn);
    // A new domain asks for all of its paths, including those that no site has served.
    return atPath.length > 0 || isReplay ? atPath : row;
  });
  if (others.length === 0) return isReplay && names.length > 0 ? 'closed' : undefined;
  const isWithin = (limit: Entrance) =>
    admitsNoMore(entrance, liftsOwn === 'all' ? withoutProjectCondition(limit) : limit);
  return others.some(isWithin) ? undefined : 'restricted';
}

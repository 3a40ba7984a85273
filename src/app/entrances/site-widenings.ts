import { isDeepStrictEqual } from 'node:util';
import { leadsTo } from './access.ts';
import type { AccessChange, EntranceLists, Widening } from './change.ts';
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
        const cause = causeAt(change, { before, after }, { entrance, host, path });
        if (cause === undefined || found.has(entrance)) continue;
        const site = { host, path: entrance.site?.path ?? '', matchesSegments: false };
        found.set(entrance, { entrance: { ...entrance, site }, name: `${host}${site.path}`, cause });
      }
  return [...found.values()];
}

function causeAt(
  { before: { services }, liftsOwn, isReplay }: AccessChange,
  { before, after }: EntranceLists,
  { entrance, host, path }: { entrance: Entrance; host: string; path: string },
): Widening['cause'] | undefined {
  const { service } = entrance;
  const served = entrancesAt(before, host, path);
  // A site whose service has lost all of its entrances has only been renamed.
  const same = served.filter(
    (each) => each.service === service || !after.some((other) => other.service === each.service),
  );
  const limits = served.map((each) =>
    liftsOwn === 'none' && same.includes(each) ? each : withoutProjectCondition(each),
  );
  if (served.length > 0 && !limits.some((limit) => admitsNoMore(entrance, limit))) return 'restricted';
  if (service === '' || served.some((each) => each.service === service)) return undefined;
  const others = otherWaysTo(entrance, path, before).map((each) =>
    liftsOwn === 'all' ? withoutProjectCondition(each) : each,
  );
  if (others.length > 0)
    return others.some((limit) => admitsNoMore(entrance, limit)) ? undefined : 'restricted';
  return isReplay && same.length === 0 && services.includes(service) ? 'closed' : undefined;
}

/** Returns the open entrances through which a client could reach this path of the service. */
function otherWaysTo({ service, port }: Entrance, path: string, before: readonly Entrance[]): Entrance[] {
  const own = before.filter((each) => each.service === service);
  const sites = own.flatMap((row) => {
    if (row.kind !== 'site' || row.site === undefined) return [];
    const atPath = entrancesAt(before, row.site.host, path).filter((each) => each.service === service);
    return atPath.length > 0 ? atPath : [row];
  });
  const ports = own.filter(
    ({ route, clients }) =>
      route?.protocol === 'tcp' && clients === 'anyone' && leadsTo(route, { service, port }),
  );
  return [...sites, ...ports];
}

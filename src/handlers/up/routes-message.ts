import { accessOf } from '../../app/entrances/access.ts';
import { entranceMessageOf } from '../../app/entrances/messages.ts';
import type { PortRoute, SiteRoute } from '../../app/entrances/routes.ts';
import { type NamedRecord, siteUrls } from '../../app/record.ts';
import { entrancesOf } from '../../cluster/entrances.ts';
import type { AppRoutes } from '../../generated/covey/v1/AppRoutes.ts';
import type { SummaryPort } from '../../generated/covey/v1/SummaryPort.ts';
import type { SummarySite } from '../../generated/covey/v1/SummarySite.ts';

/** Returns an app's entrances for `Settings`, and the sites and forwarded ports among them. */
export function routesMessageOf(
  { name, record }: NamedRecord,
  view: Parameters<typeof entrancesOf>[2],
): AppRoutes {
  const access = accessOf(record);
  const { sites, ports, is_partial: isPartial = false } = access.routes;
  return {
    sites: siteUrls(record).flatMap((url) => sitesAt(url, sites)),
    ports: ports.filter(isForwarded).map(portMessageOf),
    entrances: entrancesOf(name, access, view).map(entranceMessageOf),
    isPartial,
  };
}

/** A route has neither the scheme nor the port of its URL. */
function sitesAt(url: string, routes: readonly SiteRoute[]): SummarySite[] {
  const [, host = '', path] = /^(?:\w+:\/\/)?([^/]*?)(?::\d+)?(\/.*?)??\/?\*?$/.exec(url) ?? [];
  return routes
    .filter(
      (route) => route.service !== '' && route.host === host.toLowerCase() && route.path === (path ?? ''),
    )
    .map(({ service, port }) => ({ url, service, port }));
}

const isForwarded = ({ reach, protocol, published }: PortRoute): boolean =>
  reach === 'every-node' && protocol === 'tcp' && published !== 0;

function portMessageOf(route: PortRoute): SummaryPort {
  const { service, published, target, count, protocol, reach } = route;
  const rangeFrom = (first: number) => (count === 1 ? `${first}` : `${first}-${first + count - 1}`);
  return {
    service,
    published: rangeFrom(published),
    target: route.has_one_target ? `${target}` : rangeFrom(target),
    protocol,
    reach,
  };
}

import { type ProjectService, serviceLabelsOf } from '../../compose/model.ts';
import { splitList } from './labels/route.ts';

/** A site that a service declares for another reverse proxy. Its values are not validated. */
export interface LabelledSite {
  /** `HOST[/PATH]`. Undefined if only a port is declared. */
  address: string | undefined;
  port: number | undefined;
}

type Values = Readonly<Record<string, string | null>>;

/**
 * Returns the sites for Traefik, caddy-docker-proxy, nginx-proxy and Coolify, as evidence for the
 * inference of upstreams. A release infers them again in a failover, so new evidence could change a
 * running app. `labels/` reads the complete routes.
 */
export function labelledSitesOf(service: ProjectService): LabelledSite[] {
  const labels = serviceLabelsOf(service);
  const { environment } = service;
  return [
    ...traefikSites(labels),
    ...caddySites(labels),
    ...virtualHostSites(environment ?? {}),
    ...coolifySites(environment ?? {}),
  ];
}

/** Returns the port that a text consists of, or undefined if it is anything else. */
export function portInText(text: string | null | undefined): number | undefined {
  const port = /^\d{1,5}$/.test(text ?? '') ? Number(text) : 0;
  return port > 0 && port < 65_536 ? port : undefined;
}

function sitesAt(hosts: readonly string[], path: string, port: number | undefined): LabelledSite[] {
  if (hosts.length === 0) return port === undefined ? [] : [{ address: undefined, port }];
  return hosts.map((host) => ({ address: `${host}${path}`, port }));
}

function traefikSites(labels: Values): LabelledSite[] {
  if (labels['traefik.enable'] === 'false') return [];
  const matching = (pattern: RegExp) =>
    Object.entries(labels).flatMap(([key, value]) => {
      const [, name] = pattern.exec(key) ?? [];
      return name === undefined ? [] : [[name, value ?? ''] as const];
    });
  const ports = new Map(matching(/^traefik\.http\.services\.([^.]+)\.loadbalancer\.server\.port$/i));
  const onlyPort = ports.size === 1 ? [...ports.values()][0] : undefined;
  const routers = matching(/^traefik\.http\.routers\.([^.]+)\.rule$/i).flatMap(([router, rule]) => {
    const service = labels[`traefik.http.routers.${router}.service`] ?? router;
    if (service.endsWith('@internal')) return [];
    const lists = [...rule.matchAll(/(?<![!\w])Host\(([^)]*)\)/g)].map(([, list = '']) => list);
    const [, path = ''] = /(?<![!\w])PathPrefix\([`"]([^`"]*)[`"]\)/.exec(rule) ?? [];
    const hosts = splitList(lists.join(',').replace(/[`"]/g, ''));
    return sitesAt(hosts, path, portInText(ports.get(service) ?? onlyPort));
  });
  const [, version1Hosts] = /Host:([^;]*)/.exec(labels['traefik.frontend.rule'] ?? '') ?? [];
  return [
    ...routers,
    ...(routers.length === 0 ? sitesAt([], '', portInText(onlyPort)) : []),
    ...sitesAt(splitList(version1Hosts), '', portInText(labels['traefik.port'])),
  ];
}

function caddySites(labels: Values): LabelledSite[] {
  return Object.entries(labels).flatMap(([key, addresses]) => {
    const upstream = /^caddy(_\d+)?$/.test(key) ? labels[`${key}.reverse_proxy`] : undefined;
    const match = /\{\{\s*upstreams(?:\s+https?)?(?:\s+(\d+))?\s*\}\}/.exec(upstream ?? '');
    if (match === null) return [];
    const hosts = splitList(addresses).map((address) => address.replace(/^https?:\/\//, ''));
    return sitesAt(hosts, '', portInText(match[1] ?? '80'));
  });
}

function virtualHostSites({ VIRTUAL_HOST, VIRTUAL_PATH, VIRTUAL_PORT }: Values): LabelledSite[] {
  return sitesAt(splitList(VIRTUAL_HOST), VIRTUAL_PATH ?? '', portInText(VIRTUAL_PORT));
}

/** Coolify has the port in the variable's name, as in `SERVICE_FQDN_WEB_3000`. */
function coolifySites(environment: Values): LabelledSite[] {
  return Object.keys(environment).flatMap((name) => {
    const match = /^SERVICE_(?:FQDN|URL)_\w+?(?:_(\d+))?$/.exec(name);
    return match === null ? [] : [{ address: undefined, port: portInText(match[1]) }];
  });
}

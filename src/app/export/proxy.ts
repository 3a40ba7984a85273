// Replaces covey's proxies for an exported app. Whatever was not open to everyone is reachable only from its host.
import type { ExportedProject } from './project.ts';

/** The private hosts get the ports from here on, on the loopback address. */
const FIRST_PRIVATE_PORT = 18_080;

export interface ExportedSites {
  /** Empty if the app has no site. */
  caddyfile: string;
  /** The published ports of the proxy. */
  ports: string[];
  /** `url` is where the host is served after the export. */
  hosts: { host: string; url: string; isPublic: boolean }[];
  services: string[];
}

export function exportedSitesOf({ entrances, services, summary }: ExportedProject): ExportedSites {
  const sites = entrances.flatMap(({ site, ...entrance }) => (site ? { ...entrance, ...site } : []));
  const hosts: ExportedSites['hosts'] = [];
  const blocks: string[] = [];
  const ports = new Set<string>();
  // The export lacks the directives of a CADDYFILE, which may block a path. Only generated sites are in the summary.
  const generated = summary.sites.map(({ url }) => url.replace(/^\w+:\/\//, ''));
  const isServed = ({ service, port }: (typeof sites)[number]) =>
    port > 0 && services[service]?.networks.length;
  for (const [host, routes] of Map.groupBy(sites, (each) => each.host)) {
    if (!routes.some(isServed)) continue;
    const isPublic = routes.every(
      ({ clients, conditions, path }) =>
        clients === 'anyone' && conditions.length === 0 && generated.includes(`${host}${path}`),
    );
    const port = FIRST_PRIVATE_PORT + hosts.filter((each) => !each.isPublic).length;
    for (const each of isPublic ? ['80:80', '443:443'] : [`127.0.0.1:${port}:${port}`]) ports.add(each);
    hosts.push({ host, isPublic, url: isPublic ? `https://${host}` : `http://127.0.0.1:${port}` });
    const proxies = routes
      .filter(isServed)
      .toSorted((a, b) => b.path.length - a.path.length)
      .flatMap(({ path, service, port: upstream }) => {
        const strips = summary.siteLabels.flatMap(({ site, applied, strips: prefix }) =>
          applied && prefix && `${site}/`.startsWith(`${host}${path}/`)
            ? `uri strip_prefix ${JSON.stringify(prefix)}`
            : [],
        );
        const lines = [...new Set(strips), `reverse_proxy ${service}:${upstream}`];
        return (path ? [path, `${path}/*`] : ['*']).map(
          (matcher) =>
            `\t\troute ${JSON.stringify(matcher)} {\n${lines.map((line) => `\t\t\t${line}\n`).join('')}\t\t}\n`,
        );
      });
    blocks.push(
      `${isPublic ? host : `# ${host} was private.\n:${port}`} {\n\troute {\n${proxies.join('')}\t}\n}\n`,
    );
  }
  return {
    caddyfile: blocks.length === 0 ? '' : ['{\n\t{$CADDY_OPTIONS}\n}\n', ...blocks].join('\n'),
    ports: [...ports],
    hosts,
    services: [...new Set(sites.filter(isServed).map(({ service }) => service))],
  };
}

/** Returns the `ports` of each service that has a closed or restricted one. */
export function exportedPortsOf({ summary, entrances }: ExportedProject, proxyPorts: readonly string[]) {
  const isOpen = ({ service, target, reach }: (typeof summary.ports)[number]) =>
    ['every-node', 'master'].includes(reach) &&
    !entrances.some(
      (each) =>
        each.kind === 'port' &&
        each.service === service &&
        each.port === Number.parseInt(target, 10) &&
        each.conditions.length > 0,
    );
  return new Map(
    [...Map.groupBy(summary.ports, ({ service }) => service)]
      .filter(([, ports]) => !ports.every(isOpen))
      .map(([service, ports]) => [
        service,
        ports
          .filter(
            ({ published, protocol }) =>
              protocol !== 'tcp' || !proxyPorts.includes(`${published}:${published}`),
          )
          .map(
            (port) => `${isOpen(port) ? '' : '127.0.0.1:'}${port.published}:${port.target}/${port.protocol}`,
          ),
      ]),
  );
}

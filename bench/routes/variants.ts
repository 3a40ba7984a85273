import { type HaproxyApp, renderHaproxy } from '../../src/render/haproxy/config.ts';
import { hostsOfDomains, renderDomainMap } from '../../src/render/haproxy/domains.ts';
import { haproxyDefaults } from '../../src/render/haproxy/settings.ts';
import { SELF } from './records.ts';

export type VariantName = 'covey' | 'bare map' | 'chain';

/**
 * A way to route by domain: an HAProxy configuration, and its map if it uses one. All variants
 * route to the same backend.
 */
export interface Variant {
  name: VariantName;
  config: string;
  map: string;
}

/** The paths that a configuration refers to. */
export interface VariantPaths {
  map: string;
  /** The socket of the backend server. */
  backendSocket: string;
  /** The directory for HAProxy's own sockets. */
  directory: string;
}

/**
 * Returns the three variants for the same domains. Each app has one domain and runs on the measured
 * node.
 */
export function variants(count: number, paths: (name: VariantName) => VariantPaths): Variant[] {
  const apps = Array.from({ length: count }, (_, number): HaproxyApp => {
    const name = `site${String(number).padStart(4, '0')}_main`;
    const domains = [`www.${name.replace('_', '-')}.bench.example`];
    return { name, master: SELF, ip: '127.0.0.1', domains, maintenance: false };
  });
  const map = renderDomainMap({ apps }).text;
  const covey = (name: VariantName) => rendered(apps, paths(name));
  return [
    { name: 'covey', config: covey('covey'), map },
    { name: 'bare map', config: bare(paths('bare map')), map },
    { name: 'chain', config: chained(covey('chain'), apps), map: '' },
  ];
}

export function hosts(map: string): string[] {
  return map.split('\n').flatMap((line) => line.split(' ')[0] || []);
}

/** Returns the configuration that a peer would write. */
function rendered(apps: readonly HaproxyApp[], { map, backendSocket, directory }: VariantPaths): string {
  const paths = {
    ...haproxyDefaults.paths,
    domainMap: map,
    socket: `${directory}/haproxy.sock`,
    caddyHttp: backendSocket,
  };
  const members = [{ name: SELF, address: '127.0.0.1' }];
  return renderHaproxy({ node: SELF, members, apps, settings: { ...haproxyDefaults, paths } });
}

/** Replaces the map lookup in the HTTP frontend with one rule per host. */
function chained(config: string, apps: readonly HaproxyApp[]): string {
  const rules = apps
    .flatMap(({ name, domains }) => hostsOfDomains(name, domains))
    .map((host) => `    use_backend node-${SELF}-http if { hdr(host) -i ${host} }`);
  const [before = '', after = ''] = config.split(/(?<=^frontend http-in\n)/m);
  const [frontend = '', ...rest] = after.split(/(?=^frontend )/m);
  const otherLines = frontend.split('\n').filter((line) => !line.includes('txn.to'));
  if (frontend.split('\n').length - otherLines.length !== 3)
    throw new Error('The map no longer has the three expected rules. Update the chain variant.');
  return `${before}${otherLines.join('\n').trimEnd()}\n${rules.join('\n')}\n\n${rest.join('')}`;
}

/** Returns the smallest configuration that routes by a map. */
function bare({ map, backendSocket }: VariantPaths): string {
  return `defaults
    mode http
    timeout connect 5s
    timeout client 1m
    timeout server 1m

frontend http-in
    bind *:80
    use_backend %[req.hdr(host),lower,map_str(${map})]-http

backend node-${SELF}-http
    server caddy unix@${backendSocket} send-proxy-v2
`;
}

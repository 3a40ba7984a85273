import { z } from 'zod';
import { readCaddyfile } from '../../render/caddyfile/app.ts';
import { argTexts, type Caddyfile, type Directive } from '../../render/caddyfile/ast.ts';
import { HOST_UPSTREAM_SUFFIX, withoutHostSuffix } from '../../render/caddyfile/host-upstreams.ts';
import { expandImports } from '../../render/caddyfile/snippets.ts';
import { hostsOfDomains } from '../../render/haproxy/domains.ts';
import { isBuiltInFrontend } from '../../render/haproxy/sections.ts';

/** A container port to which an app's sites send requests. */
export const upstreamSchema = z.object({
  container: z.string(),
  port: z.int(),
  /** True for plain HTTP/1.1. */
  http: z.boolean(),
  /** Set for HTTP in another form. With neither field, the port is only known to accept connections. */
  protocol: z.enum(['https', 'h2c']).optional(),
  /** The name that the site uses in its TLS handshake, if it is fixed. */
  serverName: z.string().optional(),
  /** Set if the container is on the host network, so that the port is one of the node. */
  onHost: z.boolean().optional(),
});

export type Upstream = z.output<typeof upstreamSchema>;

interface SiteFields {
  caddyfile: string;
  ct: Readonly<Record<string, string>>;
}

/** Returns the app's containers that its sites send requests to, in order, each port once. */
export function upstreamsOf({ caddyfile, ct }: SiteFields): Upstream[] {
  const names = new Map(Object.values(ct).map((name) => [name.toLowerCase(), name]));
  const found = proxiesIn(directivesOf(caddyfile)).flatMap((proxy) =>
    targetsOf(proxy).flatMap(({ scheme, host, port }) => {
      const container = names.get(withoutHostSuffix(host));
      const location = host.endsWith(HOST_UPSTREAM_SUFFIX) && { onHost: true };
      return container === undefined ? [] : [{ container, port, ...protocolOf(proxy, scheme), ...location }];
    }),
  );
  return found.filter(
    ({ container, port }, index) =>
      index === found.findIndex((each) => each.container === container && each.port === port),
  );
}

/**
 * Returns the positions of the sites that need one of these hosts: they have a proxy directive
 * without any other upstream.
 */
export function indexesOfSitesNeeding(caddyfile: string, hosts: readonly string[]): number[] {
  const names = new Set(hosts.map((host) => host.toLowerCase()));
  const needsHosts = (proxy: Directive) => {
    const targets = targetsOf(proxy);
    return targets.length > 0 && targets.every(({ host }) => names.has(withoutHostSuffix(host)));
  };
  return directivesBySite(caddyfile).flatMap((directives, index) =>
    proxiesIn(directives).some(needsHosts) ? [index] : [],
  );
}

export const usesClientAuth = (caddyfile: string): boolean =>
  hasDirective(directivesOf(caddyfile), ['client_auth']);

/** The directives with which Caddy may wait for something else before it proxies a request. */
const WAITING_DIRECTIVES = [
  ...['basic_auth', 'basicauth', 'forward_auth', 'handle_response', 'intercept', 'templates', 'dynamic'],
  ...['request_buffers', 'buffer_requests', 'php_fastcgi', 'lb_try_duration', 'lb_retries', 'handle_errors'],
];

/** Returns whether an app's sites pass each request to a container as soon as it arrives. */
export const proxiesDirectly = (caddyfile: string): boolean =>
  !hasDirective(directivesOf(caddyfile), WAITING_DIRECTIVES);

function hasDirective(directives: readonly Directive[], names: readonly string[]): boolean {
  return directives.some(({ name, block = [] }) => names.includes(name.text) || hasDirective(block, names));
}

function proxiesIn(directives: readonly Directive[]): Directive[] {
  return directives.flatMap((item) =>
    PROXY_DIRECTIVES.includes(item.name.text) ? [item] : proxiesIn(item.block ?? []),
  );
}

const directivesOf = (caddyfile: string): Directive[] => directivesBySite(caddyfile).flat();

function directivesBySite(caddyfile: string): (readonly Directive[])[] {
  let file: Caddyfile;
  try {
    file = readCaddyfile(caddyfile);
  } catch {
    return []; // edited manually; rendering reports the error
  }
  return file.sites.map(({ directives }) => expandImports(directives, file.snippets));
}

export const PROXY_DIRECTIVES: readonly string[] = ['reverse_proxy', 'php_fastcgi'];

/**
 * Returns the upstreams of a proxy directive. Matchers, placeholders and sockets are skipped,
 * because they do not name a container.
 */
function targetsOf({ args, block = [], name }: Directive): { scheme: string; host: string; port: number }[] {
  const to = block.filter((line) => line.name.text === 'to').flatMap(argTexts);
  return [...argTexts({ args, name }), ...to].flatMap((text) => {
    const [, scheme = 'http', host = '', first] =
      /^(?:([a-z0-9+]+):\/\/)?([^/:{}@*]+)(?::(\d+)(?:-\d+)?)?\/?$/i.exec(text) ?? [];
    const port = Number(first ?? (scheme.toLowerCase() === 'https' ? 443 : 80));
    return host === '' ? [] : [{ scheme: scheme.toLowerCase(), host: host.toLowerCase(), port }];
  });
}

/** Returns how a proxy directive connects to an upstream with this scheme. */
function protocolOf({ name, block = [] }: Directive, scheme: string): Omit<Upstream, 'container' | 'port'> {
  const transport = block.find((line) => line.name.text === 'transport');
  if (name.text === 'php_fastcgi' || (transport && transport.args[0]?.text !== 'http'))
    return { http: false };
  const options = transport?.block ?? [];
  if (scheme === 'https' || options.some((line) => line.name.text.startsWith('tls'))) {
    const serverName = options.find((line) => line.name.text === 'tls_server_name')?.args[0]?.text ?? '';
    return { http: false, protocol: 'https', ...(/^[\w.-]+$/.test(serverName) && { serverName }) };
  }
  const isH2c = scheme === 'h2c' || options.some((line) => argTexts(line).includes('h2c'));
  return isH2c ? { http: false, protocol: 'h2c' } : { http: scheme === 'http' };
}

/** Returns the hosts of an app's sites, or an empty list if one of them is invalid. */
export function validSiteHosts(name: string, { domains }: { domains: string[] }): string[] {
  try {
    return hostsOfDomains(name, domains);
  } catch {
    return []; // rendering the routes reports the error
  }
}

/** Whether an app's HAPROXY opens ports of its own, besides rules for the ports of sites. */
export function hasOwnPorts(haproxy: Readonly<Record<string, unknown>>): boolean {
  return Object.keys(haproxy).some((key) => !isBuiltInFrontend(key));
}

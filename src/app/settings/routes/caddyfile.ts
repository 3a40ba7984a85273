import { domainAddress } from '../domain.ts';
import type { ProjectModel, ProjectService } from '../model.ts';
import { joinedText, startedServices } from './services.ts';
import type { ResolvedSite } from './sites.ts';
import { expectsTls, tlsTwinOf } from './web-ports.ts';

/** `$CONTAINER`, escaped as in a compose file. */
const CONTAINER = '$$CONTAINER';

/** The path that tests whether a container redirects to HTTPS. Requesting it has no side effects. */
const PROBE_PATH = '/robots.txt';

/** Returns the Caddyfile for sites that lead to one service. */
export function generateCaddyfile(model: ProjectModel, sites: readonly ResolvedSite[]): string {
  const lines = sites.flatMap((site) => {
    const url = `https://${domainAddress(site)}`;
    return block(site.path === '' ? url : `${url}, ${url}/*`, proxyLines(model, site));
  });
  return `# caddy v2\n${lines.join('\n')}\n`;
}

const block = (head: string, lines: readonly string[]): string[] => [
  `${head} {`,
  ...lines.map((line) => `\t${line}`),
  '}',
];

function proxyLines(model: ProjectModel, site: ResolvedSite): string[] {
  const service = model.services[site.via] ?? {};
  if (expectsTls(service, site.port)) return tlsProxy(site.host, site.port);
  const twin = tlsTwinOf(service, site.port);
  if (twin === undefined) return [`reverse_proxy ${CONTAINER}:${site.port}`];
  return isTraefikWithTls(model, service) ? tlsProxy(site.host, twin) : redirectAwareProxy(site, twin);
}

/** The container selects its certificate and its site by the name that the client used. */
function tlsProxy(host: string, port: number, matcher = ''): string[] {
  // A pooled connection for one host of a wildcard would be reused for another.
  const naming = host.startsWith('*.')
    ? ['tls_server_name {http.request.host}', 'keepalive off']
    : [`tls_server_name ${host}`];
  return block(`reverse_proxy ${matcher}https://${CONTAINER}:${port}`, [
    'header_up Host {http.request.hostport}',
    ...block('transport http', ['tls_insecure_skip_verify', ...naming]),
  ]);
}

/** Traefik responds with 404, and not with a redirect, if a router is only on its TLS port. */
function isTraefikWithTls(model: ProjectModel, { image, command }: ProjectService): boolean {
  if (!/(^|\/)traefik([:@]|$)/.test(image ?? '')) return false;
  const labels = startedServices(model).flatMap(([, service]) => Object.entries(service.labels ?? {}));
  const requiresTls = ([key, value]: [string, string]) =>
    (/^traefik\.http\.routers\.[^.]+\.tls(\.|$)/i.test(key) && value !== 'false') ||
    (/^traefik\.http\.routers\.[^.]+\.entrypoints$/i.test(key) && /^(websecure|https)$/.test(value));
  return labels.some(requiresTls) || /\.http\.(tls|redirections)\b/i.test(joinedText(command));
}

/**
 * Proxies to a container that publishes ports for both HTTP and HTTPS. The compose file does not
 * show whether it listens on the second one, or whether it redirects HTTP to HTTPS, which would be
 * a loop behind covey. Requests therefore go to the HTTP port, and are repeated on the HTTPS port
 * if the response redirects to the same URL. A body cannot be sent twice, so a probe precedes
 * requests that may have one.
 */
function redirectAwareProxy({ host, port }: ResolvedSite, tlsPort: number): string[] {
  const onRedirectTo = (uri: string, otherwise: readonly string[]) => [
    ...block('@redirect', ['status 301 302 307 308', 'header !Set-Cookie']),
    ...block(
      'handle_response @redirect',
      block('route', [
        ...block(
          '@loop',
          ['', ':443'].map(
            (suffix) =>
              `vars {http.reverse_proxy.header.Location} https://{http.request.host}${suffix}${uri}`,
          ),
        ),
        ...tlsProxy(host, tlsPort, '@loop '),
        ...otherwise,
      ]),
    ),
  ];
  const upstream = `${CONTAINER}:${port}`;
  return [
    '@read method GET HEAD',
    '@write not method GET HEAD',
    ...block('route', [
      ...block(`reverse_proxy @read ${upstream}`, onRedirectTo('{http.request.uri}', ['copy_response'])),
      ...block(`reverse_proxy @write ${upstream}`, [
        'method HEAD',
        `rewrite ${PROBE_PATH}?`,
        ...onRedirectTo(PROBE_PATH, []),
        // Any handler discards the probe's response, and the request continues below.
        ...block('handle_response', ['vars probed true']),
      ]),
      `reverse_proxy ${upstream}`,
    ]),
  ];
}

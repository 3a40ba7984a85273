import { isWildcardHost } from '../../../render/wildcards.ts';
import { type ProjectModel, type ProjectService, serviceLabelsOf } from '../../compose/model.ts';
import type { ServiceRoutes } from '../../definition/service-routes.ts';
import { distinctRoutes, restrictionAt, type SiteRoute } from '../../entrances/routes.ts';
import { domainAddress } from '../domain.ts';
import type { RouteEffect } from './labels/route.ts';
import { type ProjectLabels, type SiteBranch, siteRulesOf } from './labels/site-rules.ts';
import { joinedText, startedServices } from './services.ts';
import type { ResolvedSite } from './sites.ts';
import { expectsTls, tlsTwinOf } from './web-ports.ts';

/** `$CONTAINER`, escaped as in a compose file. */
const CONTAINER = '$$CONTAINER';

/** The path that tests whether a container redirects to HTTPS. Requesting it has no side effects. */
const PROBE_PATH = '/robots.txt';

/**
 * Returns the routes for the sites `own`, which lead to one service.
 * @param sites all sites of the app
 */
export function generateSiteRoutes(
  labels: ProjectLabels,
  own: readonly ResolvedSite[],
  sites: readonly ResolvedSite[],
): ServiceRoutes {
  const { model } = labels;
  const labelled = own.map((site) => ({ site, branches: siteRulesOf(labels, site, sites).branches }));
  const lines = labelled.flatMap(({ site, branches }) => {
    const url = `https://${domainAddress(site)}`;
    const directives = branches.length > 0 ? labelledLines(model, site, branches) : proxyLines(model, site);
    return block(site.path === '' ? url : `${url}, ${url}/*`, directives);
  });
  const restrictions = labelled.flatMap(({ site, branches }) =>
    branches.flatMap(({ path, effects }) =>
      effects
        .filter(restricts)
        .map((effect) => restrictionAt(`${site.host}${path.replace(/\/$/, '')}`, effect)),
    ),
  );
  return {
    ...(restrictions.length > 0 && { restrictions }),
    CADDYFILE: `# caddy v2\n${lines.join('\n')}\n`,
    sites: labelled.flatMap(({ site, branches }) => describeSite(model, site, branches)),
  };
}

const restricts = ({ kind }: RouteEffect): boolean => kind === 'allow' || kind === 'password';

const isRestricted = ({ effects }: SiteBranch): boolean => effects.some(restricts);

const schemeOf = ({ effects }: SiteBranch) => effects.find((effect) => effect.kind === 'scheme')?.scheme;

function describeSite(model: ProjectModel, site: ResolvedSite, branches: readonly SiteBranch[]) {
  const paths = branches.filter(isRestricted).map(({ path }) => path.replace(/\/$/, ''));
  const restricted = paths.includes('') ? [''] : [...new Set(paths)];
  const all = branches.at(-1)?.path === '' ? branches : [...branches, { path: '', effects: [] }];
  const upstreams = all.flatMap((branch) => upstreamsOfBranch(model, site, schemeOf(branch)));
  return distinctRoutes(upstreams).map((each) => ({ host: site.host, path: site.path, ...each, restricted }));
}

/** A container port of a generated site. */
type SiteUpstream = Pick<SiteRoute, 'port' | 'protocol' | 'server_name' | 'is_fallback'>;

/**
 * Returns the upstream of a site's requests, followed by its fallback if it has one.
 * @param scheme the one that a proxy label requires
 */
function upstreamsOfBranch(
  model: ProjectModel,
  { host, via, port }: ResolvedSite,
  scheme?: 'https' | 'h2c',
): [SiteUpstream, ...SiteUpstream[]] {
  const service = model.services[via] ?? {};
  const tls = { protocol: 'https', ...(!isWildcardHost(host) && { server_name: host }) } as const;
  if (scheme === 'h2c') return [{ port, protocol: scheme }];
  if (scheme === 'https' || expectsTls(service, port)) return [{ port, ...tls }];
  const twin = tlsTwinOf(service, port);
  if (twin === undefined) return [{ port }];
  if (isTraefikWithTls(model, service)) return [{ port: twin, ...tls }];
  return [{ port }, { port: twin, ...tls, is_fallback: true }];
}

const block = (head: string, lines: readonly string[]): string[] => [
  `${head} {`,
  ...lines.map((line) => `\t${line}`),
  '}',
];

/** Returns the directives of a site with proxy labels. `route` retains the order of their effects. */
function labelledLines(model: ProjectModel, site: ResolvedSite, branches: readonly SiteBranch[]): string[] {
  const lines = branches.flatMap((branch, index) => {
    const { path, effects } = branch;
    const body = [...effects.flatMap(effectLines), ...proxyLines(model, site, schemeOf(branch))];
    if (path === '') return block('route', body);
    // An app may ignore the case of paths. That must neither avoid a restriction nor extend an exception.
    const flags = isRestricted(branch) ? '(?i)' : '';
    const pattern = `${flags}^${path.replace(/[.+]/g, '[$&]')}`;
    return [`@path${index} path_regexp ${pattern}`, ...block(`route @path${index}`, body)];
  });
  // Caddy matches the path without its dot segments, but the container receives them.
  const dotSegments = ['@dots vars_regexp {http.request.uri.path} /[.][.]?(/|\\z)', 'respond @dots 400'];
  const hasFallback = branches.at(-1)?.path === '';
  return block('route', [
    ...(branches.length > 1 || site.path !== '' ? dotSegments : []),
    ...lines,
    ...(hasFallback ? [] : block('route', proxyLines(model, site))),
  ]);
}

function effectLines(effect: RouteEffect, index: number): string[] {
  switch (effect.kind) {
    case 'allow':
      return [`@denied${index} not client_ip ${effect.ranges.join(' ')}`, `respond @denied${index} 403`];
    case 'password':
      return block(
        'basic_auth',
        effect.accounts.map((account) => account.join(' ')),
      );
    case 'strip':
      return [
        `uri strip_prefix ${effect.prefix}`,
        ...(effect.announces ? [`request_header X-Forwarded-Prefix ${effect.prefix}`] : []),
      ];
    case 'scheme':
      return [];
  }
}

function proxyLines(model: ProjectModel, site: ResolvedSite, scheme?: 'https' | 'h2c'): string[] {
  const [{ port, protocol }, fallback] = upstreamsOfBranch(model, site, scheme);
  if (fallback !== undefined) return redirectAwareProxy(site, fallback.port);
  if (protocol === 'https') return tlsProxy(site.host, port);
  return [`reverse_proxy ${protocol === 'h2c' ? 'h2c://' : ''}${CONTAINER}:${port}`];
}

/** The container selects its certificate and its site by the name that the client used. */
function tlsProxy(host: string, port: number, matcher = ''): string[] {
  // A pooled connection for one host of a wildcard would be reused for another.
  const naming = isWildcardHost(host)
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
  const labels = startedServices(model).flatMap(([, service]) => Object.entries(serviceLabelsOf(service)));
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

import { CoveyError } from '../lib/errors.ts';
import {
  buildHealthCheckSite,
  type CaddyBalance,
  connectionCloseDirectives,
  isSiteServedHere,
} from './balance.ts';
import { formatSiteAddress, type SiteAddress, servedAddresses } from './caddyfile/address.ts';
import { readCaddyfile } from './caddyfile/app.ts';
import {
  argTexts,
  type Caddyfile,
  type CaddySite,
  type Directive,
  directive,
  type Word,
  word,
} from './caddyfile/ast.ts';
import { withoutLoneBraces } from './caddyfile/braces.ts';
import { withSiteDefaults } from './caddyfile/defaults.ts';
import { withoutHealthChecks } from './caddyfile/health.ts';
import { nameLoggers, renameLoggers } from './caddyfile/loggers.ts';
import { acceptsWildcardCertificate, onDemandOption, withOnDemandTls } from './caddyfile/on-demand.ts';
import { printCaddyfile } from './caddyfile/printer.ts';
import { withoutSnippets } from './caddyfile/snippets.ts';
import { markStreams, POLL_DOT_VARIABLE, STREAM_DOT_VARIABLE } from './caddyfile/streams.ts';
import { withoutV1UnreachableError } from './caddyfile/unreachable.ts';
import { type AddressLists, resolveClientAddresses } from './client-addresses.ts';
import { DURABLE_VARIABLE, type DurableRule, durableWritesSocket, encodeDurableGate } from './durable.ts';
import { compareCodeUnits } from './haproxy/domains.ts';
import { holdId } from './haproxy/hold.ts';
import { MAINTENANCE_TEXT } from './haproxy/outage.ts';
import { relayHost, sharedHostName } from './haproxy/shared-hosts.ts';
import {
  CLOSED_APP_VARIABLE,
  formatSiteMarkers,
  PROTECTED_SITES_VARIABLE,
  type SiteMarker,
} from './site-markers.ts';
import {
  encodeTrafficGate,
  resolveBlocks,
  TRAFFIC_VARIABLE,
  type TrafficRules,
  trafficSocket,
} from './traffic.ts';
import { isWildcardHost } from './wildcards.ts';

/** The input for an app's section of the Caddyfile. It is stored in `good-parts.json`. */
export interface CaddyApp {
  readonly name: string;
  /** The node whose Caddy serves the app's sites. */
  readonly master: string;
  /**
   * The CADDYFILE from the record, in Caddy 1 or 2 syntax, with `$CONTAINER` already replaced.
   * Empty if the app has no site.
   */
  readonly caddyfile: string;
  /** The hostnames by which Caddy reaches the app's containers. Absent if they are unknown. */
  readonly containers?: readonly string[];
  /** `AppModel.managesTraffic`, under its stored name. Long polls are then counted as streams. */
  readonly hasSettings?: boolean | undefined;
  /** Whether the app's addresses respond with the maintenance page. */
  readonly maintenance: boolean;
  /** The positions of the sites that respond with that page because their service is stopped. */
  readonly stoppedSites?: readonly number[] | undefined;
  /** Set if the app runs on several nodes, including the node being rendered. */
  readonly balance?: CaddyBalance | undefined;
  /** Whether the app's requests are diverted (held or forwarded) on the node being rendered. */
  readonly isAside?: boolean | undefined;
  /** Addresses on this app's hosts that belong to apps on other nodes. */
  readonly remoteSites?: readonly RemoteSite[] | undefined;
  /** The hosts that it shares with other apps, if the nodes relay their paths to each other. */
  readonly sharedHosts?: readonly string[] | undefined;
  /** The shared hosts whose check site is in this app's section. Each has one per node. */
  readonly checkedHosts?: readonly string[] | undefined;
  /** The hosts under this app's wildcards that belong to other apps. */
  readonly exactHosts?: readonly string[] | undefined;
  /** The sites that have a rule, each as `HOST[/PATH]`. The host may be `EVERY_SITE`. */
  readonly protectedSites?: readonly string[] | undefined;
  /** Those whose rule adds to the wider ones. The rules of the others are exceptions. */
  readonly addingSites?: readonly string[] | undefined;
  /** Those whose rule admits everyone. */
  readonly publicSites?: readonly string[] | undefined;
  /** The protected sites that admit clients by their address. */
  readonly addressRules?: readonly SiteAddressRule[] | undefined;
  /** Set if the responses to writing requests wait for the slave. */
  readonly durable?: DurableRule | undefined;
  /** Set if the app blocks or limits clients. */
  readonly traffic?: TrafficRules | undefined;
}

interface SiteAddressRule {
  readonly site: string;
  /** Addresses, networks and names of address lists. */
  readonly from: readonly string[];
  /** True if all other clients are rejected, instead of being asked for credentials. */
  readonly isAddressOnly: boolean;
  /** True if a client needs both a listed address and credentials. */
  readonly requiresBoth?: boolean | undefined;
}

/** An address of an app on another node. */
interface RemoteSite extends SiteAddress {
  /** The app to which requests are relayed. If absent, they get the maintenance page. */
  readonly app?: string;
}

/**
 * The Caddy variable that marks a site as relayed, with the `relayHost` of its app.
 * `proxy/caddy/hold-routes.ts` adds the proxy, which has options that a Caddyfile cannot express.
 */
export const RELAY_VARIABLE = 'covey_relay';

/**
 * The Caddy variable in which a wildcard site lists its `exactHosts`, separated by spaces.
 * `proxy/caddy/wildcards.ts` keeps their requests away from the site.
 */
export const EXACT_HOSTS_VARIABLE = 'covey_exact_hosts';

/** The Caddy variable in which a site names the wildcard whose certificate the peer may load. */
export const WILDCARD_CERTIFICATE_VARIABLE = 'covey_wildcard_certificate';

/**
 * The Caddy variable that identifies the app at the start of each site.
 * `proxy/caddy/hold-routes.ts` inserts the route that diverts held requests at this point. A
 * directive could not do that, because Caddy may sort the directives of a CADDYFILE before any
 * directive that covey adds.
 */
export const HOLD_MARKER_VARIABLE = 'covey_aside';

/**
 * The Caddy variable in which a site of an app with settings lists its access logs, URL-encoded and
 * separated by spaces. `proxy/caddy/write-log.ts` adds another one for writing requests.
 */
export const ACCESS_LOGGERS_VARIABLE = 'covey_loggers';

/** The Caddy variable with the upstream address of a shared proxy (`proxy/caddy/shared.ts`). */
export const UPSTREAM_VARIABLE = 'covey_upstream';

export interface CaddySettings {
  /**
   * If true, sites without a `tls` directive get a certificate from Caddy's internal CA instead of
   * ACME.
   */
  readonly internalCa: boolean;
  readonly acme?: {
    readonly email?: string;
    /** The URL of the ACME directory. Default: Caddy's default issuers. */
    readonly ca?: string;
    /** The path of a root certificate to trust for the ACME server. */
    readonly caRoot?: string;
  };
  readonly paths?: CaddyPaths;
  /** The range of the apps' proxy networks. No handwritten route may connect to an address in it. */
  readonly proxyNetworks?: string;
  readonly addressLists?: AddressLists | undefined;
}

export interface CaddyPaths {
  readonly admin: string;
  /** The sockets to which HAProxy sends HTTP and TLS, both with the PROXY protocol. */
  readonly http: string;
  readonly https: string;
  /** The directory that contains the maintenance page, `index.html`. */
  readonly pages: string;
}

/** The paths on a node that was set up by `docker-compose.yml`. */
export const defaultCaddyPaths: CaddyPaths = {
  admin: '/run/covey/caddy-admin.sock',
  http: '/run/covey/caddy-http.sock',
  https: '/run/covey/caddy-https.sock',
  pages: '/srv',
};

export interface CaddyInput {
  /** The node being rendered. */
  readonly node: string;
  readonly apps: readonly CaddyApp[];
  readonly settings: CaddySettings;
  /** Renders one app's section. Default: `renderCaddyPart`. A caller can pass a cached version. */
  readonly part?: (app: CaddyApp) => string;
}

/**
 * Renders the complete Caddyfile of one node: the common part, then each app whose master is the
 * node, sorted by name. Each app has one contiguous section that starts with the line `# app NAME`
 * and does not depend on any other app.
 * @throws CoveyError `invalid`, naming the app whose CADDYFILE cannot be served
 */
export const renderCaddy = (input: CaddyInput): string => renderCaddySections(input).join('\n');

/** Like `renderCaddy`, but returns the common part and each app's section separately. */
export function renderCaddySections({
  node,
  apps,
  settings,
  part = (app) => renderCaddyPart(app, settings),
}: CaddyInput): [common: string, ...parts: string[]] {
  const localApps = apps.filter(({ master, caddyfile }) => master === node && caddyfile.trim() !== '');
  const parts = localApps.toSorted((a, b) => compareCodeUnits(a.name, b.name)).map(part);
  return [renderGlobals(settings, parts), ...parts];
}

/**
 * Renders a complete Caddyfile with only this app, regardless of its master, for validation. Throws
 * like `renderCaddy`.
 */
export function renderCaddyApp(app: CaddyApp, settings: CaddySettings): string {
  const part = renderCaddyPart(app, settings);
  return [renderGlobals(settings, [part]), part].join('\n');
}

/** Renders one app's section of the Caddyfile. Throws like `renderCaddy`. */
export function renderCaddyPart(app: CaddyApp, settings: CaddySettings): string {
  // The name comes from a Consul key and can be anything. It must not break out of the one-line
  // comment or introduce a placeholder.
  if (/[\r\n{}]/.test(app.name))
    throw new CoveyError(
      'invalid',
      `The app name ${JSON.stringify(app.name)} contains a line break or a brace.`,
    );
  // Expand snippets first. Their directives are only visible in place, and their names could
  // collide with the snippets of other apps.
  const expanded = withoutSnippets(readCaddyfile(app.caddyfile));
  const adjusted = app.isAside ? withoutHealthChecks(expanded) : expanded;
  const dotVariable = app.hasSettings ? POLL_DOT_VARIABLE : STREAM_DOT_VARIABLE;
  const file = markStreams(prefixLoggerNames(adjusted, app.name), app.containers ?? [], dotVariable);
  const paths = settings.paths ?? defaultCaddyPaths;
  const addresses = servedAddresses(file.sites);
  const rendered: Caddyfile = {
    snippets: [],
    sites: [
      ...file.sites.flatMap((site, index) =>
        app.balance && !isSiteServedHere(site, app.balance)
          ? []
          : renderSite(
              {
                ...site,
                addresses: addresses[index] ?? [],
                closing: connectionCloseDirectives(site, app.balance),
              },
              app.stoppedSites?.includes(index) ? { ...app, maintenance: true } : app,
              settings,
              paths,
            ),
      ),
      ...(app.remoteSites ?? []).flatMap((remote) => {
        const index = addresses.findIndex((ownAddresses) =>
          ownAddresses.some(({ scheme, host }) => scheme === 'https' && host === remote.host),
        );
        // The site has the certificate settings of the app's own site on that host.
        const site = { addresses: [remote], directives: file.sites[index]?.directives ?? [], closing: [] };
        const relay = remote.app === undefined ? undefined : relayHost(remote.app, remote.host);
        // The address belongs to another app, so this app's rules do not apply to it.
        const carrier = { ...app, maintenance: true, protectedSites: undefined };
        return renderSite({ ...site, relay }, carrier, settings, paths);
      }),
      ...(app.balance ? [buildHealthCheckSite(app.name, app.balance, checkSockets(paths))] : []),
      ...sharedHostSites(app, paths),
    ],
  };
  return `# app ${app.name}\n${printCaddyfile(withoutLoneBraces(rendered))}`;
}

const checkSockets = (paths: CaddyPaths) => ({ http: bind(paths.http), https: paths.https });

/**
 * Returns the sites that shared hosts need: one whose certificate encrypts the requests that other
 * nodes relay to this app, and one that reports whether this node can accept the host's clients.
 */
function sharedHostSites(
  { name, sharedHosts = [], checkedHosts = [] }: CaddyApp,
  paths: CaddyPaths,
): CaddySite[] {
  const relays = sharedHosts.map((host) => ({
    addresses: [word(`https://${relayHost(name, host)}`)],
    directives: [bind(paths.https), directive(['tls', 'internal']), directive(['respond', '404'])],
  }));
  const checks = checkedHosts.map((host) => {
    const balance = { hosts: [host], tlsHosts: [host], upstreams: [], isMaster: true };
    return buildHealthCheckSite(sharedHostName(host), balance, checkSockets(paths));
  });
  return [...relays, ...checks];
}

/**
 * Prefixes each logger name with the app's name, because logger names are global in a Caddyfile.
 */
function prefixLoggerNames(file: Caddyfile, app: string): Caddyfile {
  const prefixed = (name: string) => `${app}/${name}`;
  return nameLoggers(renameLoggers(file, prefixed), (index) => prefixed(`(${index})`));
}

/**
 * Splits a site's addresses into blocks. HTTP and HTTPS use different sockets. Caddy orders blocks
 * by their longest host and path, so an address that competes with other sites needs its own block.
 */
function addressBlocks(addresses: readonly SiteAddress[], { sharedHosts = [] }: CaddyApp): SiteAddress[][] {
  const competes = ({ host }: SiteAddress) => isWildcardHost(host) || sharedHosts.includes(host);
  return (['http', 'https'] as const).flatMap((scheme) => {
    const all = addresses.filter((address) => address.scheme === scheme);
    return [all.filter((address) => !competes(address)), ...all.filter(competes).map((address) => [address])];
  });
}

/** Renders a site once for each of its `addressBlocks`. */
function renderSite(
  site: {
    addresses: readonly SiteAddress[];
    directives: readonly Directive[];
    closing: readonly Directive[];
    /** The `relayHost` to which requests go instead of getting the maintenance page. */
    relay?: string | undefined;
  },
  app: CaddyApp,
  settings: CaddySettings,
  paths: CaddyPaths,
): CaddySite[] {
  const { maintenance: isDown, exactHosts } = app;
  return addressBlocks(site.addresses, app).flatMap((addresses) => {
    const [first] = addresses;
    if (first === undefined) return [];
    const { scheme } = first;
    const isWildcard = isWildcardHost(first.host);
    const defaults = { logger: app.name, internalCa: settings.internalCa, scheme };
    const siteDirectives =
      scheme === 'http' ? site.directives.filter(({ name }) => name.text !== 'tls') : site.directives;
    const substitute = site.relay ? [directive(['vars', RELAY_VARIABLE, site.relay])] : maintenance(paths);
    const own = isDown
      ? [...tlsOf(siteDirectives), ...substitute]
      : withoutV1UnreachableError(siteDirectives);
    const isTlsWildcard = isWildcard && scheme === 'https';
    const acceptsCertificate = isTlsWildcard && acceptsWildcardCertificate(own, settings.internalCa);
    const served = isTlsWildcard ? withOnDemandTls(own, settings.internalCa) : own;
    const completed = withAcmeCa(withSiteDefaults(served, defaults), settings.acme?.ca);
    const directives = [
      bind(paths[scheme], challengeHost(served)),
      ...(isDown ? closedAppMarkers(app, settings) : appMarkers(app, paths, settings)),
      ...(app.hasSettings && !isDown ? accessLoggersMarker(completed, app.name) : []),
      ...(isWildcard && exactHosts ? [directive(['vars', EXACT_HOSTS_VARIABLE, exactHosts.join(' ')])] : []),
      ...(acceptsCertificate ? [directive(['vars', WILDCARD_CERTIFICATE_VARIABLE, first.host])] : []),
      ...site.closing,
      ...completed,
    ];
    return [{ addresses: addresses.map((address) => word(formatSiteAddress(address))), directives }];
  });
}

/** Without quotes, Caddy would read an ID such as 428821350e96 as a number, and spell it differently. */
const holdIdWord = (app: string): Word => ({ ...word(holdId(app)), quote: 'double' });

/** Returns the variables at which the routes for request holding, protection, durable writes and limits are inserted. */
function appMarkers(app: CaddyApp, { http }: CaddyPaths, settings: CaddySettings): Directive[] {
  const { name, durable, traffic } = app;
  const run = http.slice(0, http.lastIndexOf('/'));
  const gate = durable && encodeDurableGate({ ...durable, socket: durableWritesSocket(run) });
  const limits =
    traffic &&
    encodeTrafficGate({
      socket: trafficSocket(run),
      blocked: resolveBlocks(traffic.blocks, settings.addressLists),
      limitedPaths: traffic.limitedPaths,
    });
  return [
    directive(['vars', HOLD_MARKER_VARIABLE, holdIdWord(name)]),
    ...protectionMarker(app, settings),
    ...(gate ? [directive(['vars', DURABLE_VARIABLE, gate])] : []),
    ...(limits ? [directive(['vars', TRAFFIC_VARIABLE, limits])] : []),
  ];
}

/** Returns the variables that keep the maintenance page of a protected app private. */
const closedAppMarkers = (app: CaddyApp, settings: CaddySettings): Directive[] =>
  protectionMarker(app, settings).flatMap((marker) => [
    directive(['vars', CLOSED_APP_VARIABLE, holdIdWord(app.name)]),
    marker,
  ]);

function protectionMarker(
  { protectedSites, addingSites = [], publicSites = [], addressRules = [] }: CaddyApp,
  { addressLists }: CaddySettings,
): Directive[] {
  const markers = protectedSites?.map((site): SiteMarker => {
    const marker = { site, adds: addingSites.includes(site), public: publicSites.includes(site) };
    const rule = addressRules.find((each) => each.site === site);
    if (rule === undefined) return marker;
    const kind = rule.isAddressOnly ? 'only' : rule.requiresBoth ? 'both' : 'also';
    return { ...marker, addresses: { kind, networks: resolveClientAddresses(rule.from, addressLists) } };
  });
  return markers ? [directive(['vars', PROTECTED_SITES_VARIABLE, formatSiteMarkers(markers)])] : [];
}

/**
 * Lists the logs that get the site's writing requests, besides covey's. A bare `log` has the empty name. A
 * log with `hostnames` gets those for all hosts of the site.
 */
function accessLoggersMarker(directives: readonly Directive[], app: string): Directive[] {
  const has = ({ block = [] }: Directive, key: string) => block.some(({ name }) => name.text === key);
  const logs = directives.filter((each) => each.name.text === 'log' && !has(each, 'no_hostname'));
  // Caddy writes to no log at all for a host that has none of its own.
  const missing = logs.every((log) => has(log, 'hostnames'))
    ? [directive(['log', `${app}/(0)`], [directive(['output', 'discard'])])]
    : [];
  const names = [...logs, ...missing].map((log) => encodeURIComponent(argTexts(log)[0] ?? ''));
  return [directive(['vars', ACCESS_LOGGERS_VARIABLE, names.join(' ')]), ...missing];
}

function bind(socket: string, before: readonly string[] = []): Directive {
  return directive(['bind', ...before, `unix/${socket}|0600`]);
}

/**
 * Returns the `tls` directives, which a site retains in maintenance mode to keep its certificate.
 */
function tlsOf(directives: readonly Directive[]): Directive[] {
  return directives.filter(({ name }) => name.text === 'tls');
}

const retryHeaders = [
  directive(['header', 'Retry-After', '60']),
  directive(['header', 'Cache-Control', 'no-store']),
];

const plainTextFallback = directive(['respond', word(MAINTENANCE_TEXT), '503']);

/** Returns the directives that serve the maintenance page for every path and method. */
function maintenancePage({ pages }: CaddyPaths): Directive[] {
  const conditional = ['If-Modified-Since', 'If-None-Match', 'If-Match', 'If-Unmodified-Since', 'Range'];
  return [
    // The file server would respond to these headers with 304, 412 or 206.
    ...conditional.map((name) => directive(['request_header', `-${name}`])),
    directive(['rewrite', '*', '/index.html']),
    directive(['method', 'GET']),
    directive(['file_server'], [directive(['root', pages]), directive(['status', '503'])]),
  ];
}

/**
 * Responds with 503, Retry-After and the maintenance page, or with plain text if the page is
 * missing.
 */
function maintenance(paths: CaddyPaths): Directive[] {
  return [
    directive(['route'], [...retryHeaders, ...maintenancePage(paths)]),
    directive(['handle_errors'], [...retryHeaders, plainTextFallback]),
  ];
}

/** Matches the first line of a wildcard site that has TLS, in an app's rendered section. */
const TLS_WILDCARD_SITE = /^https:\/\/\*\./m;

/** @param parts the sections of the apps that follow */
function renderGlobals(
  { acme = {}, paths = defaultCaddyPaths }: CaddySettings,
  parts: readonly string[],
): string {
  const isOnDemand = parts.some((part) => part.includes('on_demand') && TLS_WILDCARD_SITE.test(part));
  const options = [
    directive(['admin', `unix/${paths.admin}|0600`]),
    // covey defines its own redirect below, which listens on the HTTP socket.
    directive(['auto_https', 'disable_redirects']),
    directive(['skip_install_trust']),
    ...(acme.email === undefined ? [] : [directive(['email', acme.email])]),
    ...(acme.ca === undefined ? [] : [directive(['acme_ca', acme.ca])]),
    ...(acme.caRoot === undefined ? [] : [directive(['acme_ca_root', acme.caRoot])]),
    ...(isOnDemand ? [onDemandOption] : []),
    directive(
      ['servers'],
      [
        directive(['listener_wrappers'], [directive(['proxy_protocol']), directive(['tls'])]),
        directive(['protocols', 'h1', 'h2']),
      ],
    ),
  ];
  // HAProxy forwards only hosts that an app declares, so a host without an http:// site has an
  // https:// site.
  const redirect: CaddySite = {
    addresses: [word('http://')],
    directives: [
      bind(paths.http),
      directive(['redir', 'https://{http.request.host}{http.request.uri}', '308']),
    ],
  };
  const text = printCaddyfile({ options, snippets: [], sites: [redirect] });
  return `# Written by covey from the records in Consul; changes made here are lost.\n${text}`;
}

/**
 * Returns the addresses that a site binds before its socket. If a site has TLS settings, Caddy also
 * listens for ACME challenges on the first address of `bind`. A socket is not valid there, and no
 * certificate would be issued. The loopback address of Caddy's own container satisfies Caddy, and
 * the challenges still arrive through the sockets.
 */
function challengeHost(directives: readonly Directive[]): string[] {
  const tlsDirectives = tlsOf(directives);
  return tlsDirectives.length === 0 || tlsDirectives.some((tls) => argTexts(tls)[0] === 'internal')
    ? []
    : ['127.0.0.1'];
}

/**
 * Adds the cluster's ACME CA to `tls EMAIL`. Without it, Caddy would fall back to a public CA if
 * the cluster's CA does not respond, and disclose the names of the sites.
 */
function withAcmeCa(directives: readonly Directive[], ca: string | undefined): Directive[] {
  return directives.map((item) => {
    const [email, ...more] = argTexts(item);
    const block = item.block ?? [];
    if (ca === undefined || item.name.text !== 'tls' || !email?.includes('@') || more.length > 0) return item;
    if (block.some(({ name }) => name.text === 'ca' || name.text === 'issuer')) return item;
    return { ...item, block: [...block, directive(['ca', ca])] };
  });
}

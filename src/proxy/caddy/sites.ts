import { isDeepStrictEqual } from 'node:util';
import { asObject, type JsonObject, objectsIn, stringsIn } from '../../lib/json.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import type { CaddyConfig } from './config-schema.ts';

type Server = NonNullable<NonNullable<CaddyConfig['apps']>['http']>['servers'][string];

/**
 * Everything that a configuration contains for some hosts. Each server is reduced to those hosts.
 */
export interface CaddySites {
  readonly hosts: ReadonlySet<string>;
  readonly servers: readonly Server[];
  /** The hosts' TLS automation policies, if they differ from the default one. */
  readonly policies: readonly JsonObject[];
}

/**
 * Extracts an app's sites from the result of adapting its section with the common one. Returns
 * undefined if the section adds more than sites, such as its own log, TLS policies, wildcard hosts
 * or global settings. Only Caddy can merge such a section with others.
 * @param common the result of adapting the common section alone
 */
export function extractCaddySites(config: CaddyConfig, common: CaddyConfig): CaddySites | undefined {
  const hosts = new Set(
    serversOf(config).flatMap(({ routes }) => routes.flatMap((one) => hostsOf(one) ?? [])),
  );
  if (!hasOneSocketPerServer(config) || [...hosts].some((host) => host.includes('*'))) return undefined;
  const { sites, rest } = split(config, hosts);
  const models = serversOf(common);
  return isDeepStrictEqual(comparable(rest, models), comparable(common, models)) ? sites() : undefined;
}

/**
 * Removes the sites from the configuration. Returns undefined if other sites involve their hosts.
 */
export function removeCaddySites(
  config: CaddyConfig,
  { hosts, servers: removedServers }: CaddySites,
): CaddyConfig | undefined {
  const { rest } = split(config, hosts);
  if (!hasOneSocketPerServer(config) || !isFreeOf(rest, hosts)) return undefined;
  // One app may serve a host over HTTP while another app serves it over HTTPS.
  const count = (servers: readonly Server[]) => servers.reduce((sum, { routes }) => sum + routes.length, 0);
  if (count(serversOf(config)) - count(serversOf(rest)) !== count(removedServers)) return undefined;
  // With one server fewer, Caddy would assign the addresses to the other servers differently.
  const used = (of: CaddyConfig) => serversOf(of).filter(({ routes }) => routes.length > 0).length;
  return used(rest) === used(config) ? rest : undefined;
}

/**
 * Prepends the sites to the configuration. Returns undefined if other sites involve their hosts, in
 * which case Caddy has to validate the combination.
 */
export function addCaddySites(config: CaddyConfig, sites: CaddySites): CaddyConfig | undefined {
  const http = config.apps?.http;
  if (http === undefined || !hasOneSocketPerServer(config) || !isFreeOf(config, sites.hosts))
    return undefined;
  const servers = { ...http.servers };
  for (const added of sites.servers) {
    const found = Object.entries(servers).find(([, { listen }]) => isDeepStrictEqual(listen, added.listen));
    // With an additional server, Caddy would assign the addresses to the servers differently.
    if (found === undefined || found[1].routes.length === 0) return undefined;
    const [name, before] = found;
    servers[name] = mergeServers(before, added);
  }
  const tls = asObject(config.apps?.tls);
  const automation = asObject(tls.automation);
  const policies = sites.policies.reduce(withPolicy, objectsIn(automation.policies));
  return {
    ...config,
    apps: {
      ...config.apps,
      http: { ...http, servers },
      ...(policies.length > 0 && { tls: { ...tls, automation: { ...automation, policies } } }),
    },
  };
}

/**
 * Whether each server listens on exactly one socket. A site with its own `tls` also listens on an
 * address, and the resulting servers then depend on all sites.
 */
const hasOneSocketPerServer = (config: CaddyConfig): boolean =>
  serversOf(config).every(({ listen: [at = '', ...more] }) => more.length === 0 && at.startsWith('unix/'));

/** Whether no site has one of these hosts or a wildcard that covers one. */
function isFreeOf(config: CaddyConfig, hosts: ReadonlySet<string>): boolean {
  const theirs = new Set([...hosts].flatMap((host) => [host, host.replace(/^[^.]*/, '*')]));
  return !serversOf(config).some(({ routes }) =>
    routes.some((route) => anyHosts(route).some((host) => theirs.has(host))),
  );
}

function mergeServers(server: Server, added: Server): Server {
  const [https, more] = [asObject(server.automatic_https), asObject(added.automatic_https)];
  const [logs, moreLogs] = [asObject(server.logs), asObject(added.logs)];
  const errors = [...objectsIn(asObject(added.errors).routes), ...objectsIn(asObject(server.errors).routes)];
  const both = (one: unknown, other: unknown) => [...stringsIn(one), ...stringsIn(other)];
  const skip = both(https.skip, more.skip);
  const skipHosts = both(logs.skip_hosts, moreLogs.skip_hosts);
  const names = { ...asObject(logs.logger_names), ...asObject(moreLogs.logger_names) };
  return {
    ...server,
    routes: [...added.routes, ...server.routes],
    ...(errors.length > 0 && { errors: { routes: errors } }),
    automatic_https: { ...https, ...(skip.length > 0 && { skip }) },
    ...((server.logs !== undefined || added.logs !== undefined) && {
      logs: {
        ...logs,
        ...moreLogs,
        logger_names: names,
        ...(skipHosts.length > 0 && { skip_hosts: skipHosts }),
      },
    }),
  };
}

/**
 * Adds a policy, merging it with one that has the same issuers. Caddy searches all policies for
 * each host.
 */
function withPolicy(policies: readonly JsonObject[], { subjects, ...added }: JsonObject): JsonObject[] {
  const at = policies.findIndex(({ subjects: own, ...policy }) => own && isDeepStrictEqual(policy, added));
  const before = policies[at];
  if (before === undefined) return [{ subjects, ...added }, ...policies];
  return policies.with(at, { ...before, subjects: [...stringsIn(before.subjects), ...stringsIn(subjects)] });
}

/** Splits a configuration into the sites of these hosts and the rest. */
function split(
  config: CaddyConfig,
  hosts: ReadonlySet<string>,
): { sites: () => CaddySites; rest: CaddyConfig } {
  const isOurs = (host: string) => hosts.has(host.toLowerCase());
  const ours = (route: object) => hostsOf(route)?.every(isOurs) ?? false;
  const of = (server: Server, selectOurs: boolean): Server => {
    const { errors, automatic_https, logs, ...otherFields } = server;
    const isSelected = (host: string) => isOurs(host) === selectOurs;
    const { skip, ...https } = asObject(automatic_https);
    const { logger_names, skip_hosts, skip_unmapped_hosts, ...otherLogs } = asObject(logs);
    const names = pickMembers(asObject(logger_names), isSelected);
    const failed = objectsIn(asObject(errors).routes).filter((route) => ours(route) === selectOurs);
    const hasLogs = names !== undefined || Object.keys(otherLogs).length > 0;
    return {
      ...otherFields,
      routes: server.routes.filter((route) => ours(route) === selectOurs),
      ...(failed.length > 0 && { errors: { ...asObject(errors), routes: failed } }),
      ...(automatic_https !== undefined && {
        automatic_https: { ...https, ...filteredList('skip', skip, isSelected) },
      }),
      // If no site of a server has a log, the list of skipped hosts is omitted too.
      ...(hasLogs && {
        logs: {
          ...otherLogs,
          ...(skip_unmapped_hosts !== undefined && { skip_unmapped_hosts }),
          ...filteredList('skip_hosts', skip_hosts, isSelected),
          logger_names: names ?? {},
        },
      }),
    };
  };
  const servers = Object.entries(config.apps?.http?.servers ?? {});
  const left = servers.map(([name, server]) => [name, of(server, false)] as const);
  const { tls, ...apps } = config.apps ?? {};
  const { automation, ...otherTls } = asObject(tls);
  const { policies, ...otherAutomation } = asObject(automation);
  const share = (selectOurs: boolean) =>
    objectsIn(policies).flatMap((policy): JsonObject[] => {
      if (policy.subjects === undefined) return selectOurs ? [] : [policy];
      const subjects = stringsIn(policy.subjects).filter((host) => isOurs(host) === selectOurs);
      return subjects.length === 0 ? [] : [{ ...policy, subjects }];
    });
  const others = share(false);
  const rest = {
    ...otherTls,
    ...unlessEmpty('automation', { ...otherAutomation, ...(others.length > 0 && { policies: others }) }),
  };
  return {
    sites: () => ({
      hosts,
      servers: servers.map(([, server]) => of(server, true)).filter(({ routes }) => routes.length > 0),
      policies: share(true),
    }),
    rest: {
      ...config,
      apps: {
        ...apps,
        ...(apps.http && {
          http: { ...apps.http, servers: Object.fromEntries(left) },
        }),
        ...unlessEmpty('tls', rest),
      },
    },
  };
}

/**
 * Normalizes a configuration for comparison. Caddy numbers servers by their addresses, and uses a
 * shorter form for the only site of a server.
 */
function comparable({ apps, ...config }: CaddyConfig, [model]: readonly Server[]): unknown {
  const settings = ({ listen: _, routes: __, ...others }: Server) => others;
  const servers = Object.values(apps?.http?.servers ?? {}).flatMap((server) => {
    const isEmpty = server.routes.length === 0;
    // An empty server with the standard settings exists only because a site needed it, so ignore
    // it.
    if (isEmpty && model !== undefined && isDeepStrictEqual(settings(server), settings(model))) return [];
    return [[server.listen.join(' '), { ...server, routes: server.routes.flatMap(unwrapped) }] as const];
  });
  return { ...config, apps: { ...apps, http: { ...apps?.http, servers: Object.fromEntries(servers) } } };
}

function unwrapped(route: unknown): unknown[] {
  const { match, handle, terminal } = asObject(route);
  const [site, ...more] = objectsIn(handle);
  const isWrapped =
    match === undefined && terminal === true && more.length === 0 && site?.handler === 'subroute';
  return isWrapped ? objectsIn(site.routes) : [route];
}

const serversOf = ({ apps }: CaddyConfig): Server[] => Object.values(apps?.http?.servers ?? {});

/** Returns the hosts of a route that matches only by host, or undefined for any other route. */
const hostsOf = memoizeByObject((route: object): readonly string[] | undefined => {
  const { match } = asObject(route);
  if (!Array.isArray(match) || match.length !== 1) return undefined;
  for (const key in match[0]) if (key !== 'host') return undefined;
  return 'host' in match[0] ? anyHosts(route) : undefined;
});

const anyHosts = memoizeByObject((route: object): readonly string[] =>
  objectsIn(asObject(route).match).flatMap(({ host }) => stringsIn(host).map((one) => one.toLowerCase())),
);

const unlessEmpty = (key: string, value: JsonObject): JsonObject =>
  Object.keys(value).length > 0 ? { [key]: value } : {};

/** Returns the members whose names match, or undefined if there are none. */
function pickMembers(value: JsonObject, isSelected: (name: string) => boolean): JsonObject | undefined {
  const found: Record<string, unknown> = {};
  let isEmpty = true;
  // A server has one logger name per host. Building arrays of them would dominate the cost of a
  // change.
  for (const name in value) {
    if (!isSelected(name)) continue;
    found[name] = value[name];
    isEmpty = false;
  }
  return isEmpty ? undefined : found;
}

function filteredList(key: string, value: unknown, isSelected: (text: string) => boolean): JsonObject {
  const matching = stringsIn(value).filter(isSelected);
  return matching.length > 0 ? { [key]: matching } : {};
}

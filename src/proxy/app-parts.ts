import { appModelOf } from '../app/model.ts';
import type { AppRecord } from '../app/record.ts';
import { siteHosts } from '../app/shared-hosts.ts';
import { isAppStopped, isBalancingSuspended, stoppedSiteIndexes } from '../app/stopped.ts';
import { appsWithWildcardIn } from '../cluster/app-queries.ts';
import { linksTo } from '../cluster/links.ts';
import {
  appIn,
  type ClusterView,
  type RecordedApp,
  recordedAppsIn,
  type ViewedApp,
} from '../cluster/view.ts';
import { asCoveyError } from '../lib/errors.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import { type CaddyApp, type CaddySettings, renderCaddyPart } from '../render/caddy.ts';
import { readHaproxy } from '../render/haproxy/checks.ts';
import type { HaproxyApp } from '../render/haproxy/config.ts';
import { hostsOfDomains } from '../render/haproxy/domains.ts';
import { hasOwnPorts } from '../render/haproxy/sections.ts';
import { wildcardFor } from '../render/wildcards.ts';
import { haproxyBalance, spreadPorts, withBalanceState, withCaddyBalance } from './balance.ts';
import { type CutoverState, cutoverStateOf } from './cutover/routing-role.ts';
import type { GoodParts } from './good-parts.ts';
import { haproxyLinksTo } from './links.ts';
import { type BridgeSubnet, confineUpstreams } from './private-upstreams.ts';
import { withPortRulesOf, withProtectionOf } from './protection.ts';
import { publishedRoutesOf } from './published-routes.ts';
import type { PartOrError } from './quarantine.ts';
import { withReplacements } from './replacements.ts';
import { addSharedHosts } from './shared-hosts.ts';

/** Each app's part of the two proxy configurations, or the error that prevents rendering it. */
export interface AppParts {
  /** The parts of apps that this node serves, and the errors of apps whose node is unknown. */
  caddy: Map<string, PartOrError<CaddyApp>>;
  haproxy: Map<string, PartOrError<HaproxyApp>>;
  /**
   * The parts, as `<app> caddy` or `<app> haproxy`, that are valid but withheld because the app's
   * other part has an error.
   */
  heldBack: Set<string>;
}

/**
 * Returns a function that builds each app's parts from a view, cached per record. If one part of a
 * record cannot be rendered, the other one keeps its live version too, if it has one. Otherwise the
 * two proxies could route the app to different nodes.
 */
export function createAppPartsBuilder({
  node,
  settings,
  caddyText,
  haproxyText,
}: {
  node: string;
  settings: CaddySettings;
  caddyText: (app: CaddyApp) => string;
  haproxyText: (app: HaproxyApp) => unknown;
}): (
  view: ClusterView,
  last: Pick<GoodParts, 'caddy' | 'haproxy'>,
  bridges?: readonly BridgeSubnet[],
) => AppParts {
  const caddyOf = cachePerRecord((name, record, { maintenance, place: cutover }) => {
    const app = buildCaddyApp(name, record, maintenance, node, cutover);
    // For an app on another node, only check that it renders. Its text is not needed here.
    const render = app.master === node ? caddyText : (other: CaddyApp) => renderCaddyPart(other, settings);
    render(app);
    return app;
  });
  const haproxyOf = cachePerRecord(
    (name, record, { maintenance, place: cutover, replicas, spread, links }) => {
      const plain = { ...buildHaproxyApp(name, record, maintenance), ...(links && { links }) };
      const replication = { ...(replicas && { replicas }), ...(spread && { spread }) };
      const app =
        cutover || replicas || spread
          ? { ...plain, ...replication, ...(cutover && cutoverFields(plain, cutover)) }
          : plain;
      haproxyText(app);
      hostsOfDomains(name, app.domains);
      return app;
    },
  );

  /** The parts of apps that depend on nothing but the record, which is true for most apps. */
  const plainParts = new WeakMap<ViewedApp, PartsOfApp>();

  /** An unreadable record yields errors, so the app keeps its live parts. */
  function partsOfApp(view: ClusterView, app: ViewedApp): PartsOfApp {
    const { name } = app;
    const isPlain =
      !view.holds?.has(name) &&
      !view.maintenance.has(name) &&
      !view.replicas?.has(name) &&
      linksTo(view, name).length === 0;
    const cached = isPlain ? plainParts.get(app) : undefined;
    if (cached) return cached;
    if ('error' in app) return { site: { error: app.error }, route: { error: app.error } };
    const build = <T>(partOf: BuildPart<T>) =>
      partOrError(() => partOf(name, app.record, contextOf(view, app, node)));
    const parts = { site: build(caddyOf), route: build(haproxyOf) };
    if (isPlain && !spreadPorts(app.record, view.members)) plainParts.set(app, parts);
    return parts;
  }

  return (view, last, bridges = []) => {
    const all: AppParts = { caddy: new Map(), haproxy: new Map(), heldBack: new Set() };
    for (const app of view.apps) addParts(all, app.name, partsOfApp(view, app), last);
    addSharedHosts(all, view, node);
    addExactHosts(all.caddy, view, node);
    confineUpstreams(all, view, { node, range: settings.proxyNetworks, bridges });
    return { ...all, caddy: localSites(all.caddy, view, node) };
  };
}

interface PartsOfApp {
  site: PartOrError<CaddyApp>;
  route: PartOrError<HaproxyApp>;
}

/** Adds an app's parts. The error of one part is copied to the other one, if that has a live version. */
function addParts(
  { caddy, haproxy, heldBack }: AppParts,
  name: string,
  { site, route }: PartsOfApp,
  last: Pick<GoodParts, 'caddy' | 'haproxy'>,
): void {
  caddy.set(name, site);
  haproxy.set(name, route);
  if ('error' in route && 'value' in site && last.caddy.has(name)) {
    caddy.set(name, route);
    heldBack.add(`${name} caddy`);
  }
  if ('error' in site && 'value' in route && last.haproxy.has(name)) {
    haproxy.set(name, site);
    heldBack.add(`${name} haproxy`);
  }
}

/** Returns the errors, and the sites that this node serves with its local state of their apps. */
function localSites(all: AppParts['caddy'], view: ClusterView, node: string): AppParts['caddy'] {
  const local: AppParts['caddy'] = new Map();
  for (const [name, part] of all) if ('error' in part || part.value.master === node) local.set(name, part);
  for (const name of new Set([...(view.balance?.keys() ?? []), ...(view.standIns?.keys() ?? [])])) {
    const part = local.get(name);
    if (part === undefined || 'error' in part) continue;
    const index = appIn(view, name)?.index ?? 0;
    const balanced = withBalanceState(part.value, index, view.balance?.get(name));
    local.set(name, { value: withReplacements(balanced, index, view.standIns?.get(name)) });
  }
  return local;
}

/** The inputs of a part other than the record. */
interface PartContext {
  maintenance: boolean;
  /** Undefined if no cutover affects this node. */
  place: CutoverState | undefined;
  /** Set only if this node is the app's master. */
  replicas: HaproxyApp['replicas'];
  spread: HaproxyApp['spread'];
  links: HaproxyApp['links'];
}

type BuildPart<T> = (name: string, record: AppRecord, context: PartContext) => T;

/** Caches a part per record, and rebuilds it when the context changes. */
function cachePerRecord<T>(build: BuildPart<T>): BuildPart<T> {
  const cacheOf = memoizeByObject((_: AppRecord): { last?: { key: string; part: T } } => ({}));
  return (name, record, context) => {
    const parts = cacheOf(record);
    const { maintenance, place: cutover, replicas, spread, links } = context;
    const key = cutover || replicas || spread || links ? JSON.stringify(context) : String(maintenance);
    if (parts.last?.key !== key) parts.last = { key, part: build(name, record, context) };
    return parts.last.part;
  };
}

function contextOf(view: ClusterView, app: RecordedApp, node: string): PartContext {
  const { name, record } = app;
  return {
    maintenance: view.maintenance.has(name) || isAppStopped(record),
    place: cutoverStateOf(view, app, node),
    replicas: record.master === node ? view.replicas?.get(name) : undefined,
    spread: spreadPorts(record, view.members),
    links: haproxyLinksTo(view, name),
  };
}

function partOrError<T>(build: () => T): PartOrError<T> {
  try {
    return { value: build() };
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code !== 'invalid') throw error;
    return { error: error.message };
  }
}

/** @param cutover this node's state in the app's cutover, if there is one */
export function buildCaddyApp(
  name: string,
  record: AppRecord,
  maintenance: boolean,
  node: string,
  cutover?: CutoverState,
): CaddyApp {
  const { master, caddyfile, ct } = record;
  const { hasSite = false, isAside = false } = cutover?.standing ?? {};
  const containers = Object.values(ct);
  const stopped = record.stopped && { stoppedSites: stoppedSiteIndexes(record) };
  const fields = { ...stopped, ...(appModelOf(record).managesTraffic && { hasSettings: true }) };
  const own = { name, master: hasSite ? node : master, caddyfile, containers, maintenance, ...fields };
  const app = isAside ? { ...own, isAside } : own;
  return withCaddyBalance(withProtectionOf(app, record), record, node);
}

/**
 * Returns the HAProxy fields for a cutover. In maintenance, clients get the maintenance page and
 * are not held.
 */
function cutoverFields(app: HaproxyApp, cutover: CutoverState): Partial<HaproxyApp> {
  const { standing, address, longer, exitKeys } = cutover;
  const { leadsTo, waits, ports, isAside, passesTo } = standing;
  return {
    leadsTo,
    ...(longer && { longer }),
    ...(exitKeys && { exitKeys }),
    ...(waits && { waits }),
    ...(address !== undefined && { passesTo: address }),
    ...(isAside && !app.maintenance && { isAside, ...(passesTo && { sendsTo: passesTo }) }),
    ...(ports && (app.links || hasOwnPorts(app.haproxy ?? {})) && { ports }),
  };
}

export function buildHaproxyApp(name: string, record: AppRecord, maintenance: boolean): HaproxyApp {
  const { master, ip, domains, haproxy } = record;
  const published = [...new Set(publishedRoutesOf(record).flatMap(({ entry }) => entry ?? []))];
  const app = withPortRulesOf(
    {
      name,
      master,
      ip,
      domains,
      maintenance,
      haproxy: readHaproxy(haproxy),
      ...(published.length > 0 && { published }),
    },
    record,
  );
  // In maintenance, only the master responds.
  const balance = maintenance || isBalancingSuspended(record) ? undefined : haproxyBalance(record);
  return balance === undefined ? app : { ...app, balance };
}

/**
 * Adds `exactHosts` to this node's apps that have a wildcard, so that they do not respond for hosts
 * that other apps or swarm keys claim by name.
 * @param parts of all apps in the cluster; changed in place
 */
function addExactHosts(parts: Map<string, PartOrError<CaddyApp>>, view: ClusterView, node: string): void {
  const apps = recordedAppsIn(view);
  for (const app of appsWithWildcardIn(view)) {
    const part = parts.get(app.name);
    if (part === undefined || 'error' in part || part.value.master !== node) continue;
    const own = new Set(siteHosts(app));
    const swarmDomains = (view.swarm ?? []).flatMap((key) => ('value' in key ? key.value.domains : []));
    const claimed = [...apps.flatMap(siteHosts), ...siteHosts({ record: { domains: swarmDomains } })];
    // A record that was edited manually may have a domain that is not a host name.
    const covered = claimed.filter((host) => /^[\w.-]+$/.test(host) && own.has(wildcardFor(host)));
    const exactHosts = [...new Set(covered)].filter((host) => !own.has(host)).sort();
    if (exactHosts.length > 0) parts.set(app.name, { value: { ...part.value, exactHosts } });
  }
}

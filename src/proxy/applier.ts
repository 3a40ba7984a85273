import { isDeepStrictEqual } from 'node:util';
import { SWARM_PREFIX } from '../app/keys.ts';
import type { AppRecord } from '../app/record.ts';
import type { QuarantinedPart } from '../cluster/served.ts';
import type { ClusterView } from '../cluster/view.ts';
import { asCoveyError, type CoveyError } from '../lib/errors.ts';
import { haveSameItems, incrementalFlatMap } from '../lib/incremental.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import {
  type CaddyApp,
  type CaddySettings,
  renderCaddyApp,
  renderCaddyPart,
  renderCaddySections,
} from '../render/caddy.ts';
import {
  affectsHaproxyConfig,
  type HaproxyApp,
  renderHaproxy,
  renderHaproxyApp,
} from '../render/haproxy/config.ts';
import { type HaproxyNodeTls, type HaproxySettings, haproxyDefaults } from '../render/haproxy/settings.ts';
import { buildCaddyApp, buildHaproxyApp, createAppPartsBuilder } from './app-parts.ts';
import type { CaddyControl } from './caddy/caddy.ts';
import {
  changedSites,
  type Diversions,
  divertedApps,
  interimDiversions,
  remainingDiversions,
  withHeldState,
} from './cutover/diversions.ts';
import { fallbackRoutes, rerouteLeavingApps, withHoldsOpen } from './cutover/fallback.ts';
import { prepareSharedHosts } from './cutover/shared-hosts.ts';
import { createDomainMapRenderer, type RenderedDomains } from './domain-maps.ts';
import type { GoodParts, GoodPartsStore } from './good-parts.ts';
import type { HaproxyControl } from './haproxy/haproxy.ts';
import type { BridgeSubnet } from './private-upstreams.ts';
import { portBlocksIn, withCurrentPortRules, withCurrentProtection } from './protection.ts';
import { applyWithQuarantine, type PartOrError, type ProxyTarget, partsOrLastGood } from './quarantine.ts';
import {
  assertNoPartConflicts,
  type HaproxyConfigPart,
  type ResolvedSwarm,
  resolveSwarmKeys,
  splitHaproxyParts,
  withoutConflictingKeys,
  withoutRejectedParts,
} from './swarm.ts';
import { type ProxyFiles, type ProxyParts, renderProxyFiles, renderProxyFilesOfApp } from './texts.ts';

/** Supplies the TLS settings for each configuration of HAProxy. */
export interface NodeTlsSource {
  /** Returns the settings to apply next. Unchanged settings are the same object. */
  next(members: ClusterView['members']): HaproxyNodeTls | undefined;
  /** Reports that HAProxy runs with the last result of `next`. */
  applied(): void;
}

type PortSettings = Pick<HaproxySettings, 'olderNodes' | 'publishedSource'>;

export interface ApplierDeps {
  node: string;
  caddy: CaddyControl;
  haproxy: HaproxyControl;
  settings: CaddySettings;
  /** Default: the settings of a node that `docker-compose.yml` created. */
  haproxySettings?: HaproxySettings;
  /** Stores the parts that the proxies last accepted, across peer restarts. */
  goodParts: GoodPartsStore;
  /** If absent, the traffic between nodes is not encrypted. */
  nodeTls?: NodeTlsSource;
  /** Prepares the node for the ports in a view, and returns the settings for them. Default: no settings. */
  portSettings?: (view: ClusterView, signal: AbortSignal) => Promise<PortSettings>;
  /** Returns the subnets of the node's bridge networks. Default: none. */
  bridgeSubnets?: () => readonly BridgeSubnet[];
  /** If absent, no requests are diverted. */
  diversions?: Diversions;
  /** Whether HAProxy exits at each start because of its stored configuration. Default: never. */
  haproxyFailsToStart?: () => boolean;
}

/** Applies views to this node's proxies. */
export interface Applier {
  /**
   * Renders and applies the view. Returns the rejected apps and swarm keys, which keep their last
   * good parts.
   * @param outdated aborts when a newer view exists, so that this one stops waiting for a proxy's
   * rate limit. Default: `signal`
   * @throws CoveyError `unavailable` if a proxy does not respond, `cancelled` if the view became
   * outdated
   */
  apply(view: ClusterView, signal: AbortSignal, outdated?: AbortSignal): Promise<QuarantinedPart[]>;
  /**
   * Validates one app's parts with this node's proxies, without changing the live configuration.
   * @throws CoveyError `invalid` with the proxy's error message
   */
  check(name: string, record: AppRecord, view: ClusterView, signal: AbortSignal): Promise<void>;
  /**
   * Returns the configuration files that the view specifies (`desired`) and those that the proxies
   * last accepted (`live`). With `app`, which may be `swarm/<key>`, returns only its share. An app
   * whose part cannot be rendered appears with its last good part and is listed in `refused`.
   */
  show(
    view: ClusterView,
    app?: string,
  ): Promise<{ desired: ProxyFiles; live: ProxyFiles; refused: QuarantinedPart[] }>;
  /** Makes the next `apply` load everything again. Call it after a proxy has restarted. */
  invalidate(): void;
  /** Changes settings from the next `apply` on. A running one finishes with the previous settings. */
  reconfigure(settings: ChangeableProxySettings): void;
}

type ChangeableProxySettings = Required<Pick<CaddySettings, 'acme'>> &
  Pick<HaproxySettings, 'trusted' | 'proxyProtocol' | 'addressLists'> & {
    /** The entries of the cluster's setting `block`. */
    blocks?: readonly string[];
  };

interface HaproxyTarget extends ProxyTarget<HaproxyConfigPart> {
  domainMap(parts: ReadonlyMap<string, HaproxyConfigPart>): RenderedDomains;
  /** Writes the files even if HAProxy is down, and then throws `unavailable`. */
  applyUnvalidated(parts: ReadonlyMap<string, HaproxyConfigPart>, rejected?: boolean): Promise<void>;
}

/** Redacts the value that nodes authenticate each other with, for output that users see. */
const redactSettings = ({ proof, ...others }: HaproxySettings): HaproxySettings =>
  proof ? { ...others, proof: { ...proof, secret: 'SECRET' } } : others;

function createRenderers(node: string, settings: CaddySettings, haproxySettings: HaproxySettings) {
  const textSettings = { node, caddy: settings, haproxy: redactSettings(haproxySettings) };
  // With thousands of apps, most of the time would go into parsing and rendering unchanged parts.
  const caddyText = memoizeByObject((app: CaddyApp) => renderCaddyPart(app, settings));
  const haproxyText = memoizeByObject((app: HaproxyApp) => renderHaproxyApp(app, node, haproxySettings));
  const partsOf = createAppPartsBuilder({ node, settings, caddyText, haproxyText });
  const configuredApps = incrementalFlatMap((app: HaproxyApp) =>
    affectsHaproxyConfig(app, haproxyText(app)) ? [app] : [],
  );
  return { textSettings, caddyText, haproxyText, partsOf, configuredApps };
}

export function createApplier(deps: ApplierDeps): Applier {
  const { node, caddy, haproxy, goodParts, diversions } = deps;
  let { settings, haproxySettings = haproxyDefaults } = deps;
  let good: GoodParts | undefined;
  let loaded: { apps: readonly CaddyApp[]; pieces: readonly string[] } | undefined;
  let applied: { parts: GoodParts; members: ClusterView['members'] } | undefined;
  /** The app parts that HAProxy rejected in the last `apply`. */
  let rejectedRoutes: ReadonlyMap<string, HaproxyApp> = new Map();
  const renderDomains = createDomainMapRenderer();
  let renderers = createRenderers(node, settings, haproxySettings);
  let changedSettings: ChangeableProxySettings | undefined;
  let clusterBlocks: readonly string[] = [];
  let blockMap: ReadonlyMap<string, string> = new Map();

  function recreateRenderers(changes: Partial<HaproxySettings>): void {
    haproxySettings = { ...haproxySettings, ...changes };
    renderers = createRenderers(node, settings, haproxySettings);
  }

  function adoptChangedSettings(): void {
    if (changedSettings === undefined) return;
    const { acme, blocks = [], ...edge } = changedSettings;
    clusterBlocks = blocks;
    changedSettings = undefined;
    settings = { ...settings, acme, addressLists: edge.addressLists };
    recreateRenderers(edge);
    // The trusted proxies and the cluster's blocks are not in the Caddyfile, so the same text must be loaded again.
    loaded = undefined;
  }

  const caddyTarget = (signal: AbortSignal, outdated: AbortSignal): ProxyTarget<CaddyApp> => {
    const render = (apps: readonly CaddyApp[]) =>
      renderCaddySections({ node, apps, settings, part: renderers.caddyText });
    return {
      validate: (parts) => caddy.validate(render([...parts.values()]).join('\n'), signal),
      apply: async (parts, rejected) => {
        const apps = [...parts.values()];
        if (loaded && haveSameItems(apps, loaded.apps)) return;
        const pieces = render(apps);
        if (!loaded || !haveSameItems(pieces, loaded.pieces))
          await caddy.load(pieces, signal, rejected ? signal : outdated);
        loaded = { apps, pieces };
      },
    };
  };

  const haproxyTarget = (
    { members }: Pick<ClusterView, 'members'>,
    signal: AbortSignal,
    outdated: AbortSignal,
  ): HaproxyTarget => {
    const live = good ?? { hosts: new Map(), haproxy: new Map() };
    const domainMap = memoizeByObject((parts: ReadonlyMap<string, HaproxyConfigPart>) =>
      renderDomains(parts, live),
    );
    const render = memoizeByObject((parts: ReadonlyMap<string, HaproxyConfigPart>) =>
      renderHaproxy({
        node,
        members,
        apps: renderers.configuredApps(splitHaproxyParts(parts).apps),
        swarm: splitHaproxyParts(parts).swarm,
        settings: haproxySettings,
        part: renderers.haproxyText,
      }),
    );
    const validate = async (parts: ReadonlyMap<string, HaproxyConfigPart>) => {
      assertNoPartConflicts(parts);
      await haproxy.validate(render(parts), signal);
    };
    const applyUnvalidated: HaproxyTarget['applyUnvalidated'] = async (parts, rejected) => {
      const map = domainMap(parts).entries;
      await haproxy.apply(
        { config: render(parts), map, blocks: blockMap },
        signal,
        rejected ? signal : outdated,
      );
    };
    return {
      domainMap,
      validate,
      applyUnvalidated,
      apply: async (parts, rejected) => {
        await validate(parts);
        await applyUnvalidated(parts, rejected);
      },
    };
  };

  /**
   * Combines the desired parts of apps and swarm keys. A key loses a conflict to an app's accepted
   * part, but not to a part that HAProxy rejects.
   */
  const combineWithSwarm = async (
    view: ClusterView,
    appRoutes: ReadonlyMap<string, PartOrError<HaproxyApp>>,
    last: ReadonlyMap<string, HaproxyConfigPart>,
    { validate }: ProxyTarget<HaproxyConfigPart>,
  ): Promise<{ desired: ReadonlyMap<string, PartOrError<HaproxyConfigPart>>; swarm: ResolvedSwarm }> => {
    let apps = appRoutes;
    let swarm = resolveSwarmKeys(view, apps, last);
    if (swarm.parts.size === 0) return { desired: apps, swarm };
    const loses = ({ key }: { key: string }) => swarm.faults.has(`${SWARM_PREFIX}${key}`);
    if (view.swarm?.some((each) => 'value' in each && loses(each))) {
      const good = new Map(splitHaproxyParts(last).apps.map((app) => [app.name, app]));
      const { quarantined } = await applyWithQuarantine(apps, good, isDeepStrictEqual, {
        validate,
        apply: validate,
      });
      apps = new Map([...apps, ...[...quarantined].map(([app, error]) => [app, { error }] as const)]);
      swarm = resolveSwarmKeys(view, apps, last);
    }
    return { desired: new Map<string, PartOrError<HaproxyConfigPart>>([...apps, ...swarm.parts]), swarm };
  };

  return {
    invalidate: () => {
      loaded = undefined;
    },
    reconfigure: (next) => {
      changedSettings = next;
      // A peer that starts without Consul shows its configuration before it applies any.
      if (good === undefined) adoptChangedSettings();
    },
    check: async (name, record, view, signal) => {
      const maintenance = false;
      const site = renderCaddyApp(buildCaddyApp(name, record, maintenance, node), settings);
      good ??= await goodParts.load();
      const live = loaded && good.caddy.get(name);
      // Validation starts a Caddy process, which is pointless for the site that Caddy is serving.
      if (!live || renderCaddyApp(live, settings) !== site) await caddy.validate(site, signal);
      const parts = new Map(good.haproxy).set(name, buildHaproxyApp(name, record, maintenance));
      await haproxyTarget(view, signal, signal).validate(withoutConflictingKeys(parts));
    },
    show: async (view, app) => {
      const last = good ?? (await goodParts.load());
      const parts = renderers.partsOf(view, last, deps.bridgeSubnets?.());
      const swarm = resolveSwarmKeys(view, withoutRejectedParts(parts.haproxy, rejectedRoutes), last.haproxy);
      const desired = {
        caddy: partsOrLastGood(parts.caddy, withCurrentProtection(last.caddy, view)),
        haproxy: partsOrLastGood(
          new Map<string, PartOrError<HaproxyConfigPart>>([...parts.haproxy, ...swarm.parts]),
          withCurrentPortRules(swarm.good, view),
        ),
        hosts: last.hosts,
      };
      const renderTexts = (parts: ProxyParts) =>
        app === undefined
          ? renderProxyFiles(parts, view.members, renderers.textSettings)
          : renderProxyFilesOfApp(app, parts, view.members, renderers.textSettings);
      const rejected = [
        ...errorsOf('caddy', parts.caddy),
        ...errorsOf('haproxy', parts.haproxy),
        ...errorsOf('swarm', swarm.parts),
      ].filter(({ app, part }) => !parts.heldBack.has(`${app} ${part}`));
      return {
        desired: renderTexts(desired),
        live:
          app === undefined && applied !== undefined
            ? renderProxyFiles(applied.parts, applied.members, renderers.textSettings)
            : renderTexts(last),
        refused: rejected.filter((each) => app === undefined || each.app === app),
      };
    },
    apply: async (view, signal, outdated = signal) => {
      adoptChangedSettings();
      blockMap = portBlocksIn(view, clusterBlocks, haproxySettings.addressLists);
      const quarantined: QuarantinedPart[] = view.apps
        .filter((app) => 'error' in app)
        .map(({ name, error }) => ({ app: name, part: 'record', error }));
      good ??= await goodParts.load();
      const nodeTls = deps.nodeTls?.next(view.members);
      if (nodeTls !== haproxySettings.nodeTls) recreateRenderers({ nodeTls });
      const ports = await deps.portSettings?.(view, signal);
      if (ports && !isDeepStrictEqual({ ...haproxySettings, ...ports }, haproxySettings))
        recreateRenderers(ports);
      if (diversions && !applied)
        good = { ...good, haproxy: withHeldState(good.haproxy, await diversions.divertedIds()) };
      if (deps.haproxyFailsToStart?.()) {
        // Another program has taken an app's port, for example. Nothing can be validated while
        // HAProxy is down, so it starts with the domains only. The HAPROXY sections are then added
        // like new ones, which quarantines the one at fault.
        const domainsOnly = [...good.haproxy].map(
          ([name, part]) => [name, { ...part, haproxy: {} }] as const,
        );
        good = { ...good, haproxy: new Map(domainsOnly) };
        await haproxyTarget(view, signal, outdated).applyUnvalidated(good.haproxy);
      }
      const parts = renderers.partsOf(view, good, deps.bridgeSubnets?.());
      await diversions?.set(remainingDiversions(good, parts));
      const forCaddy = caddyTarget(signal, outdated);
      const forHaproxy = haproxyTarget(view, signal, outdated);
      // HAProxy must stop routing to a site before Caddy removes it.
      const { caddy: sites } = good;
      // Use the previous members. A new member needs a reload, which could wait for the rate limit.
      const before = haproxyTarget({ members: applied?.members ?? view.members }, signal, outdated);
      const prepared = prepareSharedHosts(parts, good);
      if (prepared) {
        // A rejected part is rejected again below, in the app's desired part, which reports it.
        const { live } = await applyWithQuarantine(prepared, good.haproxy, isDeepStrictEqual, before);
        good = { ...good, haproxy: live };
        await diversions?.set(remainingDiversions(good, parts));
      }
      const wasMember = (node: string) => applied?.members.some(({ name }) => name === node) ?? true;
      const losesSite = (app: string, to: string) => wasMember(to) && sites.has(app) && !parts.caddy.has(app);
      const rerouted = rerouteLeavingApps(parts.haproxy, good.haproxy, losesSite);
      const rerouteErrors =
        rerouted &&
        (await applyWithQuarantine(rerouted, good.haproxy, isDeepStrictEqual, before)).quarantined;
      for (const [app, error] of rerouteErrors ?? []) {
        parts.haproxy.set(app, { error });
        parts.caddy.set(app, { error });
        parts.heldBack.add(`${app} caddy`);
      }
      const fallback = withCurrentProtection(sites, view);
      const caddyResult = await applyWithQuarantine(parts.caddy, fallback, isDeepStrictEqual, forCaddy).catch(
        deferCaddyError,
      );
      if ('live' in caddyResult) good = { ...good, caddy: caddyResult.live };
      // Caddy's old servers still have the removed sites for a moment, and requests that reach them
      // must still be forwarded.
      const diverted = divertedApps(good.haproxy);
      if (diverted.some(({ name }) => sites.has(name) && !good?.caddy.has(name))) await caddy.idle();
      const lastRoutes = fallbackRoutes(parts.haproxy, withCurrentPortRules(good.haproxy, view), view.holds);
      const { desired, swarm } = await combineWithSwarm(view, parts.haproxy, lastRoutes, forHaproxy);
      await diversions?.set(interimDiversions(node, good.haproxy, desired), changedSites(sites, good.caddy));
      const haproxyResult = await applyWithQuarantine(desired, swarm.good, isDeepStrictEqual, forHaproxy);
      deps.nodeTls?.applied();
      good = { ...good, haproxy: haproxyResult.live, hosts: forHaproxy.domainMap(haproxyResult.live).owners };
      await diversions?.set(divertedApps(good.haproxy));
      await diversions?.clear(splitHaproxyParts(good.haproxy).apps);
      const nextParts = withHoldsOpen(good.haproxy);
      // only warms the cache; validated again on apply
      if (nextParts) forHaproxy.validate(nextParts).catch(() => undefined);
      rejectedRoutes = new Map(
        [...haproxyResult.quarantined.keys()].flatMap((app) => {
          const part = parts.haproxy.get(app);
          return part && 'value' in part ? [[app, part.value]] : [];
        }),
      );
      applied = { parts: good, members: view.members };
      await goodParts.save(good);
      if (!('live' in caddyResult)) throw caddyResult;

      // An unreadable record has no parts, so report it only once, as a record error.
      const unreadable = new Set(quarantined.map(({ app }) => app));
      for (const [part, result] of [
        ['caddy', caddyResult],
        ['haproxy', haproxyResult],
      ] as const) {
        for (const [app, error] of result.quarantined)
          if (!unreadable.has(app) && !parts.heldBack.has(`${app} ${part}`))
            quarantined.push({ app, part: swarm.faults.has(app) ? 'swarm' : part, error });
      }
      return quarantined;
    },
  };
}

/**
 * Returns a Caddy error instead of throwing it, unless it is `cancelled`. A Caddy that is down or
 * rejects everything must not block HAProxy's routes to apps on other nodes.
 */
function deferCaddyError(thrown: unknown): CoveyError {
  const error = asCoveyError(thrown);
  if (error.code === 'cancelled') throw error;
  return error;
}

function errorsOf(
  part: QuarantinedPart['part'],
  parts: ReadonlyMap<string, PartOrError<unknown>>,
): QuarantinedPart[] {
  return [...parts].flatMap(([app, each]) => ('error' in each ? [{ app, part, error: each.error }] : []));
}

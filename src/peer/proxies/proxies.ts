import { CLUSTER_NETWORK, isTenantNetwork } from '../../access/people.ts';
import { SWARM_PREFIX } from '../../app/keys.ts';
import { SHARED_NAME_SUFFIX } from '../../app/private-names.ts';
import { siteHosts } from '../../app/shared-hosts.ts';
import { createRecordGate } from '../../cluster/gate.ts';
import { appNotFoundError } from '../../cluster/records.ts';
import { createServedRoutes, listQuarantinedParts } from '../../cluster/served.ts';
import { openSourcesCache, watchSources } from '../../cluster/sources.ts';
import { type ClusterView, recordedAppsIn, recordOf, type ViewSources, viewOf } from '../../cluster/view.ts';
import type { LiveSettings } from '../../config/live-settings.ts';
import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import type { ConsulMembers } from '../../consul/members.ts';
import { createBridgeTest, nodeSideAddressOf } from '../../docker/addresses/node-side.ts';
import { PEER_CONTAINER } from '../../docker/containers.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { canonicalContainerName } from '../../engine/actions/container-names.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { Watched } from '../../lib/watched.ts';
import { createApplier } from '../../proxy/applier.ts';
import { arrivalIdOf } from '../../proxy/arrival-probe.ts';
import { haproxyBalance } from '../../proxy/balance.ts';
import { createCaddy } from '../../proxy/caddy/caddy.ts';
import { permissionSocket } from '../../proxy/caddy/permission.ts';
import {
  createCertificatePermission,
  serveCertificatePermission,
} from '../../proxy/certificates/on-demand.ts';
import { openOrderGate } from '../../proxy/certificates/order-gate.ts';
import { previewWildcardsOf } from '../../proxy/certificates/preview-wildcards.ts';
import { openCaddyStorage } from '../../proxy/certificates/storage.ts';
import {
  createWildcardCertificateLoader,
  WILDCARD_RECHECK_MS,
  wildcardIssuerOf,
} from '../../proxy/certificates/wildcards.ts';
import { createDiversions } from '../../proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../proxy/cutover/hold-server.ts';
import { withNextSites } from '../../proxy/cutover/next-sites.ts';
import { createGoodPartsStore } from '../../proxy/good-parts.ts';
import { containerAddresses, resolveContainerName, serveContainerDns } from '../../proxy/haproxy/dns.ts';
import { createHaproxy, isHaproxyFailingToStart } from '../../proxy/haproxy/haproxy.ts';
import { createHaproxyCommand } from '../../proxy/haproxy/runtime.ts';
import { resolveLinkServer } from '../../proxy/links.ts';
import type { NodeProxies } from '../../proxy/node-proxies.ts';
import { type OutageCertificates, serveOutagePage } from '../../proxy/outage-page.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import { probeCheckSite } from '../../proxy/probe-check-site.ts';
import { isPublicInEveryApp } from '../../proxy/protection.ts';
import { createProxyRoutes } from '../../proxy/routes.ts';
import { saveSoon } from '../../proxy/save-soon.ts';
import { linkIdInServerName } from '../../render/haproxy/links.ts';
import { localNetworksMapPath } from '../../render/haproxy/published-ports.ts';
import { resolveBlocks } from '../../render/traffic.ts';
import type { TlsKeys } from '../../rpc/tls.ts';
import { openBridgeSubnets } from './bridge-subnets.ts';
import { createClientAddresses } from './client-addresses/client-addresses.ts';
import { createInFlightCounter } from './in-flight.ts';
import { createLegacyConfigWarner } from './legacy-config-warnings.ts';
import { openNodeTlsNegotiation } from './node-tls.ts';
import { caddySettingsOf, followLiveSettings, haproxySettingsOf } from './settings.ts';
import { createStartupCallCheck } from './startup-calls.ts';

/** The DNS server at which HAProxy resolves container names. */
const DNS_ADDRESS = { host: '127.0.0.1', port: 7753 };

/** The server that receives HAProxy's subrequests for held requests. */
const HOLD_SERVER_ADDRESS = { host: '127.0.0.1', port: 7755 };

export async function startProxies(deps: {
  config: Config;
  settings: Pick<LiveSettings, 'acme' | 'edge' | 'addressLists' | 'blocks'>;
  engine: Engine;
  /** Direct access to Consul's keys. */
  kv: Kv;
  members: ConsulMembers;
  /** The peer's current certificates. Undefined if the peers do not use TLS. */
  tls: TlsKeys | undefined;
  logger: Logger;
  signal: AbortSignal;
  /** The names of the nodes that run the previous release. It is set only if they change. */
  olderNodes: Pick<Watched<readonly string[]>, 'get' | 'subscribe'>;
  /** Receives all containers on the machine whenever one changes. */
  onContainers: (containers: readonly Container[]) => void;
  /** Receives the records that this node now uses, either from Consul or from its stored copy. */
  onSources: (sources: ViewSources) => void;
  /** Called when the records change, and when the proxies start serving them. */
  onRecords: (view: ClusterView | undefined) => void;
}): Promise<NodeProxies> {
  const { config, settings, engine, kv, members, logger, signal } = deps;
  const served = createServedRoutes();
  const execIn = (container: string) => (argv: readonly string[], execSignal: AbortSignal, input?: string) =>
    engine.exec(container, argv, { signal: execSignal, ...(input === undefined ? {} : { input }) });
  const paths = proxyPathsOf(config);
  const goodParts = createGoodPartsStore(config.state, logger);
  const savingParts = saveSoon(goodParts.save, ({ message }) =>
    logger.error(`Cannot save the last working proxy configuration to disk: ${message}`),
  );
  const wildcardCertificates = createWildcardCertificateLoader({
    storage: openCaddyStorage(config.caddyStorage),
    issuer: () => wildcardIssuerOf(settings.acme.get().ca),
    logger,
  });
  const orders = await openOrderGate({
    paths: config,
    arrivalId: arrivalIdOf(config.node, deps.tls?.ca),
    storage: openCaddyStorage(config.caddyStorage),
    acme: settings.acme.get,
    previewHosts: () =>
      (newestView ? previewWildcardsOf(withNextSites(newestView)) : []).map(({ host }) => host),
    hasWildcardCertificate: wildcardCertificates.has,
    reload: () => routes.reapply(),
    logger,
  });
  // The address is cached, so that later reloads do not depend on Docker.
  let nodeAddress: string | undefined;
  const caddy = createCaddy({
    paths: { ...paths.caddy, links: { http: paths.haproxy.caddyHttp, https: paths.haproxy.caddyHttps } },
    exec: execIn(config.caddyContainer),
    trusted: () => settings.edge.get().trusted,
    blocked: () => resolveBlocks(settings.blocks.get(), settings.addressLists.get()),
    findNodeAddress: async () => {
      nodeAddress ??= await engine.gateway(CLUSTER_NETWORK, { signal });
      if (!nodeAddress)
        logger.error(`Caddy cannot reach the host network: ${CLUSTER_NETWORK} has no gateway`);
      return nodeAddress;
    },
    loadWildcardCertificates: wildcardCertificates.load,
    orders,
    onLost: ({ message }) => {
      logger.error(`Reloading Caddy because it lost its configuration: ${message}`);
      routes.reapply();
    },
  });
  let currentContainers: readonly Container[] = [];
  let newestView: ClusterView | undefined;
  const countInFlight = createInFlightCounter({
    apps: () => recordedAppsIn(view() ?? { apps: [] }).map(({ name }) => name),
    containers: () => currentContainers,
    requests: caddy.requests,
    signal,
  });
  const diversions = createDiversions(config.run, { inFlight: countInFlight, holdMs: config.cutover.hold });
  const isStartupCall = createStartupCallCheck({
    view: () => newestView,
    containers: () => currentContainers,
    heldSince: diversions.heldSince,
  });
  const holdServer = await serveHoldSubrequests(diversions, HOLD_SERVER_ADDRESS, (request, held) =>
    isStartupCall(request, held).catch((thrown) => {
      logger.warn(`Holding a request because its origin is unknown: ${asCoveyError(thrown).message}`);
      return false;
    }),
  );
  const haproxyFailsToStart = () =>
    isHaproxyFailingToStart(currentContainers.find(({ name }) => name === config.haproxyContainer));
  const nodeTls = await openNodeTlsNegotiation({ ...deps, node: config.node, state: config.state });
  const clientAddresses = createClientAddresses({
    engine,
    haproxyContainer: config.haproxyContainer,
    peerContainer: PEER_CONTAINER,
    runtime: createHaproxyCommand(paths.haproxy.socket),
    mapPath: localNetworksMapPath(paths.haproxy),
    logger,
  });
  const bridgeSubnets = await openBridgeSubnets(engine, { logger, signal });
  const applier = createApplier({
    nodeTls,
    bridgeSubnets: bridgeSubnets.get,
    portSettings: async (next, until) => ({
      olderNodes: deps.olderNodes.get(),
      publishedSource: await clientAddresses.prepare(next, until),
    }),
    haproxyFailsToStart,
    node: config.node,
    caddy,
    haproxy: createHaproxy({
      paths: { config: paths.config, map: paths.haproxy.domainMap, serverState: paths.haproxy.serverState },
      exec: execIn(config.haproxyContainer),
      runtime: createHaproxyCommand(paths.haproxy.socket),
      master: createHaproxyCommand(paths.master),
    }),
    settings: caddySettingsOf(config),
    haproxySettings: haproxySettingsOf(config),
    goodParts: { ...goodParts, save: savingParts.save },
    diversions: {
      ...diversions,
      // Leftover files divert no requests, so a failure to remove them must not block any app.
      clear: (apps) => diversions.clear(apps).catch(({ message }) => logger.warn(message)),
    },
  });
  const lastKnown = openSourcesCache(config.state, logger);
  const savingLastKnown = saveSoon(lastKnown.save, ({ message }) =>
    logger.error(`Cannot cache the records on disk: ${message}`),
  );
  const stored = await lastKnown.load();
  if (stored) deps.onSources(stored);
  const remembered = stored && viewOf(stored);
  const warnAboutLegacyConfig = createLegacyConfigWarner(config.node, logger, signal);
  const routes = createProxyRoutes({
    node: config.node,
    applier,
    served,
    lastKnown: { ...lastKnown, save: savingLastKnown.save },
    logger,
    signal,
    remembered,
    onChange: () => {
      newestView = routes.view();
      // Check only the configuration that is being served, and do not make the proxies wait.
      if (routes.progress().behindSince === undefined)
        warnAboutLegacyConfig(routes.view()).catch((thrown) =>
          logger.error(`Cannot check the proxy configuration of all apps: ${asCoveyError(thrown).message}`),
        );
      deps.onRecords(routes.view());
    },
  });
  followLiveSettings(settings, applier, routes.reapply);
  const { view } = routes;
  deps.onRecords(view());

  const permissionServer = await serveCertificatePermission(
    await createCertificatePermission({
      state: config.state,
      hosts: () => recordedAppsIn(view() ?? { apps: [] }).flatMap(siteHosts),
      logger,
    }),
    permissionSocket(config.run),
  );

  const outageCertificates: OutageCertificates = new Map();
  const outagePage = await serveOutagePage({
    run: config.run,
    pages: paths.caddy.pages,
    storage: openCaddyStorage(config.caddyStorage),
    cache: outageCertificates,
    isPublic: (host, path) => isPublicInEveryApp(view(), host, path),
    logger,
  });

  const refreshing = poll(
    async () => {
      if (await wildcardCertificates.isOutdated()) routes.reapply();
    },
    {
      intervalMs: WILDCARD_RECHECK_MS,
      onError: ({ message }) => logger.error(`Cannot check the loaded wildcard certificates: ${message}`),
    },
    signal,
  );

  const negotiating = nodeTls.run(routes.refresh, signal);
  const routingReplies = clientAddresses.run(routes.refresh, signal);
  const listingSubnets = bridgeSubnets.run(routes.refresh);
  deps.olderNodes.subscribe(routes.refresh);

  const firstView = Promise.withResolvers<void>();
  let hasLiveRecords = false;
  const gate = createRecordGate({ kv, logger, signal }, stored);
  const following = watchSources({ kv, members, logger }, signal, (received) => {
    const sources = gate(received);
    deps.onSources(sources);
    routes.update(sources);
    hasLiveRecords = true;
    // Otherwise a booting node would start apps that were destroyed while it was offline.
    if (!sources.isUntold) firstView.resolve();
  });
  following.catch((thrown) =>
    logger.error(`Cannot watch the records in Consul: ${asCoveyError(thrown).message}`),
  );

  let addresses: ReadonlyMap<string, string> | undefined;
  /** For the names that `confineUpstreams` has limited to the shared network. */
  let sharedAddresses: typeof addresses;
  /** A linked service need not be on a network of the proxies. */
  let linkAddresses: typeof addresses;
  const watching = watchContainers(
    { engine, names: [config.haproxyContainer, config.caddyContainer], logger, signal },
    (containers) => {
      const isOnBridge = createBridgeTest();
      const named = containers.map((each) => ({
        ...each,
        first: canonicalContainerName(each),
        privateAddress: nodeSideAddressOf(each, isOnBridge),
      }));
      addresses = containerAddresses(named, CLUSTER_NETWORK, isTenantNetwork);
      const shared = named.filter(({ privateAddress }) => privateAddress === undefined);
      sharedAddresses = containerAddresses(shared, CLUSTER_NETWORK);
      linkAddresses = containerAddresses(named, '', () => true);
      const wasFailing = haproxyFailsToStart();
      currentContainers = containers;
      if (!wasFailing && haproxyFailsToStart()) {
        const hint = `Run \`docker logs --tail 20 ${config.haproxyContainer}\` to see the cause.`;
        logger.error({ hint }, "HAProxy does not start. Retrying without the apps' HAPROXY sections.");
        routes.reapply();
      }
      bridgeSubnets.setContainers(containers);
      clientAddresses.setContainers(containers);
      routes.containers(containers);
      deps.onContainers(containers);
    },
    () => routes.reapply(),
  );
  const dnsServer = await serveContainerDns(
    DNS_ADDRESS,
    (name) => {
      if (name.endsWith(SHARED_NAME_SUFFIX))
        return resolveContainerName(name.slice(0, -SHARED_NAME_SUFFIX.length), sharedAddresses, view());
      const link = linkIdInServerName(name);
      const current = view();
      return link
        ? resolveLinkServer(link, linkAddresses, current && withNextSites(current))
        : resolveContainerName(name, addresses, current);
    },
    clientAddresses.reachableAddress,
  );

  const current = (): ClusterView => {
    const now = view();
    if (now) return now;
    throw new CoveyError('unavailable', 'This node has not read the records from Consul yet.', {
      hint: 'Try again when Consul is reachable. Check it with `docker exec covey-consul consul members`.',
    });
  };

  return {
    remembered,
    view,
    hasLiveRecords: () => hasLiveRecords,
    progress: routes.progress,
    served,
    reload: routes.reapply,
    detour: caddy.detour,
    orders,
    outageCertificates,
    encryption: nodeTls.finding,
    clientAddresses: clientAddresses.finding,
    waitForView: async (until) => {
      const aborted = Promise.withResolvers<void>();
      until.addEventListener('abort', () => aborted.resolve(), { once: true });
      await Promise.race([firstView.promise, aborted.promise]);
      return view();
    },
    check: async (name, record, checkSignal) => {
      await applier.check(name, record, current(), checkSignal);
    },
    show: async (app) => {
      const now = current();
      if (app !== undefined) assertAppInView(app, now);
      const shown = await applier.show(now, app);
      return { ...shown, refused: listQuarantinedParts(now, shown.refused, served.quarantines(), app) };
    },
    idle: () => caddy.idle(),
    requests: caddy.requests,
    closeIdle: caddy.closeIdle,
    standIn: routes.standIn,
    pause: routes.pause,
    balance: {
      set: routes.balance,
      isServing: async (app, scheme, until) => {
        const record = recordOf(view(), app);
        const balance = record && haproxyBalance(record);
        // For a service without a site, HAProxy checks the service directly.
        if (balance === undefined) return record?.balanced?.hosts.length === 0;
        return probeCheckSite(paths.haproxy.caddyHttp, app, { checks: balance.checks, scheme }, until);
      },
    },
    close: async () => {
      await Promise.allSettled([
        following,
        watching,
        refreshing,
        negotiating,
        listingSubnets,
        routingReplies,
      ]);
      await dnsServer.close();
      await holdServer.close();
      await permissionServer.close();
      await outagePage.close();
      await routes.idle();
      await caddy.idle();
      await savingParts.flush();
      await savingLastKnown.flush();
    },
  };
}

/** Throws `not-found` if the view has no such app or swarm key. Exported for its test. */
export function assertAppInView(app: string, { apps, swarm = [] }: ClusterView): void {
  if (apps.some(({ name }) => name === app)) return;
  if (swarm.some(({ key }) => `${SWARM_PREFIX}${key}` === app)) return;
  if (app.startsWith(SWARM_PREFIX)) throw new CoveyError('not-found', `There is no key ${app} in Consul.`);
  throw appNotFoundError(app);
}

/** Reports all containers whenever one changes, and reports each restart of a proxy. */
async function watchContainers(
  deps: { engine: Engine; names: readonly string[]; logger: Logger; signal: AbortSignal },
  onContainers: (containers: readonly Container[]) => void,
  onProxyStart: () => void,
): Promise<void> {
  const { engine, names, logger, signal } = deps;
  const started = new Map<string, number>();
  try {
    const onError = (error: CoveyError) => logger.warn(`Cannot watch Docker events: ${error.message}`);
    for await (const containers of engine.watchContainers({ signal, onError })) {
      onContainers(containers);
      for (const container of containers.filter(
        ({ name, state }) => names.includes(name) && state === 'running',
      )) {
        const at = container.startedAt.getTime();
        const before = started.get(container.name);
        started.set(container.name, at);
        if (before !== undefined && before !== at) onProxyStart();
      }
    }
  } catch (thrown) {
    if (!signal.aborted) logger.error(`Stopped watching the containers: ${asCoveyError(thrown).message}`);
  }
}

import { once } from 'node:events';
import { CLUSTER_NETWORK } from '../../access/people.ts';
import { MAINTENANCE_PREFIX } from '../../app/keys.ts';
import { parseRecord } from '../../app/record.ts';
import { PEER_CONTAINER } from '../../docker/containers.ts';
import { containerHostNames } from '../../engine/actions/drain.ts';
import { proxySteps } from '../../engine/actions/table.ts';
import { siteAccessSocket } from '../../proxy/caddy/access-subrequest.ts';
import { createHaproxyCommand } from '../../proxy/haproxy/runtime.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import type { AccessFeature } from '../access/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import { bindAddressChecks } from './bind-addresses.ts';
import { reconcileContainerNames } from './container-names.ts';
import { cleanUpHolds, isInOperation } from './hold-cleanup.ts';
import { maintenanceHandler, maintenanceProblemSource } from './maintenance.ts';
import { nodeRenderHandler, renderHandler } from './render.ts';
import { ROUTE_ACCESS_RULES } from './rules.ts';
import { createSiteAccessCheck } from './site-protection/access-check.ts';
import { serveSiteAccess } from './site-protection/access-server.ts';
import { createClosedPorts } from './site-protection/closed-ports.ts';
import { createExposedSitesCheck } from './site-protection/exposed-sites.ts';
import { closeOutdatedConnections } from './site-protection/open-connections.ts';
import { createOwnCallCheck } from './site-protection/own-calls.ts';
import { protectHandler } from './site-protection/protect.ts';
import { createSignedInConnections } from './site-protection/signed-in-connections.ts';
import { createSiteSignerLoader } from './site-protection/signing.ts';
import { openSiteHandler } from './site-protection/single-sign-on.ts';

/** How long the requests in flight get to finish after a rule has become narrower. */
const REQUEST_GRACE_MS = 5_000;

/**
 * Lets operations validate and switch routes, shows the proxy configuration, and cleans up holds. Also
 * switches maintenance mode, and checks each request for a protected site or a private preview.
 */
export function routesFeature(
  {
    config,
    settings,
    consul: { locks, checkProofKey },
    docker,
    store,
    proxies,
    watched,
    cluster,
    engine,
  }: Core,
  { admission, authenticateTokenId }: AccessFeature,
  { vault }: SecretsFeature,
  { compose }: ReleasesFeature,
): Feature {
  const { node, kv, logger } = cluster;
  const loadSigner = createSiteSignerLoader(vault, logger);
  const master = createHaproxyCommand(proxyPathsOf(config).master);
  const signedIn = createSignedInConnections({
    state: config.state,
    master,
    view: watched.view.get,
    authenticateTokenId,
    onRightsChanged: admission.onRightsChanged,
    logger,
  });
  const checkAccess = createSiteAccessCheck({
    view: watched.view.get,
    loadSigner,
    authenticateToken: (token) => admission.recognise({ token }),
    authenticateTokenId,
    onSignedIn: signedIn.add,
    webUi: () => {
      const { issuer, sites } = settings.login.get();
      return issuer === undefined ? undefined : sites[0];
    },
    addressLists: settings.addressLists.get,
    checkProofKey,
    isOwnCall: createOwnCallCheck({
      nodeAddresses: () => [
        ...(watched.view.get()?.members ?? []).flatMap(({ name, address }) => (name === node ? address : [])),
        ...config.publicAddresses,
      ],
      listContainers: (project) => docker.containers({ project }),
    }),
  });
  const closedPorts = createClosedPorts({
    node,
    state: config.state,
    caddyContainer: config.caddyContainer,
    view: watched.view.get,
    containers: watched.containers.get,
    changes: watched.apps,
    isInOperation: (app, signal) => isInOperation({ kv, locks }, app, signal),
    logger,
  });
  return {
    rules: ROUTE_ACCESS_RULES,
    handlers: {
      Cluster: {
        Render: renderHandler(cluster),
        Maintenance: maintenanceHandler(cluster),
        Protect: protectHandler(engine),
        OpenSite: openSiteHandler(cluster, loadSigner),
      },
      Peer: {
        Render: nodeRenderHandler({ node, show: proxies.show }),
        AwaitGeneration: async ({ app, generation }, { signal }) => ({
          error: await proxies.served.await(app, generation, signal),
        }),
      },
    },
    steps: [
      proxySteps.bind({
        engine: docker,
        store,
        health: config.health,
        cutover: config.cutover,
        caddyContainer: config.caddyContainer,
        checkRoutes: proxies.check,
        proxiesIdle: proxies.idle,
        caddyRequests: proxies.requests,
        closeIdleConnections: proxies.closeIdle,
        balance: proxies.balance,
        standIn: proxies.standIn,
      }),
    ],
    // Every plan that starts a release on a node validates its record there first.
    beforeStep: async (app, action, signal) => {
      if (action.kind !== 'check') return;
      await closedPorts.closeAhead(
        { name: action.name, record: parseRecord(action.name, action.record) },
        app,
        signal,
      );
    },
    tasks: {
      'closed ports': closedPorts.run,
      'outdated connections': (signal) =>
        closeOutdatedConnections(
          {
            engine: docker,
            caddyContainer: config.caddyContainer,
            peerContainer: PEER_CONTAINER,
            master,
            closeIdle: (containers, until) =>
              proxies.closeIdle(
                containers.flatMap((each) => containerHostNames(each, CLUSTER_NETWORK)),
                until,
              ),
            graceMs: REQUEST_GRACE_MS,
            remembered: proxies.remembered,
            routes: watched.routes,
            isServed: () => proxies.progress().hasApplied && proxies.progress().behindSince === undefined,
            addressLists: settings.addressLists.get,
            logger,
          },
          signal,
        ),
      'signed-in connections': signedIn.run,
      'held requests': (signal) => cleanUpHolds({ kv, locks, logger }, signal),
      'container names': (signal) =>
        reconcileContainerNames(
          { node, engine: docker, locks, view: watched.view.get, containers: watched.containers, logger },
          signal,
        ),
      'protected sites': async (signal) => {
        const server = await serveSiteAccess(checkAccess, siteAccessSocket(config.run), logger);
        if (!signal.aborted) await once(signal, 'abort');
        await server.close();
      },
    },
    problems: maintenanceProblemSource,
    appKeyPrefix: MAINTENANCE_PREFIX,
    periodicChecks: [
      ...bindAddressChecks(watched.view.get),
      {
        name: 'traffic encryption',
        hint: 'Run `docker logs covey-peer` to find the cause.',
        run: async () => proxies.encryption(),
      },
      {
        name: 'client addresses',
        hint: 'Run `docker logs covey-peer` to find the cause.',
        run: async () => proxies.clientAddresses(),
      },
      closedPorts.check,
      createExposedSitesCheck({ ...engine, compose, view: watched.view.get }),
    ],
  };
}

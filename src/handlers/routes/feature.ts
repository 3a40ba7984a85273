import { proxySteps } from '../../engine/actions/table.ts';
import type { Core, Feature } from '../feature.ts';
import { bindAddressChecks } from './bind-addresses.ts';
import { reconcileContainerNames } from './container-names.ts';
import { cleanUpHolds } from './hold-cleanup.ts';
import { nodeRenderHandler, renderHandler } from './render.ts';
import { ROUTE_ACCESS_RULES } from './rules.ts';

/**
 * Lets operations validate and switch routes, shows the proxy configuration, and cleans up holds.
 */
export function routesFeature({
  config,
  consul: { locks },
  docker,
  store,
  proxies,
  watched,
  cluster,
}: Core): Feature {
  const { node, kv, logger } = cluster;
  return {
    rules: ROUTE_ACCESS_RULES,
    handlers: {
      Cluster: { Render: renderHandler(cluster) },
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
    tasks: {
      'held requests': (signal) => cleanUpHolds({ kv, locks, logger }, signal),
      'container names': (signal) =>
        reconcileContainerNames(
          { node, engine: docker, locks, view: watched.view.get, containers: watched.containers, logger },
          signal,
        ),
    },
    periodicChecks: [
      ...bindAddressChecks(watched.view.get),
      {
        name: 'traffic encryption',
        hint: 'Run `docker logs covey-peer` to find the cause.',
        run: async () => proxies.encryption(),
      },
    ],
  };
}

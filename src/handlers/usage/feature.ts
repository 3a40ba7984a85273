import { siteHosts } from '../../app/shared-hosts.ts';
import { recordOf } from '../../cluster/view.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import type { CertificatesFeature } from '../certificates/feature.ts';
import { createCertificateLister } from '../certificates/list.ts';
import type { Core, Feature } from '../feature.ts';
import { createAppUsageHistory } from './app-usage-history.ts';
import { createLoadHistory } from './load-history.ts';
import { USAGE_ACCESS_RULES } from './rules.ts';
import { nodeTrafficHandler, trafficHandler } from './traffic.ts';
import { createTrafficCounter } from './traffic-counter.ts';

/** The last day of requests, resource usage and node load, for the charts of the web UI. */
export function usageFeature(
  { config, docker, gossip, watched, cluster }: Core,
  { storage }: CertificatesFeature,
): Feature {
  const { node, logger } = cluster;
  const { containers, view } = watched;
  const loads = createLoadHistory({ node, states: gossip.states, contacts: gossip.contacts });
  const traffic = createTrafficCounter({
    caddy: () => containers.get().find(({ name }) => name === config.caddyContainer),
    engine: docker,
    logger,
    hostsOf: (app) => {
      const record = recordOf(view.get(), app);
      return record ? siteHosts({ record }) : [];
    },
  });
  const apps = createAppUsageHistory({
    node,
    engine: docker,
    containers: containers.get,
    view: view.get,
    logger,
    volumes: () => {
      const own = gossip.states().get(node);
      return own ? publishedFactsOf(own).volumes : [];
    },
  });
  return {
    rules: USAGE_ACCESS_RULES,
    handlers: {
      Cluster: { Traffic: trafficHandler(cluster), Loads: async () => loads.reply() },
      Peer: {
        Traffic: nodeTrafficHandler({
          node,
          engine: docker,
          sites: (app) => ({ ...traffic.of(app), past: apps.of(app) }),
          held: createCertificateLister({ view: view.get, storage }),
        }),
      },
    },
    tasks: { 'load history': loads.run, 'traffic history': traffic.run, 'app usage history': apps.run },
  };
}

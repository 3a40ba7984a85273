import type { Action } from '../../engine/plan.ts';
import { poll } from '../../lib/retry.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import type { Core, Feature } from '../feature.ts';
import { createSiteMonitor, SITE_ROUNDS_PER_INTERVAL, type SiteMonitor } from './monitor.ts';
import { createSiteProbe } from './probe.ts';
import { failingSiteProblems } from './problems.ts';

export interface SitesFeature extends Feature, Pick<SiteMonitor, 'sites'> {}

/** The steps that change an app's containers or sites, after which earlier results are stale. */
const CHANGING_STEPS: readonly Action['kind'][] = [
  'stop',
  'start',
  'halt',
  'resume',
  'restart',
  'retire',
  'register',
];

/** Requests the sites that this node serves, and reports the failing ones. */
export function sitesFeature({
  config,
  consul: { locks },
  gossip: { publish },
  proxies,
  cluster: { node, memory, logger },
}: Core): SitesFeature {
  const probe = createSiteProbe(proxyPathsOf(config).haproxy);
  const monitor = createSiteMonitor({ node, memory, locks, probe, publish, logger });
  const intervalMs = config.health.siteInterval / SITE_ROUNDS_PER_INTERVAL;

  async function run(signal: AbortSignal): Promise<void> {
    await poll(
      async () => proxies.progress().hasApplied && (await monitor.runRound(signal)),
      { intervalMs, onError: ({ message }) => logger.warn(`Cannot check all sites: ${message}`) },
      signal,
    );
  }

  return {
    sites: monitor.sites,
    tasks: intervalMs === 0 ? {} : { 'site checks': run },
    aroundStep: ({ app, action }, work) =>
      CHANGING_STEPS.includes(action.kind) ? work().finally(() => monitor.reset(app)) : work(),
    problems: (cluster) => [failingSiteProblems(cluster.memory, cluster.apps, cluster.nodes)],
  };
}

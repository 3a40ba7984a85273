import type { Action } from '../../engine/plan.ts';
import { poll } from '../../lib/retry.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import type { Core, Feature } from '../feature.ts';
import type { IngressFeature } from '../ingress/index.ts';
import { createDomainChecks } from './domains/domain-checks.ts';
import type { HostDnsChecks } from './domains/host-dns.ts';
import { createSiteMonitor, SITE_ROUNDS_PER_INTERVAL, type SiteMonitor } from './monitor.ts';
import { createSiteProbe } from './probe.ts';
import { failingSiteProblems } from './problems.ts';
import { SITE_ACCESS_RULES } from './rules.ts';

export interface SitesFeature extends Feature, HostDnsChecks, Pick<SiteMonitor, 'sites'> {}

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

/** Requests the sites that this node serves, reports the failing ones, and checks their domains. */
export function sitesFeature(core: Core, ingress: IngressFeature): SitesFeature {
  const { config, consul, gossip, proxies } = core;
  const { node, memory, logger } = core.cluster;
  const probe = createSiteProbe(proxyPathsOf(config).haproxy, consul.checkProofKey);
  const monitor = createSiteMonitor({
    node,
    memory,
    locks: consul.locks,
    probe,
    publish: gossip.publish,
    logger,
  });
  const intervalMs = config.health.siteInterval / SITE_ROUNDS_PER_INTERVAL;

  const runRound = async (signal: AbortSignal) => proxies.progress().hasApplied && monitor.runRound(signal);
  const onError = ({ message }: Error) => logger.warn(`Cannot check all sites: ${message}`);
  const run = (signal: AbortSignal) => poll(() => runRound(signal), { intervalMs, onError }, signal);

  return {
    ...createDomainChecks(core, ingress),
    sites: monitor.sites,
    rules: SITE_ACCESS_RULES,
    tasks: intervalMs === 0 ? {} : { 'site checks': run },
    aroundStep: ({ app, action }, work) =>
      CHANGING_STEPS.includes(action.kind) ? work().finally(() => monitor.reset(app)) : work(),
    problems: (cluster) => [failingSiteProblems(cluster.memory, cluster.apps, cluster.nodes)],
  };
}

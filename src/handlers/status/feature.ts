import type { AccessFeature } from '../access/index.ts';
import { type BackupsFeature, verificationRows } from '../backups/index.ts';
import type { FailoverFeature } from '../failover/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { FollowFeature } from '../follow/index.ts';
import { appHandler, appsHandler } from './apps.ts';
import { publishIdleVolumes } from './idle-volumes.ts';
import { createProblemTimes, type ProblemTimes } from './problem-times.ts';
import { STATUS_ACCESS_RULES } from './rules.ts';
import { pollProblems, statusHandler } from './status.ts';

export interface StatusFeature extends Feature {
  problemTimes: ProblemTimes;
}

/** Reports the state of the cluster and its apps, with the problems that all features find. */
export function statusFeature(
  {
    cluster,
    assembled,
    store,
    gossip,
    watched,
    recovery,
  }: Core & { recovery: { excluded(): { name: string }[] } },
  { allowedNodes }: AccessFeature,
  { follows }: FollowFeature,
  { backupState }: BackupsFeature,
  { failoverTests }: FailoverFeature,
): StatusFeature {
  const deps = {
    ...cluster,
    problemTimes: createProblemTimes(),
    follows: follows.get,
    sources: () => assembled().features.flatMap(({ problems }) => problems ?? []),
    allowedNodes,
    trafficSources: () => assembled().features.flatMap(({ trafficIfLost }) => trafficIfLost ?? []),
    verifications: () => verificationRows(backupState()),
    failoverTests,
    excludedNodes: () => recovery.excluded().map(({ name }) => name),
    backedUpAt: (app: string) => backupState()?.last.get(app)?.good?.at,
  };
  return {
    problemTimes: deps.problemTimes,
    rules: STATUS_ACCESS_RULES,
    handlers: { Cluster: { Status: statusHandler(deps), Apps: appsHandler(deps), App: appHandler(deps) } },
    tasks: {
      'status problems': (signal) => pollProblems(deps, signal),
      'idle volumes': (signal) =>
        publishIdleVolumes({ ...cluster, store, view: watched.view.get, publish: gossip.publish }, signal),
    },
  };
}

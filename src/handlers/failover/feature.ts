import { FAILOVER_TEST_PREFIX } from '../../app/keys.ts';
import type { RestartApp } from '../../lease/enforcer.ts';
import { createWatched } from '../../lib/watched.ts';
import { isMachineReachable } from '../../rpc/reachability.ts';
import { failOverAutomatically } from '../apps/deploy/handler.ts';
import type { Core, Feature } from '../feature.ts';
import type { IsolatedCopiesFeature } from '../isolated-copies/feature.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import { failoverSetVolumesIn } from '../volumes/sets/members.ts';
import { type FailoverDeps, runAutomaticFailovers, watchLeases } from './automatic-failover.ts';
import { failoverProblemSource } from './readiness.ts';
import { FAILOVER_ACCESS_RULES } from './rules.ts';
import { failoverHandler, setFailoverHandler } from './settings-handlers.ts';
import { withStopHistory } from './stop-history.ts';
import { scheduleFailoverTestHandler, testFailover, testFailoverHandler } from './test-handlers.ts';
import { testReplicaHandler } from './test-replica.ts';
import { failoverTestJobs, failoverTestProblems } from './test-schedule.ts';
import { type FailoverTestStates, parseFailoverTests } from './test-state.ts';

export interface FailoverFeature extends Feature {
  failoverTests: () => FailoverTestStates;
}

/**
 * Automatic failover: takes over the apps whose slave this node is when their master is lost, and
 * tells the lease which apps of this node it covers. Also runs failover tests.
 */
export function failoverFeature(
  { peers, proxies, watched, guards: { lease }, engine, docker, store }: Core,
  { vault }: SecretsFeature,
  reconciler: { startWithLease: RestartApp },
  { runCopy }: IsolatedCopiesFeature,
): FailoverFeature {
  const deps: FailoverDeps = {
    ...engine,
    signs: lease.signs,
    time: lease.time,
    isMachineReachable: (address) => isMachineReachable(address, peers.port),
    takeOver: (request, signal) => failOverAutomatically({ ...engine, vault }, request, signal),
  };
  const tests = createWatched<FailoverTestStates>(new Map());
  const setVolumesOf = (app: string) => failoverSetVolumesIn(watched.view.get(), app);
  const test = (app: string, signal: AbortSignal) =>
    testFailover(engine, app, {
      signal,
      emit: ({ warning }) => {
        if (warning) engine.logger.warn({ app }, warning);
      },
    });
  return {
    failoverTests: tests.get,
    rules: FAILOVER_ACCESS_RULES,
    handlers: {
      Cluster: {
        Failover: failoverHandler(engine),
        SetFailover: setFailoverHandler(engine),
        TestFailover: testFailoverHandler(engine),
        ScheduleFailoverTest: scheduleFailoverTestHandler(engine),
      },
      Peer: { TestReplica: testReplicaHandler({ ...engine, docker, store, vault, runCopy, setVolumesOf }) },
    },
    jobs: () => [
      { ...failoverTestJobs({ node: engine.node, states: tests.get, test }), changes: tests.changes },
    ],
    appKeyPrefix: FAILOVER_TEST_PREFIX,
    tasks: {
      'failover tests': async (signal) => {
        for await (const { entries } of engine.kv.watch(FAILOVER_TEST_PREFIX, signal))
          tests.set(parseFailoverTests(entries));
      },
      'automatic failover': async (signal) => {
        await proxies.waitForView(signal);
        lease.follow(watched.view.get, withStopHistory(engine, reconciler.startWithLease));
        await Promise.all([watchLeases(deps, signal), runAutomaticFailovers(deps, signal)]);
      },
    },
    problems: (cluster) => [
      ...failoverProblemSource(cluster),
      ...failoverTestProblems(tests.get(), cluster.apps, cluster.now).map((problem) => [problem]),
    ],
  };
}

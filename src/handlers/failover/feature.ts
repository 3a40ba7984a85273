import { FAILOVER_TEST_PREFIX } from '../../app/keys.ts';
import { leasedAppsOf } from '../../cluster/node-lease.ts';
import { cachedPeers, unsupportedNodesOf } from '../../cluster/node-support.ts';
import { raftServers } from '../../consul/raft.ts';
import type { RestartApp } from '../../lease/enforcer.ts';
import { DEFAULT_LEASE_TERM_MS } from '../../lease/timing.ts';
import { defineChecks, okFinding, warningFinding } from '../../lib/check.ts';
import { sinceBootClock } from '../../lib/clock.ts';
import { poll } from '../../lib/retry.ts';
import { createWatched } from '../../lib/watched.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import { isMachineReachable } from '../../rpc/reachability.ts';
import { createStoreProbe } from '../../volumes/store-probe.ts';
import { type AppsFeature, failOverAutomatically } from '../apps/index.ts';
import type { ContainersFeature } from '../containers/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ResourcesFeature } from '../resources/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import { failoverSetVolumesIn, type VolumesFeature } from '../volumes/index.ts';
import { type FailoverDeps, runAutomaticFailovers, watchLeases } from './automatic-failover.ts';
import { replicaComparisonJobs } from './comparison-schedule.ts';
import { releaseStoppedApps } from './docker-stop.ts';
import { runEarlyMoves } from './early-moves.ts';
import { type HandoverDeps, runHandovers } from './handover.ts';
import { createHandoverHolds } from './handover-hold.ts';
import { handoverProblemSource, isStoreFull } from './handover-readiness.ts';
import { pausedAppProblems, reportInterruptions } from './interruptions.ts';
import { createAppLocator } from './locate-app.ts';
import { type NodeFault, watchNodeFault } from './node-fault.ts';
import { failoverProblemSource } from './readiness.ts';
import { damageProblems, replicaRepairJobs } from './repair-replica.ts';
import { createClusterWatch } from './replicas/cluster-watch.ts';
import { replicaRebuildJobs } from './replicas/rebuild-jobs.ts';
import { failoverSuspensionJobs } from './replicas/suspension-jobs.ts';
import { FAILOVER_ACCESS_RULES } from './rules.ts';
import { failoverHandler, setFailoverHandler } from './settings-handlers.ts';
import { scheduleFailoverTestHandler, testFailover, testFailoverHandler } from './test-handlers.ts';
import { testReplicaHandler } from './test-replica.ts';
import { failoverTestJobs, failoverTestProblems } from './test-schedule.ts';
import { type FailoverTestStates, parseFailoverTests } from './test-state.ts';

const OBSERVE_INTERVAL_MS = 1_000;

const WATCHDOG_HINT =
  'Run `systemctl status covey-watchdog` on the node. If the unit is missing, run node/install.sh there.';

export interface FailoverFeature extends Feature {
  failoverTests: () => FailoverTestStates;
}

/**
 * Automatic failover: takes over the apps whose slave this node is when their master is lost, and
 * tells the lease which apps of this node it covers. Also hands them over if this node is broken,
 * runs failover tests, and repairs damaged replicas and rebuilds lost ones.
 */
export function failoverFeature(
  {
    config,
    consul: { locks, client },
    peers,
    proxies,
    watched,
    guards: { lease },
    engine,
    docker,
    store,
    gossip,
    assembled,
  }: Core,
  { vault }: SecretsFeature,
  reconciler: { startWithLease: RestartApp },
  { runCopy }: ContainersFeature,
  { readNeeds }: AppsFeature,
  { sendLastState, replicaChecks }: Pick<VolumesFeature, 'sendLastState' | 'replicaChecks'>,
  { imminentFiller }: Pick<ResourcesFeature, 'imminentFiller'>,
): FailoverFeature {
  const deps: FailoverDeps = {
    ...engine,
    signs: lease.signs,
    time: lease.time,
    isMachineReachable: (address) => isMachineReachable(address, peers.port),
    takeOver: (request, signal) => failOverAutomatically({ ...engine, vault }, request, signal),
  };
  let fault: NodeFault | undefined;
  const unsent = new Set<string>();
  const dockerStopping = new AbortController();
  const dockerState = () => lease.watchdog.dockerState();
  function publishFault(): void {
    // A full store is already in the node's load, and must not make the node unreachable.
    if (fault === undefined || fault.part === 'space') gossip.publish('fault', new Map());
    else
      gossip.publish(
        'fault',
        new Map([[undefined, { part: fault.part, cause: fault.cause, unsent: [...unsent] }]]),
      );
  }
  const handoverDeps: HandoverDeps = {
    ...engine,
    handovers: lease.keeper.handovers,
    fault: () => fault,
    acceptsHandovers: (node) => !unsupportedNodesOf(cachedPeers(gossip)).includes(node),
    sendLastState,
    holds: createHandoverHolds(engine),
    onUnsentState: (app) => {
      unsent.add(app);
      publishFault();
    },
    time: sinceBootClock,
  };
  const tests = createWatched<FailoverTestStates>(new Map());
  const setVolumesOf = (app: string) => failoverSetVolumesIn(watched.view.get(), app);
  const comparing = { ...engine, store, replicaChecks, setVolumesOf };
  const test = (app: string, signal: AbortSignal) =>
    testFailover(engine, app, {
      signal,
      emit: ({ warning }) => {
        if (warning) engine.logger.warn({ app }, warning);
      },
    });
  const { rebuildAfter, concurrency } = config.replicas;
  const presence = createClusterWatch(engine.memory, rebuildAfter || Number.POSITIVE_INFINITY);
  const rebuilds = replicaRebuildJobs({ ...engine, readNeeds }, presence, concurrency);
  const countVoters = async (signal: AbortSignal) =>
    (await raftServers(client, signal)).filter(({ isVoter }) => isVoter).length;
  const watchdogChecks = defineChecks(WATCHDOG_HINT, {
    watchdog: async () => {
      if (lease.watchdog.appliedAt() !== undefined) return okFinding('running');
      if (!leasedAppsOf(engine.node, watched.view.get())?.length) return okFinding('not needed');
      const found = 'The watchdog is not working, so no app fails over if the peer or Docker fails.';
      return warningFinding(found, WATCHDOG_HINT);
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
      Peer: {
        TestReplica: testReplicaHandler({ ...comparing, locks, docker, vault, runCopy }),
        ConfirmLease: async ({ master }) => ({ epoch: lease.signs.confirm(master) }),
        WithdrawConfirmation: async ({ master, termMs }) => ({
          remainingMs: Math.ceil(lease.signs.withdraw(master, Math.max(termMs, DEFAULT_LEASE_TERM_MS))),
        }),
      },
    },
    jobs: () => [
      { ...failoverTestJobs({ node: engine.node, states: tests.get, test }), changes: tests.changes },
      { ...replicaComparisonJobs({ ...comparing, states: tests.get }), changes: tests.changes },
      { ...replicaRepairJobs({ ...comparing, states: tests.get }), changes: tests.changes },
      rebuilds,
      failoverSuspensionJobs(engine, presence, countVoters),
    ],
    appKeyPrefix: FAILOVER_TEST_PREFIX,
    tasks: {
      'failover tests': async (signal) => {
        for await (const { entries } of engine.kv.watch(FAILOVER_TEST_PREFIX, signal))
          tests.set(parseFailoverTests(entries));
      },
      'node faults': (signal) => {
        const onChange = (current: NodeFault | undefined) => {
          fault = current;
          if (!fault) unsent.clear();
          publishFault();
        };
        const ownLoad = () => {
          const state = gossip.states().get(engine.node);
          return state && publishedFactsOf(state).load;
        };
        const probeStore = createStoreProbe(store.root, engine.logger, signal);
        const sources = { docker, dockerState, probeStore, isStoreFull: () => isStoreFull(ownLoad()) };
        return watchNodeFault({ ...sources, onChange, time: sinceBootClock, logger: engine.logger }, signal);
      },
      handovers: async (signal) => {
        await proxies.waitForView(signal);
        await runHandovers(handoverDeps, AbortSignal.any([signal, dockerStopping.signal]));
      },
      'moves off a full store': async (signal) => {
        await proxies.waitForView(signal);
        await runEarlyMoves({ ...engine, imminentFiller, deploy: assembled().calls.Deploy }, signal);
      },
      'automatic failover': async (signal) => {
        await proxies.waitForView(signal);
        lease.follow(watched.view.get, {
          supportsTerms: () => unsupportedNodesOf(cachedPeers(gossip)).length === 0,
          locate: createAppLocator(engine),
          start: reconciler.startWithLease,
        });
        await Promise.all([watchLeases(deps, signal), runAutomaticFailovers(deps, signal)]);
      },
      'lease interruptions': (signal) =>
        reportInterruptions({ ...engine, gossip, interruptions: lease.interruptions }, signal),
      'presence of nodes': (signal) =>
        poll(() => presence.observe(performance.now()), { intervalMs: OBSERVE_INTERVAL_MS }, signal),
    },
    beforeStop: async () => {
      if (dockerState() !== 'stopped') return;
      dockerStopping.abort();
      await releaseStoppedApps({ ...handoverDeps, docker });
    },
    periodicChecks: [...watchdogChecks, rebuilds.check],
    problems: (cluster) => [
      ...pausedAppProblems(cluster),
      ...failoverProblemSource(cluster),
      ...handoverProblemSource(cluster),
      ...failoverTestProblems(tests.get(), cluster.apps, cluster.now).map((problem) => [problem]),
      ...damageProblems(tests.get(), cluster.apps).map((problem) => [problem]),
    ],
  };
}

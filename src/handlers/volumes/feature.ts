import { DURABLE_PREFIX } from '../../app/keys.ts';
import { openContainerFreezer } from '../../docker/freezer.ts';
import { createMountAccess } from '../../docker/mount-access.ts';
import type { SnapshotSetSteps } from '../../engine/actions/snapshots.ts';
import { transferSteps, volumeSteps } from '../../engine/actions/table.ts';
import type { Check } from '../../lib/check.ts';
import { poll } from '../../lib/retry.ts';
import { logFailedWrite } from '../../lib/state-file.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { readStoreSpace } from '../../volumes/free-space.ts';
import { createPurger, findClockProblem, openPurgeTimes, type Purger } from '../../volumes/purge.ts';
import { openReplicationStates, type ReplicationStates } from '../../volumes/replicas.ts';
import type { VolumeSnapshot } from '../../volumes/store.ts';
import { snapshotIfChanged } from '../../volumes/unchanged.ts';
import type { Core, Feature } from '../feature.ts';
import { snapshotHandler } from './create-snapshot.ts';
import { deleteSnapshotsHandler, nodeDeleteSnapshotsHandler } from './deletion/handlers.ts';
import { runDepartedNodeCleanup } from './departed-nodes.ts';
import { historyJobs } from './history/history-jobs.ts';
import { openPastSnapshots } from './history/past-snapshots.ts';
import { createIdleReplicas, newestSnapshotOn } from './jobs/idle-replicas.ts';
import { interimPurgeJobs } from './jobs/interim-purge-jobs.ts';
import { purgeJobs } from './jobs/purge-jobs.ts';
import { replicationJobs, replicationPermissionJobs } from './jobs/replication-jobs.ts';
import { snapshotJobs } from './jobs/snapshot-jobs.ts';
import { createSnapshotChooser } from './jobs/snapshots-to-send.ts';
import { createSpaceRecovery, SPACE_RECOVERY_INTERVAL_MS } from './jobs/space-recovery.ts';
import { createLastStateSender, type SendLastState } from './last-state/last-state.ts';
import { createReplicaChecks, type ReplicaChecks, replicaCheckHandlers } from './replica-checks.ts';
import { cloneHandler } from './restore.ts';
import { retentionHandler } from './retention.ts';
import { createMasterRounds, type MasterRounds } from './rounds/master-rounds.ts';
import { createSetCleanup } from './rounds/set-cleanup.ts';
import { openWritingRequests } from './rounds/writing-requests.ts';
import { VOLUME_ACCESS_RULES } from './rules.ts';
import { createFreezeTimes } from './sets/freeze-times.ts';
import { setRecordIn } from './sets/members.ts';
import { createReplicationGate } from './sets/replication-gate.ts';
import { createSnapshotSets, type SnapshotSets } from './sets/snapshot-sets.ts';
import { nodeSnapshotsHandler, snapshotsHandler } from './snapshots.ts';
import { createSnapshotAdmission } from './transfers/admission.ts';
import { startVolumeTransfers, type VolumeTransfers } from './transfers/volume-transfers.ts';
import { startVolumeDriver } from './volume-driver.ts';
import { volumeProblemSource, volumesHandler } from './volumes.ts';

export interface VolumesFeature extends Feature, Pick<VolumeTransfers, 'pace' | 'isShared'> {
  handlers: NonNullable<Feature['handlers']> & {
    Cluster: Pick<RpcHandlers['Cluster'], 'Snapshot' | 'Clone'>;
  };
  /**
   * Returns why this node's clock cannot be trusted for a volume, or null if nothing contradicts
   * it.
   */
  checkClock(volume: string, snapshots: readonly VolumeSnapshot[]): string | null;
  /** The inputs of `volumeInventory` that this feature has. */
  inventory: Pick<VolumeTransfers, 'pins'> & {
    replicas: ReplicationStates;
    checkClock: VolumesFeature['checkClock'];
    roundFactsOf: MasterRounds['factsOf'];
    isDamaged(snapshot: VolumeSnapshot): boolean;
  };
  purger: Pick<Purger, 'sweep'>;
  sendLastState: SendLastState;
  sets: SnapshotSetSteps;
  replicaChecks: ReplicaChecks;
  /** Set when the replication state of a volume changes. */
  replicationChanges: Watched<void>;
}

/** The volume driver, snapshots, transfers, replication and purges. Starts the driver first. */
export async function volumesFeature({
  config,
  docker,
  store,
  peers,
  gossip,
  watched,
  guards,
  cluster,
  engine,
  metrics,
}: Core): Promise<VolumesFeature> {
  const { node, kv, members, logger } = cluster;
  const { mounts, fences } = guards;
  const sets = await openNodeSnapshotSets({ config, metrics, docker, store, watched, guards, cluster });
  const driver = await startVolumeDriver(config, {
    store,
    mounts,
    lease: guards.lease.keeper,
    remakes: guards.hasRunScript,
    engine: docker,
    gossip,
    logger,
  });
  const replicationChanges = createWatched<void>(undefined);
  const replicas = await openReplicationStates(config.state, logger, replicationChanges.set);
  const purgeTimes = await openPurgeTimes(config.state, logger);
  const { consulHasLeader } = gossip;
  const gate = createReplicationGate({ node, kv, fences, lease: guards.lease.keeper, consulHasLeader });
  const admit = createSnapshotAdmission({ node, kv, fences, store, view: watched.view.get, consulHasLeader });
  const transfers = await startVolumeTransfers({ ...peers, config, store, admit, logger });
  const cleanUp = createSetCleanup({ ...transfers, node, store, replicas, view: watched.view.get, logger });
  transfers.received.subscribe((volume) => void cleanUp(volume));
  const { pins, guard, pace, handOff, isPinned, isShared } = transfers;
  const idle = createIdleReplicas({
    store,
    replicas,
    newestOn: (slave, volume) => newestSnapshotOn(gossip, slave, volume),
  });
  const choose = createSnapshotChooser({ store, sets, pins, replicas, gate, logger });
  const rounds = createMasterRounds({
    ...cluster,
    gossip,
    gate,
    view: watched.view,
    budget: config.replicas.dailyBudget,
    restMs: sets.earlyRestMs,
    onChange: replicationChanges.set,
  });
  const writing = await openWritingRequests({ ...cluster, view: watched.view, rounds, run: config.run });
  const early = { ...rounds, afterTransfer: cleanUp };
  const replication = { node, gate, store, sets, replicas, choose, handOff, idle, early, logger };
  const checkClock = (volume: string, snapshots: readonly VolumeSnapshot[], standing = gossip.clock()) =>
    findClockProblem({ standing, snapshots, dueAt: purgeTimes.of(volume), now: Date.now() });
  const purger = createPurger({ store, pins, replicas, guard, checkClock });
  const readSpace = () => readStoreSpace(store.root);
  const recoverSpace = createSpaceRecovery({
    node,
    kv,
    logger,
    store,
    purger,
    readSpace,
    view: watched.view.get,
  });
  const history = historyJobs({
    ...engine,
    gossip,
    store,
    pins,
    replicas,
    past: await openPastSnapshots(config.state, logger),
    freeShare: () => readSpace().then(({ free, size }) => free / size),
  });
  return {
    pace,
    isShared,
    checkClock,
    inventory: {
      replicas,
      pins,
      roundFactsOf: rounds.factsOf,
      isDamaged: transfers.damage.isDamaged,
      // It is not worth a report that the other nodes have not sent their time yet.
      checkClock: (volume, snapshots) =>
        checkClock(volume, snapshots, { ...gossip.clock(), hasOthers: false }),
    },
    purger,
    sets,
    sendLastState: createLastStateSender({ gate, store, sets, replicas, transfers, logger }),
    replicaChecks: createReplicaChecks({ ...transfers, node, store, logger }),
    replicationChanges,
    rules: VOLUME_ACCESS_RULES,
    handlers: {
      Cluster: {
        Volumes: volumesHandler(cluster),
        Snapshots: snapshotsHandler(cluster),
        Snapshot: snapshotHandler(engine),
        DeleteSnapshots: deleteSnapshotsHandler(engine),
        Clone: cloneHandler(engine),
      },
      Peer: {
        Snapshots: nodeSnapshotsHandler({ store, engine: docker }),
        DeleteSnapshots: nodeDeleteSnapshotsHandler({ store, pins, replicas, guard, view: watched.view.get }),
        Retention: retentionHandler({ node, view: watched.view.get, purger, kv }),
        WritingRequest: writing.WritingRequest,
        ...replicaCheckHandlers({ ...transfers, ...replication, view: watched.view.get }),
      },
    },
    steps: [
      volumeSteps.bind({
        sets,
        engine: docker,
        store,
        mounts,
        mountAccess: createMountAccess({ socket: config.docker.socket }),
      }),
      transferSteps.bind({ sets, store, handOff, isPinned }),
    ],
    streams: transfers,
    jobs: () => [
      replicationJobs(replication, 'frequent'),
      replicationJobs(replication, 'infrequent'),
      replicationPermissionJobs(replication),
      replicationJobs(replication, 'sets'),
      snapshotJobs({
        sets,
        node,
        store,
        snapshot: (volume, signal) => snapshotIfChanged(store, volume, { signal }),
        logger,
      }),
      purgeJobs({ node, times: purgeTimes, kv, purger, logger }),
      interimPurgeJobs({ node, kv, purger, logger }),
      history,
    ],
    appKeyPrefix: DURABLE_PREFIX,
    tasks: {
      ...writing.tasks,
      'space recovery': (signal) =>
        poll(
          () => recoverSpace(signal),
          {
            intervalMs: SPACE_RECOVERY_INTERVAL_MS,
            waitsFirst: true,
            onError: ({ message }) => logger.warn(`Cannot delete snapshots to make space: ${message}`),
          },
          signal,
        ),
      'cleanup after removed nodes': (signal) =>
        runDepartedNodeCleanup({ members, pins, replicas, logger }, signal),
    },
    periodicChecks: [sets.check, sets.freezeCheck, history.check],
    problems: volumeProblemSource,
    close: async () => {
      await logFailedWrite(logger, replicas.flush());
      await Promise.all([writing.close(), driver.close()]);
    },
  };
}

/** Thaws the containers that a crash left frozen, and returns the snapshot sets of this node. */
async function openNodeSnapshotSets({
  config,
  metrics,
  docker: engine,
  store,
  watched,
  guards,
  cluster: { node, logger },
}: Pick<Core, 'config' | 'metrics' | 'docker' | 'store' | 'watched' | 'guards' | 'cluster'>): Promise<
  SnapshotSets & { freezeCheck: Check }
> {
  const isFenced = (id: string) => guards.lease.watchdog.hasFrozen(id);
  const freezer = await openContainerFreezer({ engine, stateDir: config.state, isFenced, logger });
  const view = watched.view.get;
  const times = createFreezeTimes(metrics, (app) => setRecordIn(view(), app)?.master === node);
  const sets = createSnapshotSets({ node, view, store, engine, freezer, onFreeze: times.record, logger });
  return { ...sets, freezeCheck: times.check };
}

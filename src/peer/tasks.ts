import { randomUUID } from 'node:crypto';
import type { ClusterView } from '../cluster/view.ts';
import type { Config } from '../config/schema.ts';
import type { Claims } from '../consul/claims.ts';
import type { ConsulClient } from '../consul/client.ts';
import type { ConsulEvents } from '../consul/events.ts';
import type { Locks } from '../consul/lock.ts';
import type { ConsulMembers } from '../consul/members.ts';
import type { ServiceRegistry } from '../consul/registration.ts';
import type { Compose } from '../docker/compose/compose.ts';
import type { Container, Engine } from '../docker/engine.ts';
import type { RegainImage } from '../engine/actions/containers.ts';
import { runAutomaticOperation } from '../engine/operations/operation.ts';
import { recoverAbandonedOperations } from '../engine/operations/recover.ts';
import type { Git } from '../git/git.ts';
import { catchUpServices, releaseArchitecture, syncSlaveRelease } from '../handlers/apps/catch-up.ts';
import { failOverAutomatically } from '../handlers/apps/deploy/handler.ts';
import { removeLeftovers } from '../handlers/apps/leftovers.ts';
import { reconcileRegistrations } from '../handlers/apps/registrations.ts';
import { backupJobs, backupUpkeepJobs, clusterBackupJobs } from '../handlers/backups/backup-jobs.ts';
import { backUpCluster } from '../handlers/backups/cluster-backup.ts';
import { backUpApp } from '../handlers/backups/create-backup.ts';
import type { NodeBackups } from '../handlers/backups/feature.ts';
import type { BackupVerifier } from '../handlers/backups/verification/backup-verifier.ts';
import { verificationJobs } from '../handlers/backups/verification/verification-jobs.ts';
import { verifyNewestBackup } from '../handlers/backups/verification/verify.ts';
import type { SiteCertificates } from '../handlers/certificates/certificates.ts';
import { runCertificateRenewal, tlsPathsOf } from '../handlers/certificates/renewal.ts';
import type { Deps } from '../handlers/core.ts';
import { runEventBridge } from '../handlers/event-bridge/event-bridge.ts';
import type { Webhooks } from '../handlers/events/webhooks/webhooks.ts';
import {
  type FailoverDeps,
  runAutomaticFailovers,
  watchLeases,
} from '../handlers/failover/automatic-failover.ts';
import { branchPollJobs } from '../handlers/follow/branch-poll-jobs.ts';
import { declaredFollowJobs } from '../handlers/follow/declared-follow-jobs.ts';
import type { FollowWatcher } from '../handlers/follow/follow-watcher.ts';
import { mergeRequestJobs } from '../handlers/follow/merge-request-jobs.ts';
import { createCommitStatusSender } from '../handlers/follow/status-sender.ts';
import { maintainJoinConfig } from '../handlers/nodes/consul-bootstrap.ts';
import type { NodeObserver } from '../handlers/nodes/node-observer.ts';
import { type PreviewRemovalDeps, previewRemovalJobs } from '../handlers/previews/preview-removal-jobs.ts';
import type { PushedCommits } from '../handlers/push/pushed-commits.ts';
import { reconcileContainerNames } from '../handlers/routes/container-names.ts';
import { cleanUpHolds } from '../handlers/routes/hold-cleanup.ts';
import type { NodeSecrets } from '../handlers/secrets/node-secrets.ts';
import { pollProblems } from '../handlers/status/status.ts';
import type { TenantDisks } from '../handlers/tenants/disk-quota.ts';
import type { TenantNetworks } from '../handlers/tenants/networks.ts';
import { runDepartedNodeCleanup } from '../handlers/volumes/departed-nodes.ts';
import { purgeJobs } from '../handlers/volumes/jobs/purge-jobs.ts';
import { type ReplicateIfChanged, replicationJobs } from '../handlers/volumes/jobs/replication-jobs.ts';
import { snapshotJobs } from '../handlers/volumes/jobs/snapshot-jobs.ts';
import type { NodeLease } from '../lease/node-lease.ts';
import { asCoveyError } from '../lib/errors.ts';
import { scanReleaseDirs } from '../lib/release-dirs.ts';
import { sleep, sleepOrThrow } from '../lib/sleep.ts';
import type { Watched } from '../lib/watched.ts';
import type { AuthenticateCaller, RpcHandlers } from '../rpc/handler.ts';
import { isMachineReachable } from '../rpc/reachability.ts';
import type { LiveTls } from '../rpc/tls.ts';
import type { Purger, PurgeTimes } from '../volumes/purge.ts';
import type { ReplicationStates } from '../volumes/replicas.ts';
import type { VolumeStore } from '../volumes/store.ts';
import type { SnapshotPins } from '../volumes/transfer/pins.ts';
import { snapshotIfChanged } from '../volumes/unchanged.ts';
import type { NodeGossip } from './gossip/gossip.ts';
import type { NodeProxies } from './proxies/proxies.ts';
import { createReconcileLoop } from './reconcile/loop.ts';
import { createStandbyReleases } from './reconcile/standby-releases.ts';
import type { UncommittedGuard } from './reconcile/uncommitted.ts';
import { type JobKind, runScheduler } from './scheduler.ts';

/**
 * So long without Consul, in milliseconds, until what was last known on disk counts at the start.
 * Docker starts none of our apps at a boot; a majority that is there answers within seconds.
 */
const WITHOUT_CONSUL = 30_000;

const PRUNE_INTERVAL = 60 * 60_000;

/** Long enough for Consul to have a new leader, and for a peer to restart, in milliseconds. */
const EVENT_RETRY = 5_000;

export interface TaskDeps {
  config: Config;
  /** What the operations of this peer work with. */
  cluster: Deps;
  handlers: RpcHandlers;
  consul: ConsulClient;
  locks: Locks;
  events: ConsulEvents;
  claims: Claims;
  registration: ServiceRegistry;
  engine: Engine;
  compose: Compose;
  git: Git;
  pushed: Pick<PushedCommits, 'jobKind'>;
  regainImage: RegainImage;
  store: VolumeStore;
  view: Watched<ClusterView | undefined>;
  /** Set when a volume has come or gone. */
  volumes: Watched<void>;
  replicas: ReplicationStates;
  replicate: ReplicateIfChanged;
  purger: Purger;
  purgeTimes: PurgeTimes;
  pins: Pick<SnapshotPins, 'peers' | 'forget'>;
  proxies: NodeProxies;
  gossip: Pick<NodeGossip, 'run' | 'publish'>;
  webhooks: Pick<Webhooks, 'run'>;
  uncommitted: Pick<UncommittedGuard, 'run' | 'has'>;
  /** All of the machine. */
  containers: Watched<readonly Container[]>;
  /** Set when there are other records or containers. */
  changes: Watched<void>;
  observing: Pick<NodeObserver, 'run'>;
  lease: NodeLease;
  /** What apps have by the clock. */
  clock: JobKind;
  doubt: PreviewRemovalDeps['doubt'];
  /** Of tenants. */
  networks: Pick<TenantNetworks, 'reconcile'>;
  disks: Pick<TenantDisks, 'run'>;
  certificates: Pick<SiteCertificates, 'run' | 'jobKinds'>;
  secrets: Pick<NodeSecrets, 'run'>;
  follows: FollowWatcher;
  recognise: AuthenticateCaller;
  backups: Pick<NodeBackups, 'state' | 'run' | 'upkeep'>;
  proofs: Pick<BackupVerifier, 'sweep'>;
  members: Pick<ConsulMembers, 'list'>;
  /** Undefined: plaintext. */
  tls: LiveTls | undefined;
}

/** Starts what a peer does of itself. Each task goes on until the signal; none fails. */
export function startTasks(deps: TaskDeps, signal: AbortSignal): Promise<void>[] {
  const { config, cluster, locks, claims, engine, store, proxies, lease, view } = deps;
  const { node, logger, deployRoot } = cluster;

  let isCurrent = false;
  const releases = createStandbyReleases({
    node,
    deployRoot,
    engine,
    sourceArchitecture: (app, until) => releaseArchitecture(cluster, app, until),
    standBy: (app, until) => syncSlaveRelease(cluster, app, until),
    publishMissing: (lacking) =>
      deps.gossip.publish('lacking', new Map([...lacking].map(([app, error]) => [app, { app, error }]))),
  });
  const loop = createReconcileLoop({
    node,
    deployRoot,
    engine,
    store,
    locks,
    view: view.get,
    releases,
    logger,
    compose: deps.compose,
    regainImage: deps.regainImage,
    changes: deps.changes,
    kv: cluster.kv,
    lease: lease.keeper,
    remembered: proxies.remembered,
    deployments: () => scanReleaseDirs(deployRoot),
    isCurrent: () => isCurrent,
    isUnrecorded: deps.uncommitted.has,
    leave: (app, until) => removeLeftovers(cluster, app, until),
    follow: (app, until) => catchUpServices(cluster, app, until),
  });

  async function apps(): Promise<void> {
    const soon = AbortSignal.any([signal, AbortSignal.timeout(WITHOUT_CONSUL)]);
    const current = proxies.waitForView(signal).then(() => {
      isCurrent = true;
    });
    // A node that remembers nothing has nothing to go by until Consul answers.
    if ((await proxies.waitForView(soon)) === undefined) await current;
    await loop.run(signal);
  }

  /** Events are taken once the apps run. */
  async function bridge(): Promise<void> {
    await loop.ready;
    if (!config.events || signal.aborted) return;
    const { events, handlers } = deps;
    const { Cluster } = handlers;
    await runEventBridge({
      node,
      events,
      claims,
      cluster: Cluster,
      logger,
      retryDelayMs: EVENT_RETRY,
      signal,
    });
  }

  /** Takes over what this node is the slave of, and keeps what others may take over from it. */
  async function takeovers(): Promise<void> {
    await proxies.waitForView(signal);
    lease.follow(view.get, loop.startWithLease);
    const { signs, time } = lease;
    const { kv, memory } = cluster;
    const takeOver: FailoverDeps['takeOver'] = (about, until) => failOverAutomatically(cluster, about, until);
    const answersAt = (address: string) => isMachineReachable(address, config.listen.port);
    const watching = { node, kv, memory, signs, time, answers: answersAt, takeOver, logger };
    await Promise.all([watchLeases(watching, signal), runAutomaticFailovers(watching, signal)]);
  }

  /** Ends what coordinators left that have died. */
  async function recovery(): Promise<void> {
    const end = (app: string, until: AbortSignal) =>
      runAutomaticOperation(cluster, { app, kind: 'recover', signal: until }, async () => undefined);
    await recoverAbandonedOperations({ ...cluster, locks }, end, signal);
  }

  /** All that is due by the clock, once the records are known. */
  async function schedule(): Promise<void> {
    await proxies.waitForView(signal);
    const { replicas, replicate, purger, purgeTimes: times, volumes, certificates } = deps;
    const { kv } = cluster;
    const { Cluster } = deps.handlers;
    const tellServer = createCommitStatusSender({ vault: cluster.vault, logger });
    const { state: known } = deps.backups;
    const snapshot = (volume: string, until: AbortSignal) =>
      snapshotIfChanged(store, volume, { signal: until });
    const kinds = [
      replicationJobs({ node, replicas, replicate, logger }),
      snapshotJobs({ node, store, snapshot, logger }),
      purgeJobs({ node, times, kv, purger, logger }),
      {
        ...backupJobs({
          node,
          backupState: known.get,
          backUp: (app, until) => backUpApp(cluster, app, byClock(app, until)),
        }),
        changes: known.changes,
      },
      backupUpkeepJobs({
        node,
        members: cluster.members,
        backupState: known,
        run: (task, until) => deps.backups.upkeep(task, cluster.acquire, until),
      }),
      clusterBackupJobs({
        node,
        backupState: known.get,
        digest: cluster.backups.own.digest,
        members: cluster.members,
        backUp: (until) => backUpCluster(cluster, until),
      }),
      {
        ...verificationJobs({
          node,
          backupState: known.get,
          verify: (app, until) => verifyNewestBackup(cluster, app, byClock(app, until)),
        }),
        changes: known.changes,
      },
      ...certificates.jobKinds,
      deps.clock,
      deps.pushed.jobKind,
      declaredFollowJobs({ node, kv, follows: deps.follows }),
      branchPollJobs({ ...deps, node, kv, sendStatus: tellServer, deploy: Cluster.Deploy, logger }),
      mergeRequestJobs({ ...deps, node, kv, sendStatus: tellServer, cluster: Cluster, logger }),
      previewRemovalJobs({ ...deps, node, destroy: Cluster.Destroy, logger }),
    ];
    await runScheduler({ kinds, view, volumes, kv, logger }, signal);
  }

  /** As which a backup, or a proof of one, is asked for that nobody waits for. */
  const byClock = (app: string, until: AbortSignal): Parameters<typeof backUpApp>[2] => ({
    requestId: randomUUID(),
    by: 'covey: schedule',
    signal: until,
    emit: ({ warning }) => {
      if (warning) logger.warn({ app }, warning);
    },
  });

  async function tenantDisks(): Promise<void> {
    await proxies.waitForView(signal);
    await deps.disks.run(signal);
  }

  async function registrations(): Promise<void> {
    await proxies.waitForView(signal);
    const internalCertificates = config.certificates === 'internal';
    await reconcileRegistrations({ ...deps, node, view: view.get, internalCertificates, logger }, signal);
  }

  async function renewal(): Promise<void> {
    const { tls, members } = deps;
    if (tls === undefined) return;
    const paths = tlsPathsOf(config);
    await runCertificateRenewal(
      { node, paths, tls, kv: cluster.kv, members: () => members.list(signal), logger },
      signal,
    );
  }

  /** Forgets old events, now and then; that every peer does it does no harm. */
  async function prune(): Promise<void> {
    while (!signal.aborted) {
      await sleepOrThrow(PRUNE_INTERVAL, signal);
      await claims.prune(new Date(), signal);
    }
  }

  /** Keeps a task alive: what ends it without the peer stopping is logged, and it begins again. */
  async function follow(what: string, task: () => Promise<void>): Promise<void> {
    while (!signal.aborted) {
      try {
        await task();
        return;
      } catch (thrown) {
        if (signal.aborted) return;
        logger.warn(
          `Restarting the background task "${what}" after an error: ${asCoveyError(thrown).message}`,
        );
        await sleep(1_000, signal);
      }
    }
  }

  return [
    follow('app reconciliation', apps),
    follow('Consul events', bridge),
    follow('pruning of old events', prune),
    follow('recovery of abandoned operations', recovery),
    follow('scheduler', schedule),
    follow('held requests', () => cleanUpHolds({ kv: cluster.kv, locks, logger }, signal)),
    follow('container names', () =>
      reconcileContainerNames({ ...deps, node, view: view.get, logger }, signal),
    ),
    follow('Consul checks', registrations),
    follow('tenant networks', () => deps.networks.reconcile(deps.containers, signal)),
    follow('tenant disk usage', tenantDisks),
    follow('cleanup after removed nodes', () =>
      runDepartedNodeCleanup({ ...deps, members: cluster.members, logger }, signal),
    ),
    follow("Consul's list of servers", () => maintainJoinConfig({ ...deps, logger }, signal)),
    follow('gossip', () => deps.gossip.run(signal)),
    follow('automatic failover', takeovers),
    follow('uncommitted operations', () => deps.uncommitted.run(loop.start, signal)),
    follow('status problems', () => pollProblems(cluster, signal)),
    follow('webhooks', () => deps.webhooks.run(signal)),
    follow('node status', () => deps.observing.run(signal)),
    follow('node certificate renewal', renewal),
    follow('site certificates', () => deps.certificates.run(signal)),
    follow('secrets', () => deps.secrets.run(signal)),
    follow('automatic deploys', () => deps.follows.run(signal)),
    follow('backups', () => deps.backups.run(signal)),
    follow('test restore cleanup', () => deps.proofs.sweep(signal)),
  ];
}

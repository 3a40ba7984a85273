import { randomUUID } from 'node:crypto';
import type { View } from '../cluster/view.ts';
import type { Config } from '../config/schema.ts';
import type { Claims } from '../consul/claims.ts';
import type { ConsulClient } from '../consul/client.ts';
import type { Events } from '../consul/events.ts';
import type { Locks } from '../consul/lock.ts';
import type { Members } from '../consul/members.ts';
import type { Registration } from '../consul/registration.ts';
import type { Compose } from '../docker/compose/compose.ts';
import type { Container, Engine } from '../docker/engine.ts';
import { readDeployments } from '../docker/folder.ts';
import type { RegainImage } from '../engine/actions/containers.ts';
import { operateByItself } from '../engine/operations/operation.ts';
import { recoverAbandoned } from '../engine/operations/recover.ts';
import type { Git } from '../git/git.ts';
import { takeOverByItself } from '../handlers/apps/deploy/handler.ts';
import { followRelease, releaseArchitecture, standBy } from '../handlers/apps/follow-release.ts';
import { leave } from '../handlers/apps/leave.ts';
import { backUp } from '../handlers/backups/backup.ts';
import { backUpCluster } from '../handlers/backups/cluster.ts';
import { prove } from '../handlers/backups/prove.ts';
import type { Deps } from '../handlers/deps.ts';
import { pollProblems } from '../handlers/status/status.ts';
import { asCoveyError } from '../lib/errors.ts';
import { sleep, sleepOrThrow } from '../lib/sleep.ts';
import type { Watched } from '../lib/watched.ts';
import { answers } from '../rpc/answers.ts';
import type { Handlers, Recognise } from '../rpc/handler.ts';
import type { LiveTls } from '../rpc/tls.ts';
import type { Purger, PurgeTimes } from '../volumes/purge.ts';
import type { Replicas } from '../volumes/replicas.ts';
import type { Store } from '../volumes/store.ts';
import type { Pins } from '../volumes/transfer/pins.ts';
import { snapshotIfChanged } from '../volumes/unchanged.ts';
import type { NodeBackups } from './backups.ts';
import type { Certificates } from './certificates/certificates.ts';
import { followCertificate, tlsPathsOf } from './certificates/renewal.ts';
import { maintainJoinConfig } from './consul-bootstrap.ts';
import { bridgeEvents } from './events.ts';
import { declarations } from './follow/declared.ts';
import type { Follows } from './follow/follows.ts';
import { looks } from './follow/looks.ts';
import { mergeRequests } from './follow/merge-requests.ts';
import { createReports } from './follow/reports.ts';
import type { NodeGossip } from './gossip/gossip.ts';
import type { Observing } from './gossip/observing.ts';
import { forgetLeft } from './membership.ts';
import type { NodeProofs } from './proofs/proofs.ts';
import { tendNames } from './proxies/container-names.ts';
import { tendHolds } from './proxies/holds.ts';
import type { Proxies } from './proxies/proxies.ts';
import { createLoop } from './reconcile/loop.ts';
import { createReleases } from './reconcile/releases.ts';
import type { Uncommitted } from './reconcile/uncommitted.ts';
import { tendRegistrations } from './registrations.ts';
import type { PushedCommits } from './releases/pushed.ts';
import { backups, backupUpkeep, clusterBackups } from './schedule/backups.ts';
import { proofs } from './schedule/proofs.ts';
import { purges } from './schedule/purges.ts';
import { type Replicate, replications } from './schedule/replication.ts';
import { type Kind, runSchedule } from './schedule/schedule.ts';
import { snapshots } from './schedule/snapshots.ts';
import { type TrialDeps, trials } from './schedule/trials.ts';
import type { Secrets } from './secrets/secrets.ts';
import type { NodeLease } from './takeover/lease.ts';
import { followLeases, type TakeoverDeps, takeOverWhenLost } from './takeover/takeovers.ts';
import type { TenantDisks } from './tenants/disk.ts';
import type { TenantNetworks } from './tenants/networks.ts';
import type { Webhooks } from './webhooks/webhooks.ts';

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
  handlers: Handlers;
  consul: ConsulClient;
  locks: Locks;
  events: Events;
  claims: Claims;
  registration: Registration;
  engine: Engine;
  compose: Compose;
  git: Git;
  pushed: Pick<PushedCommits, 'jobKind'>;
  regainImage: RegainImage;
  store: Store;
  view: Watched<View | undefined>;
  /** Set when a volume has come or gone. */
  volumes: Watched<void>;
  replicas: Replicas;
  replicate: Replicate;
  purger: Purger;
  purgeTimes: PurgeTimes;
  pins: Pick<Pins, 'peers' | 'forget'>;
  proxies: Proxies;
  gossip: Pick<NodeGossip, 'run' | 'publish'>;
  webhooks: Pick<Webhooks, 'run'>;
  uncommitted: Pick<Uncommitted, 'run' | 'has'>;
  /** All of the machine. */
  containers: Watched<readonly Container[]>;
  /** Set when there are other records or containers. */
  changes: Watched<void>;
  observing: Pick<Observing, 'run'>;
  lease: NodeLease;
  /** What apps have by the clock. */
  clock: Kind;
  doubt: TrialDeps['doubt'];
  /** Of tenants. */
  networks: Pick<TenantNetworks, 'reconcile'>;
  disks: Pick<TenantDisks, 'run'>;
  certificates: Pick<Certificates, 'run' | 'jobKinds'>;
  secrets: Pick<Secrets, 'run'>;
  follows: Follows;
  recognise: Recognise;
  backups: Pick<NodeBackups, 'state' | 'run' | 'upkeep'>;
  proofs: Pick<NodeProofs, 'sweep'>;
  members: Pick<Members, 'list'>;
  /** Undefined: plaintext. */
  tls: LiveTls | undefined;
}

/** Starts what a peer does of itself. Each task goes on until the signal; none fails. */
export function startTasks(deps: TaskDeps, signal: AbortSignal): Promise<void>[] {
  const { config, cluster, locks, claims, engine, store, proxies, lease, view } = deps;
  const { node, logger, deployRoot } = cluster;

  let isCurrent = false;
  const releases = createReleases({
    node,
    deployRoot,
    engine,
    sourceArchitecture: (app, until) => releaseArchitecture(cluster, app, until),
    standBy: (app, until) => standBy(cluster, app, until),
    publishMissing: (lacking) =>
      deps.gossip.publish('lacking', new Map([...lacking].map(([app, error]) => [app, { app, error }]))),
  });
  const loop = createLoop({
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
    deployments: () => readDeployments(deployRoot),
    isCurrent: () => isCurrent,
    isUnrecorded: deps.uncommitted.has,
    leave: (app, until) => leave(cluster, app, until),
    follow: (app, until) => followRelease(cluster, app, until),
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
    await bridgeEvents({ node, events, claims, cluster: Cluster, logger, retryDelayMs: EVENT_RETRY, signal });
  }

  /** Takes over what this node is the slave of, and keeps what others may take over from it. */
  async function takeovers(): Promise<void> {
    await proxies.waitForView(signal);
    lease.follow(view.get, loop.startWithLease);
    const { signs, time } = lease;
    const { kv, memory } = cluster;
    const takeOver: TakeoverDeps['takeOver'] = (about, until) => takeOverByItself(cluster, about, until);
    const answersAt = (address: string) => answers(address, config.listen.port);
    const watching = { node, kv, memory, signs, time, answers: answersAt, takeOver, logger };
    await Promise.all([followLeases(watching, signal), takeOverWhenLost(watching, signal)]);
  }

  /** Ends what coordinators left that have died. */
  async function recovery(): Promise<void> {
    const end = (app: string, until: AbortSignal) =>
      operateByItself(cluster, { app, kind: 'recover', signal: until }, async () => undefined);
    await recoverAbandoned({ ...cluster, locks }, end, signal);
  }

  /** All that is due by the clock, once the records are known. */
  async function schedule(): Promise<void> {
    await proxies.waitForView(signal);
    const { replicas, replicate, purger, purgeTimes: times, volumes, certificates } = deps;
    const { kv } = cluster;
    const { Cluster } = deps.handlers;
    const tellServer = createReports({ vault: cluster.vault, logger });
    const { state: known } = deps.backups;
    const snapshot = (volume: string, until: AbortSignal) =>
      snapshotIfChanged(store, volume, { signal: until });
    const kinds = [
      replications({ node, replicas, replicate, logger }),
      snapshots({ node, store, snapshot, logger }),
      purges({ node, times, kv, purger, logger }),
      {
        ...backups({
          node,
          backupState: known.get,
          backUp: (app, until) => backUp(cluster, app, byClock(app, until)),
        }),
        changes: known.changes,
      },
      backupUpkeep({
        node,
        members: cluster.members,
        backupState: known,
        run: (task, until) => deps.backups.upkeep(task, cluster.acquire, until),
      }),
      clusterBackups({
        node,
        backupState: known.get,
        digest: cluster.backups.own.digest,
        members: cluster.members,
        backUp: (until) => backUpCluster(cluster, until),
      }),
      {
        ...proofs({
          node,
          backupState: known.get,
          verify: (app, until) => prove(cluster, app, byClock(app, until)),
        }),
        changes: known.changes,
      },
      ...certificates.jobKinds,
      deps.clock,
      deps.pushed.jobKind,
      declarations({ node, kv, follows: deps.follows }),
      looks({ ...deps, node, kv, sendStatus: tellServer, deploy: Cluster.Deploy, logger }),
      mergeRequests({ ...deps, node, kv, sendStatus: tellServer, cluster: Cluster, logger }),
      trials({ ...deps, node, destroy: Cluster.Destroy, logger }),
    ];
    await runSchedule({ kinds, view, volumes, kv, logger }, signal);
  }

  /** As which a backup, or a proof of one, is asked for that nobody waits for. */
  const byClock = (app: string, until: AbortSignal): Parameters<typeof backUp>[2] => ({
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
    await tendRegistrations({ ...deps, node, view: view.get, internalCertificates, logger }, signal);
  }

  async function renewal(): Promise<void> {
    const { tls, members } = deps;
    if (tls === undefined) return;
    const paths = tlsPathsOf(config);
    await followCertificate(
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
    follow('held requests', () => tendHolds({ kv: cluster.kv, locks, logger }, signal)),
    follow('container names', () => tendNames({ ...deps, node, view: view.get, logger }, signal)),
    follow('Consul checks', registrations),
    follow('tenant networks', () => deps.networks.reconcile(deps.containers, signal)),
    follow('tenant disk usage', tenantDisks),
    follow('cleanup after removed nodes', () =>
      forgetLeft({ ...deps, members: cluster.members, logger }, signal),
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

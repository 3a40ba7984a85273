import { Gauge, type Registry } from 'prom-client';
import type { LocalServiceState } from '../../cluster/services.ts';
import type { PublishedFacts } from '../../observed/node-facts.ts';
import type { NodeDiskState } from '../disks/index.ts';
import type { MonitoredSite } from '../sites/index.ts';
import type { BackupHealth, MemberHealth } from './protection.ts';
import type { ReadinessChecks } from './server.ts';
import type { AppFigures } from './usage/app-resources.ts';

/** The state of a node at the time of a scrape. Times are in unix milliseconds. */
export interface ScrapeState {
  now: number;
  /**
   * The facts that the node publishes by gossip. The lists are empty until it has published any.
   */
  facts: PublishedFacts;
  /** The services that the records place on this node. Empty until it has published its state. */
  services: readonly LocalServiceState[];
  /** The backup verification results of the apps whose master this node is. */
  verifications: readonly VerificationStatus[];
  /** The backups of the apps whose master this node is, and of Consul's data. */
  backups: readonly BackupHealth[];
  /** The periodic tasks on the backup repository that have run at least once. */
  repositoryTasks: readonly { task: string; hasFailed: boolean }[];
  /** The members of all quorum services in the cluster. */
  quorumMembers: readonly MemberHealth[];
  /**
   * The HTTPS sites of the apps whose master this node is. `expiresAt` is 0 without a certificate.
   */
  siteCertificates: readonly { app: string; host: string; expiresAt: number; isFaulty: boolean }[];
  /** The URLs that this node monitors. */
  sites: readonly MonitoredSite[];
  disks?: NodeDiskState | undefined;
  apps?: readonly AppFigures[] | undefined;
  /** The apps with scheduled updates whose master this node is. */
  updates: readonly { app: string; hasFailed: boolean }[];
  /** The apps whose master this node is and that have had no slave since a failover. */
  appsWithLostSlave: readonly string[];
  /** Undefined if the local Consul agent cannot be queried. */
  consulHasLeader: boolean | undefined;
  /**
   * The Consul index of the newest record that the peer has read, or undefined if it has read none.
   */
  newestRecord: number | undefined;
  /** When the proxies fell behind the newest records, or undefined if they are up to date. */
  behindSince: number | undefined;
  /** When the node's certificate expires. Undefined without TLS. */
  certificateExpiresAt: number | undefined;
  checks: ReadinessChecks;
}

interface VerificationStatus {
  app: string;
  /** The last backup that passed: the time of its data, and the test restore's duration in ms. */
  good?: { at: number; took: number } | null | undefined;
  /** Whether a later verification has failed. */
  isFailing: boolean;
}

type Sample = [value: number, labels?: Record<string, string>];

interface GaugeDefinition {
  name: string;
  help: string;
  labels?: readonly string[];
  samples(state: ScrapeState): Sample[];
}

const optionalSample = (value: number | undefined): Sample[] => (value === undefined ? [] : [[value]]);

/** Returns one sample for each combination of labels, with the sum of the values that have it. */
function sumByLabels(samples: readonly Sample[]): Sample[] {
  const groups = Map.groupBy(samples, ([, labels]) => JSON.stringify(labels));
  return [...groups.values()].map((group) => [group.reduce((sum, [value]) => sum + value, 0), group[0]?.[1]]);
}

const replicatedVolumes = ({ facts }: ScrapeState) =>
  facts.volumes
    .filter(({ replicatedTo, intervalMs }) => replicatedTo !== '' && intervalMs > 0)
    .map((volume) => ({ ...volume, labels: { app: volume.app, volume: volume.volume } }));

const healthyQuorumMembers = ({ containers }: PublishedFacts) =>
  containers.flatMap(({ app, service, health, member }) =>
    member && health === 'healthy' ? [{ ...member, labels: { app, service } }] : [],
  );

/** The gauges of the machine's load: metric name, help text, and the field with the value. */
const LOAD_GAUGES = [
  ['covey_load1', 'One-minute load average of the node.', 'load'],
  ['covey_cpus', 'Number of CPUs of the node.', 'cpus'],
  ['covey_memory_bytes', 'Total memory of the node.', 'memoryBytes'],
  ['covey_memory_available_bytes', 'Available memory of the node.', 'memoryAvailableBytes'],
  ['covey_store_bytes', 'Size of the volume store.', 'storeBytes'],
  ['covey_store_free_bytes', 'Free space in the volume store.', 'storeFreeBytes'],
] as const;

/** The figures of `covey top`: metric name, help text, the field with the value, and its factor. */
const APP_GAUGES = [
  [
    'covey_app_cpus',
    "CPUs that the app's containers on this node have used in the last 5 seconds.",
    'cpuPercent',
    0.01,
  ],
  [
    'covey_app_memory_bytes',
    "Memory of the app's containers on this node, without the inactive page cache.",
    'memoryBytes',
    1,
  ],
  ['covey_app_processes', "Processes and threads of the app's containers on this node.", 'processes', 1],
  [
    'covey_app_disk_bytes',
    "Size of the app's replicated volumes, if this node is its master.",
    'diskBytes',
    1,
  ],
  [
    'covey_app_hourly_requests',
    'Requests for the app that this node has served in the last hour.',
    'requests',
    1,
  ],
  [
    'covey_app_hourly_errors',
    'Requests for the app in the last hour that got a status of 500 or above on this node.',
    'errors',
    1,
  ],
] as const;

/**
 * All gauges of the node's state. The label values are apps, volumes and nodes, so there are at
 * most a few hundred.
 */
const definitions: readonly GaugeDefinition[] = [
  ...APP_GAUGES.map(
    ([name, help, field, factor]): GaugeDefinition => ({
      name,
      help,
      labels: ['app'],
      samples: ({ apps = [] }) => apps.map((each): Sample => [each[field] * factor, { app: each.app }]),
    }),
  ),
  {
    name: 'covey_check_ok',
    help: '1 if a check of /readyz (grpc, records, proxies, consul) passes, else 0. The consul check does not affect readiness.',
    labels: ['check'],
    samples: ({ checks }) => Object.entries(checks).map(([check, { ok }]): Sample => [Number(ok), { check }]),
  },
  {
    name: 'covey_consul_has_leader',
    help: "1 if the node's Consul agent has a leader, or 0 if it has none, for example because the majority is lost. Absent while the agent is unreachable.",
    samples: ({ consulHasLeader }) => (consulHasLeader === undefined ? [] : [[Number(consulHasLeader)]]),
  },
  {
    name: 'covey_records_generation',
    help: 'Consul index of the newest app record that the peer has read.',
    samples: ({ newestRecord }) => optionalSample(newestRecord),
  },
  {
    name: 'covey_served_generation',
    help: "Consul index of the newest app record that the node's proxies serve.",
    samples: ({ facts }) => optionalSample(facts.serving?.generation),
  },
  {
    name: 'covey_routes_behind_seconds',
    help: "Time for which the node's proxies have been behind the newest app records. 0 if they are up to date.",
    samples: ({ now, behindSince }) =>
      optionalSample(behindSince === undefined ? 0 : Math.max(0, now - behindSince) / 1_000),
  },
  {
    name: 'covey_quarantined',
    help: "1 for each part of an app's configuration (record, caddy, haproxy, swarm) that this node has quarantined.",
    labels: ['app', 'part'],
    samples: ({ facts }) => facts.quarantines.map(({ app, part }): Sample => [1, { app, part }]),
  },
  {
    name: 'covey_containers',
    help: 'Number of app containers on this node, by Docker state and health. The health is none if the container has no health check.',
    labels: ['app', 'state', 'health'],
    samples: ({ facts }) =>
      sumByLabels(
        facts.containers.map(({ app, state, health }) => [1, { app, state, health: health || 'none' }]),
      ),
  },
  {
    name: 'covey_service_running',
    help: '1 if a service that should run on this node is running or has completed, or 0 if it has stopped or is missing.',
    labels: ['app', 'service'],
    samples: ({ services }) =>
      services.map(({ app, service, runs }): Sample => [Number(runs), { app, service }]),
  },
  {
    name: 'covey_member_leads',
    help: "1 if this node's member of a quorum service (label covey.quorum) is the leader, or 0 if it is a follower. Absent while the member is not healthy.",
    labels: ['app', 'service'],
    samples: ({ facts }) =>
      healthyQuorumMembers(facts).map(({ role, labels }): Sample => [Number(role === 'leader'), labels]),
  },
  {
    name: 'covey_member_lag_bytes',
    help: "Replication lag of this node's member of a quorum service behind the leader, rounded down to a multiple of 1 MiB.",
    labels: ['app', 'service'],
    samples: ({ facts }) =>
      healthyQuorumMembers(facts).map(({ lagBytes, labels }): Sample => [lagBytes, labels]),
  },
  {
    name: 'covey_member_healthy',
    help: '1 if an expected member of a quorum service is healthy, or 0 if it is unhealthy or its node is unreachable. The member label contains its node. Every node reports all members.',
    labels: ['app', 'service', 'member'],
    samples: ({ quorumMembers }) =>
      quorumMembers.map(({ isHealthy, ...labels }): Sample => [Number(isHealthy), labels]),
  },
  {
    name: 'covey_container_restarts',
    help: "Number of times that Docker has restarted a service's containers since they were created.",
    labels: ['app', 'service'],
    samples: ({ facts }) =>
      sumByLabels(facts.containers.map(({ app, service, restarts }) => [restarts, { app, service }])),
  },
  {
    name: 'covey_replication_lag_seconds',
    help: "Age of a volume's data on the replica. Reported by the app's master, and absent before the first replication.",
    labels: ['app', 'volume'],
    samples: (state) =>
      replicatedVolumes(state)
        .filter(({ replicatedAt }) => replicatedAt > 0)
        .map(({ replicatedAt, labels }): Sample => [Math.max(0, state.now - replicatedAt) / 1_000, labels]),
  },
  {
    name: 'covey_replication_interval_seconds',
    help: "Configured replication interval of a volume. Reported by the app's master.",
    labels: ['app', 'volume'],
    samples: (state) =>
      replicatedVolumes(state).map(({ intervalMs, labels }): Sample => [intervalMs / 1_000, labels]),
  },
  {
    name: 'covey_replication_failed',
    help: "1 if the last replication of a volume failed, else 0. Reported by the app's master.",
    labels: ['app', 'volume'],
    samples: (state) =>
      replicatedVolumes(state).map(
        ({ replicationError, labels }): Sample => [Number(replicationError !== ''), labels],
      ),
  },
  {
    name: 'covey_slave_lost',
    help: "1 for each app that has had no replica since a failover. Reported by the app's master.",
    labels: ['app'],
    samples: ({ appsWithLostSlave }) => appsWithLostSlave.map((app): Sample => [1, { app }]),
  },
  {
    name: 'covey_volume_snapshots',
    help: 'Number of snapshots of a replicated volume on this node.',
    labels: ['app', 'volume'],
    samples: ({ facts }) =>
      facts.volumes.map(({ app, volume, snapshots }): Sample => [snapshots, { app, volume }]),
  },
  {
    name: 'covey_volume_diverged_snapshots',
    help: "Number of a volume's snapshots on this node that contain data which the new master never received.",
    labels: ['app', 'volume'],
    samples: ({ facts }) =>
      facts.volumes.map(({ app, volume, diverged }): Sample => [diverged.length, { app, volume }]),
  },
  {
    name: 'covey_backup_success_timestamp_seconds',
    help: "Unix time of the data in an app's last successful backup. Reported by the app's master. Every node reports the backup of Consul data as the app covey.",
    labels: ['app'],
    samples: ({ backups }) =>
      backups.flatMap(({ app, lastGoodAt }): Sample[] => (lastGoodAt ? [[lastGoodAt / 1_000, { app }]] : [])),
  },
  {
    name: 'covey_backup_unhealthy',
    help: "1 if covey status reports an app's backups as failing, late or not scheduled, else 0. Reported by the app's master. Every node reports the backup of Consul data as the app covey.",
    labels: ['app'],
    samples: ({ backups }) => backups.map(({ app, isUnhealthy }): Sample => [Number(isUnhealthy), { app }]),
  },
  {
    name: 'covey_backup_repository_task_failed',
    help: '1 if the last run of a task on the backup repository (check, prune) failed, else 0. Reported by every node.',
    labels: ['task'],
    samples: ({ repositoryTasks }) =>
      repositoryTasks.map(({ task, hasFailed }): Sample => [Number(hasFailed), { task }]),
  },
  {
    name: 'covey_backup_proven_timestamp_seconds',
    help: "Unix time of the data in an app's newest backup that passed a test restore. Reported by the app's master.",
    labels: ['app'],
    samples: ({ verifications }) =>
      verifications.flatMap(({ app, good }): Sample[] => (good ? [[good.at / 1_000, { app }]] : [])),
  },
  {
    name: 'covey_backup_proof_seconds',
    help: "Duration of an app's last successful test restore, from the start of the download until the copy responded. Reported by the app's master.",
    labels: ['app'],
    samples: ({ verifications }) =>
      verifications.flatMap(({ app, good }): Sample[] => (good ? [[good.took / 1_000, { app }]] : [])),
  },
  {
    name: 'covey_backup_proof_failed',
    help: "1 if the last test restore of an app's backup failed, else 0. Reported by the app's master.",
    labels: ['app'],
    samples: ({ verifications }) =>
      verifications.map(({ app, isFailing }): Sample => [Number(isFailing), { app }]),
  },
  {
    name: 'covey_update_failed',
    help: "1 if an app's last scheduled update failed, for example because the registry rejected the check, else 0. Reported by the app's master.",
    labels: ['app'],
    samples: ({ updates }) => updates.map(({ app, hasFailed }): Sample => [Number(hasFailed), { app }]),
  },
  {
    name: 'covey_site_certificate_expiry_timestamp_seconds',
    help: "Unix time at which the certificate that Caddy serves for a site expires. Reported by the app's master, and absent without a certificate.",
    labels: ['app', 'host'],
    samples: ({ siteCertificates }) =>
      siteCertificates.flatMap(({ app, host, expiresAt }): Sample[] =>
        expiresAt > 0 ? [[expiresAt / 1_000, { app, host }]] : [],
      ),
  },
  {
    name: 'covey_site_certificate_unhealthy',
    help: "1 if a site's certificate is missing or its renewal is overdue, else 0. Reported by the app's master.",
    labels: ['app', 'host'],
    samples: ({ siteCertificates }) =>
      siteCertificates.map(({ app, host, isFaulty }): Sample => [Number(isFaulty), { app, host }]),
  },
  {
    name: 'covey_site_failing',
    help: "1 if a site's URL keeps responding with a server error or timing out, else 0. Reported by the nodes that run the app. Absent while the app is stopped, in maintenance or has a failed service.",
    labels: ['app', 'url'],
    // URLs that differ only in their query have the same labels.
    samples: ({ sites }) =>
      sumByLabels(
        sites.map(({ app, url, cause }): Sample => [Number(cause !== undefined), { app, url }]),
      ).map(([count, labels]): Sample => [Math.min(count, 1), labels]),
  },
  {
    name: 'covey_peer_reached',
    help: "1 if this node can reach another node's peer by gossip, or 0 after two consecutive failures.",
    labels: ['peer'],
    samples: ({ facts }) => facts.reach.map(({ node: peer, reached }): Sample => [Number(reached), { peer }]),
  },
  ...LOAD_GAUGES.map(
    ([name, help, key]): GaugeDefinition => ({
      name,
      help,
      samples: ({ facts }) => optionalSample(facts.load?.[key]),
    }),
  ),
  {
    name: 'covey_store_errors',
    help: "Errors that BTRFS has counted on the volume store's devices since the last reset, by type (corruption, generation, read, write, flush). Checksum errors have the type corruption.",
    labels: ['type'],
    samples: ({ disks }) =>
      Object.entries(disks?.errors ?? {}).map(([type, count]): Sample => [count, { type }]),
  },
  {
    name: 'covey_store_damaged_blocks',
    help: 'Blocks of the volume store that the last scrub could not repair.',
    samples: ({ disks }) => optionalSample(disks?.damagedBlocks),
  },
  {
    name: 'covey_store_metadata_free_bytes',
    help: 'Space for further BTRFS metadata in the volume store, including unallocated space.',
    samples: ({ disks }) => optionalSample(disks?.allocation?.metadataFree),
  },
  {
    name: 'covey_disk_full_in_seconds',
    help: 'Estimated time until the disk of a directory is full. Absent without sustained growth.',
    labels: ['directory'],
    samples: ({ disks }) =>
      (disks?.forecasts ?? []).map(([directory, { fullInMs }]): Sample => [fullInMs / 1_000, { directory }]),
  },
  {
    name: 'covey_disk_task_success_timestamp_seconds',
    help: 'Unix time at which a disk maintenance task (images, build-cache, balance, scrub) last finished.',
    labels: ['task'],
    samples: ({ disks }) => (disks?.successes ?? []).map(([task, at]): Sample => [at / 1_000, { task }]),
  },
  {
    name: 'covey_finding',
    help: "1 for each problem that the node's periodic checks have found, by the name of the covey node doctor check (such as store, store space, host disk, certificate dates) and state (warning, error).",
    labels: ['check', 'state'],
    // A check may have one finding for each app. They all set the same series.
    samples: ({ facts }) => facts.findings.map(({ check, state }): Sample => [1, { check, state }]),
  },
  {
    name: 'covey_certificate_end_timestamp_seconds',
    help: "Unix time at which the node's certificate expires.",
    samples: ({ certificateExpiresAt }) =>
      optionalSample(certificateExpiresAt === undefined ? undefined : certificateExpiresAt / 1_000),
  },
];

/**
 * Registers gauges that are reset on each scrape, so that the series of removed apps, volumes and
 * nodes disappear.
 */
export function registerNodeGauges(registry: Registry, readState: () => ScrapeState): void {
  for (const { name, help, labels = [], samples: of } of definitions) {
    new Gauge({
      name,
      help,
      labelNames: [...labels],
      registers: [registry],
      collect() {
        this.reset();
        // A gauge without labels would otherwise report 0 although nothing was measured.
        if (labels.length === 0) this.remove();
        for (const [value, sampleLabels = {}] of of(readState())) this.set(sampleLabels, value);
      },
    });
  }
}

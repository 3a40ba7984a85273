import { Gauge, type Registry } from 'prom-client';
import type { BackupHealth, MemberHealth } from '../handlers/status/protection.ts';
import type { ServiceHere } from '../handlers/status/services.ts';
import type { Told } from '../observed/told.ts';
import type { Checks } from './server.ts';

/** A node at the moment of a scrape. Times are unix milliseconds. */
export interface Picture {
  now: number;
  /** What the node tells the others of itself; empty lists where it has told nothing yet. */
  told: Told;
  /** The services of apps that belong on it by the records; none where it has told nothing yet. */
  services: readonly ServiceHere[];
  /** How it went to prove the backups of the apps whose master it is. */
  proofs: readonly ProofHere[];
  /** The backups of the apps whose master it is, and of Consul's data. */
  backups: readonly BackupHealth[];
  /** The periodic tasks on the backup repository that have run at least once. */
  repositoryTasks: readonly { task: string; hasFailed: boolean }[];
  /** The members of all quorum services in the cluster. */
  quorumMembers: readonly MemberHealth[];
  /** The HTTPS sites of the apps whose master it is. `expiresAt` is 0 without a certificate. */
  siteCertificates: readonly { app: string; host: string; expiresAt: number; isFaulty: boolean }[];
  /** The apps with scheduled updates whose master it is. */
  updates: readonly { app: string; hasFailed: boolean }[];
  /** The apps whose master it is, and that a takeover has left without a slave. */
  appsWithLostSlave: readonly string[];
  /** Undefined if the local Consul agent cannot be queried. */
  consulHasLeader: boolean | undefined;
  /** Consul's index of the newest record that it has read; undefined: none were read yet. */
  newestRecord: number | undefined;
  /** Since when the newest records wait for the proxies; undefined: they do not. */
  behindSince: number | undefined;
  /** Undefined without TLS. */
  certificateEnds: number | undefined;
  checks: Checks;
}

interface ProofHere {
  app: string;
  /** The last that answered: when its data was made, and how long that took in ms. */
  good?: { at: number; took: number } | null | undefined;
  /** It failed since. */
  isFailing: boolean;
}

type Sample = [value: number, labels?: Record<string, string>];

interface Definition {
  name: string;
  help: string;
  labels?: readonly string[];
  of(picture: Picture): Sample[];
}

const one = (value: number | undefined): Sample[] => (value === undefined ? [] : [[value]]);

/** One sample for each combination of labels: the sum of theirs. */
function summed(samples: readonly Sample[]): Sample[] {
  const alike = Map.groupBy(samples, ([, labels]) => JSON.stringify(labels));
  return [...alike.values()].map((same) => [same.reduce((sum, [value]) => sum + value, 0), same[0]?.[1]]);
}

const sent = ({ told }: Picture) =>
  told.volumes
    .filter(({ replicatedTo, intervalMs }) => replicatedTo !== '' && intervalMs > 0)
    .map((volume) => ({ ...volume, labels: { app: volume.app, volume: volume.volume } }));

const members = ({ containers }: Told) =>
  containers.flatMap(({ app, service, health, member }) =>
    member && health === 'healthy' ? [{ ...member, labels: { app, service } }] : [],
  );

/** The machine's load: names of metrics, what they are, and the fields that have them. */
const LOAD = [
  ['covey_load1', "The machine's load, averaged over a minute.", 'load'],
  ['covey_cpus', 'Its processors.', 'cpus'],
  ['covey_memory_bytes', 'Its memory.', 'memoryBytes'],
  ['covey_memory_available_bytes', 'Memory that programs can still get.', 'memoryAvailableBytes'],
  ['covey_store_bytes', 'Size of the file system of volumes and snapshots.', 'storeBytes'],
  ['covey_store_free_bytes', 'What is free of it.', 'storeFreeBytes'],
] as const;

/** All gauges of the node's state. Labels are apps, volumes and nodes: some hundreds. */
const definitions: readonly Definition[] = [
  {
    name: 'covey_check_ok',
    help: 'What /readyz looks at, by check (grpc, records, proxies, consul): 1 if it is well. Consul does not count for it.',
    labels: ['check'],
    of: ({ checks }) => Object.entries(checks).map(([check, { ok }]): Sample => [Number(ok), { check }]),
  },
  {
    name: 'covey_consul_has_leader',
    help: "1 if the node's Consul agent has a leader, 0 if not, as when the majority is lost. Absent while the agent is unreachable.",
    of: ({ consulHasLeader }) => (consulHasLeader === undefined ? [] : [[Number(consulHasLeader)]]),
  },
  {
    name: 'covey_records_generation',
    help: "Consul's index of the newest record that the peer has read.",
    of: ({ newestRecord }) => one(newestRecord),
  },
  {
    name: 'covey_served_generation',
    help: "Consul's index of the newest record that the node's proxies serve.",
    of: ({ told }) => one(told.serving?.generation),
  },
  {
    name: 'covey_routes_behind_seconds',
    help: 'How long the newest records have been waiting for the proxies to serve them; 0: they do.',
    of: ({ now, behindSince }) => one(behindSince === undefined ? 0 : Math.max(0, now - behindSince) / 1_000),
  },
  {
    name: 'covey_quarantined',
    help: "1 for each part of an app that this node's proxies refuse (record, caddy, haproxy, swarm).",
    labels: ['app', 'part'],
    of: ({ told }) => told.quarantines.map(({ app, part }): Sample => [1, { app, part }]),
  },
  {
    name: 'covey_containers',
    help: "Containers of the apps on this node, by Docker's state and health (none: no healthcheck).",
    labels: ['app', 'state', 'health'],
    of: ({ told }) =>
      summed(told.containers.map(({ app, state, health }) => [1, { app, state, health: health || 'none' }])),
  },
  {
    name: 'covey_service_running',
    help: 'Whether a service that belongs on this node runs there, or has done its work: 1; 0: it has ended, or is not there.',
    labels: ['app', 'service'],
    of: ({ services }) => services.map(({ app, service, runs }): Sample => [Number(runs), { app, service }]),
  },
  {
    name: 'covey_member_leads',
    help: 'Of services with the label covey.quorum: 1 where the member on this node leads, 0 where it follows; none where it is not well.',
    labels: ['app', 'service'],
    of: ({ told }) => members(told).map(({ role, labels }): Sample => [Number(role === 'leader'), labels]),
  },
  {
    name: 'covey_member_lag_bytes',
    help: 'What that member lacks of what the leader has, in steps of a megabyte.',
    labels: ['app', 'service'],
    of: ({ told }) => members(told).map(({ lagBytes, labels }): Sample => [lagBytes, labels]),
  },
  {
    name: 'covey_member_healthy',
    help: 'For each member that a service with the label covey.quorum should have, by its node: 1 if it is healthy, 0 if it is not or its node is unreachable. Every node reports all members.',
    labels: ['app', 'service', 'member'],
    of: ({ quorumMembers }) =>
      quorumMembers.map(({ isHealthy, ...labels }): Sample => [Number(isHealthy), labels]),
  },
  {
    name: 'covey_container_restarts',
    help: 'How often Docker has restarted the containers of a service since they were made.',
    labels: ['app', 'service'],
    of: ({ told }) =>
      summed(told.containers.map(({ app, service, restarts }) => [restarts, { app, service }])),
  },
  {
    name: 'covey_replication_lag_seconds',
    help: 'How old the state is that the slave has of a volume; only on its master, and not before the first replication.',
    labels: ['app', 'volume'],
    of: (picture) =>
      sent(picture)
        .filter(({ replicatedAt }) => replicatedAt > 0)
        .map(({ replicatedAt, labels }): Sample => [Math.max(0, picture.now - replicatedAt) / 1_000, labels]),
  },
  {
    name: 'covey_replication_interval_seconds',
    help: 'How often a volume is to be replicated; only on its master.',
    labels: ['app', 'volume'],
    of: (picture) => sent(picture).map(({ intervalMs, labels }): Sample => [intervalMs / 1_000, labels]),
  },
  {
    name: 'covey_replication_failed',
    help: '1: the last replication of a volume failed. Only on its master.',
    labels: ['app', 'volume'],
    of: (picture) =>
      sent(picture).map(({ replicationError, labels }): Sample => [Number(replicationError !== ''), labels]),
  },
  {
    name: 'covey_slave_lost',
    help: '1 for each app that a takeover has left without a slave. Only on its master.',
    labels: ['app'],
    of: ({ appsWithLostSlave }) => appsWithLostSlave.map((app): Sample => [1, { app }]),
  },
  {
    name: 'covey_volume_snapshots',
    help: 'Snapshots that this node has of a replicated volume.',
    labels: ['app', 'volume'],
    of: ({ told }) => told.volumes.map(({ app, volume, snapshots }): Sample => [snapshots, { app, volume }]),
  },
  {
    name: 'covey_volume_diverged_snapshots',
    help: 'Those of them that hold data which the new master never had.',
    labels: ['app', 'volume'],
    of: ({ told }) =>
      told.volumes.map(({ app, volume, diverged }): Sample => [diverged.length, { app, volume }]),
  },
  {
    name: 'covey_backup_success_timestamp_seconds',
    help: "When the data of an app's last good backup was taken, in unix time. Only on its master. Every node reports Consul's data as the app covey.",
    labels: ['app'],
    of: ({ backups }) =>
      backups.flatMap(({ app, lastGoodAt }): Sample[] => (lastGoodAt ? [[lastGoodAt / 1_000, { app }]] : [])),
  },
  {
    name: 'covey_backup_unhealthy',
    help: "1 if covey status reports an app's backups as failing, late or not scheduled, else 0. On the same nodes.",
    labels: ['app'],
    of: ({ backups }) => backups.map(({ app, isUnhealthy }): Sample => [Number(isUnhealthy), { app }]),
  },
  {
    name: 'covey_backup_repository_task_failed',
    help: '1 if the last run of a task on the backup repository (check, prune) failed, else 0. On every node.',
    labels: ['task'],
    of: ({ repositoryTasks }) =>
      repositoryTasks.map(({ task, hasFailed }): Sample => [Number(hasFailed), { task }]),
  },
  {
    name: 'covey_backup_proven_timestamp_seconds',
    help: "When the data was made of an app's newest backup that came back and answered, in unix time; only on its master.",
    labels: ['app'],
    of: ({ proofs }) =>
      proofs.flatMap(({ app, good }): Sample[] => (good ? [[good.at / 1_000, { app }]] : [])),
  },
  {
    name: 'covey_backup_proof_seconds',
    help: 'How long that took, from the first byte to the answer.',
    labels: ['app'],
    of: ({ proofs }) =>
      proofs.flatMap(({ app, good }): Sample[] => (good ? [[good.took / 1_000, { app }]] : [])),
  },
  {
    name: 'covey_backup_proof_failed',
    help: "1: the newest backup of an app could not be proven when that was tried last. Only on the app's master.",
    labels: ['app'],
    of: ({ proofs }) => proofs.map(({ app, isFailing }): Sample => [Number(isFailing), { app }]),
  },
  {
    name: 'covey_update_failed',
    help: "1 if an app's last scheduled update failed, for example because the registry rejected the check, else 0. Only on its master.",
    labels: ['app'],
    of: ({ updates }) => updates.map(({ app, hasFailed }): Sample => [Number(hasFailed), { app }]),
  },
  {
    name: 'covey_site_certificate_expiry_timestamp_seconds',
    help: "When the certificate that Caddy serves for a site expires, in unix time. Only on the app's master, and absent without a certificate.",
    labels: ['app', 'host'],
    of: ({ siteCertificates }) =>
      siteCertificates.flatMap(({ app, host, expiresAt }): Sample[] =>
        expiresAt > 0 ? [[expiresAt / 1_000, { app, host }]] : [],
      ),
  },
  {
    name: 'covey_site_certificate_unhealthy',
    help: "1 if a site's certificate is missing or its renewal is overdue, else 0. Only on the app's master.",
    labels: ['app', 'host'],
    of: ({ siteCertificates }) =>
      siteCertificates.map(({ app, host, isFaulty }): Sample => [Number(isFaulty), { app, host }]),
  },
  {
    name: 'covey_peer_reached',
    help: 'Whether this node reaches the peer of another one by gossip: 1, or 0 from the second failure in a row.',
    labels: ['peer'],
    of: ({ told }) => told.reach.map(({ node: peer, reached }): Sample => [Number(reached), { peer }]),
  },
  ...LOAD.map(([name, help, key]): Definition => ({ name, help, of: ({ told }) => one(told.load?.[key]) })),
  {
    name: 'covey_finding',
    help: "1 for each thing that is not well with the node itself, by the doctor's check (store, store space, host disk, certificate dates) and its state (warning, error).",
    labels: ['check', 'state'],
    // A check may have a finding for each app. They set the same series.
    of: ({ told }) => told.findings.map(({ check, state }): Sample => [1, { check, state }]),
  },
  {
    name: 'covey_certificate_end_timestamp_seconds',
    help: "When the node's certificate expires, in unix time.",
    of: ({ certificateEnds }) => one(certificateEnds === undefined ? undefined : certificateEnds / 1_000),
  },
];

/** Gauges that are set anew at each scrape, so that what is there no more is told no more. */
export function showNode(registry: Registry, look: () => Picture): void {
  for (const { name, help, labels = [], of } of definitions) {
    new Gauge({
      name,
      help,
      labelNames: [...labels],
      registers: [registry],
      collect() {
        this.reset();
        // A gauge without labels would start from 0, which nobody has measured.
        if (labels.length === 0) this.remove();
        for (const [value, its = {}] of of(look())) this.set(its, value);
      },
    });
  }
}

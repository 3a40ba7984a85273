// Decides which volumes the undo of a partial deploy may restore. A service that keeps running can
// confirm writes after the snapshot, and no undo may lose those.

import { z } from 'zod';
import { CLUSTER_NETWORK, isTenantNetwork } from '../../../access/people.ts';
import { countConnectionsTo, readNodeConnections } from '../../../docker/connections.ts';
import { NODE_PROJECT } from '../../../docker/containers.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { pollUntil } from '../../../lib/retry.ts';
import type { UpstreamRequests } from '../../../proxy/caddy/requests.ts';
import { containerHostNames } from '../drain.ts';
import { serviceContainers } from '../service-containers.ts';
import { persistConfirmedWrites, readNeighborAddresses } from './running-programs.ts';

export const keptServicesSchema = z.object({
  /** The services that run during a snapshot. */
  services: z.array(z.string()),
  /** The proxies pass no new request to them. */
  isHeld: z.boolean(),
  /** The services among them that clients can reach without the proxies. */
  direct: z.array(z.string()).optional(),
});

export const keptDataSchema = z.object({
  /** The volumes that an undo must not restore. */
  spared: z.array(z.string()),
  /** The services that an undo must not stop, because they have data that is only in memory. */
  buffering: z.array(z.string()),
  /** The services that clients could still reach. */
  reachable: z.array(z.string()),
});
export type KeptData = z.output<typeof keptDataSchema>;

export interface KeptDataDeps {
  engine: Engine;
  /** Returns Caddy's in-flight requests. @throws CoveyError `unavailable` */
  caddyRequests(signal: AbortSignal): Promise<UpstreamRequests[]>;
}

/** A stream through a kept proxy closes just after the stop of the container behind it. */
const CLOSING_WAIT_MS = 200;
const POLL_INTERVAL_MS = 25;

/** Prepares the kept services for a snapshot, and returns the limits of its undo. */
export async function prepareKeptData(
  deps: KeptDataDeps,
  { project, services, isHeld, direct = [] }: { project: string } & z.output<typeof keptServicesSchema>,
  signal: AbortSignal,
): Promise<KeptData> {
  const containers = await serviceContainers(deps.engine, { project, only: services }, signal);
  const kept = containers.filter(({ state }) => state === 'running');
  const connected = isHeld ? await findConnected(deps, kept, signal) : kept;
  const reachable = kept.filter((each) => connected.includes(each) || direct.includes(each.service));
  const buffering: Container[] = [];
  for (const container of kept)
    if (!(await persistConfirmedWrites(deps.engine, container, signal))) buffering.push(container);
  // A reachable service may write through any other one, such as a database.
  const retained = writableVolumesOf(reachable.length > 0 ? kept : buffering);
  return { spared: retained, buffering: servicesOf(buffering), reachable: servicesOf(reachable) };
}

/** Adds the calls of other apps to the limits of an undo, which must not have stopped `kept` yet. */
export async function withDirectCalls(
  engine: Engine,
  limits: KeptData,
  kept: readonly Container[],
  signal: AbortSignal,
): Promise<KeptData> {
  if (limits.reachable.length > 0) return limits;
  const called = await findDirectlyCalled(engine, kept, signal);
  if (called.length === 0) return limits;
  return { ...limits, spared: writableVolumesOf(kept), reachable: servicesOf(called) };
}

const servicesOf = (containers: readonly Container[]): string[] => [
  ...new Set(containers.map(({ service }) => service)),
];

function writableVolumesOf(containers: readonly Container[]): string[] {
  const mounts = containers.flatMap((container) => container.mounts);
  return [...new Set(mounts.flatMap(({ name, writable }) => (writable && name) || []))];
}

/** Returns the containers with a stream through Caddy, or with a connection through a port of the node. */
async function findConnected(
  { caddyRequests }: KeptDataDeps,
  containers: readonly Container[],
  signal: AbortSignal,
): Promise<Container[]> {
  let connected = [...containers];
  async function isFinal(): Promise<boolean> {
    // Caddy may still serve streams although its admin API does not respond, so all count as connected.
    const requests = await caddyRequests(signal).catch(() => undefined);
    if (requests === undefined) return true;
    const table = await readNodeConnections();
    connected = connected.filter((container) => {
      const hosts = containerHostNames(container, CLUSTER_NETWORK).map((host) => host.toLowerCase());
      const hasStream = requests.some(({ host = '', count }) => count > 0 && hosts.includes(host));
      return hasStream || countConnectionsTo(table, Object.values(container.networks)) > 0;
    });
    return connected.length === 0;
  }
  if (connected.length > 0)
    await pollUntil(isFinal, { intervalMs: POLL_INTERVAL_MS, timeoutMs: CLOSING_WAIT_MS }, signal);
  return connected;
}

type DirectCallEngine = Pick<Engine, 'containers' | 'exec'>;

/**
 * Returns those of an app's containers that a container of another project may have called on the
 * proxies' network, where no proxy holds the call. A container's ARP table lists the addresses with which
 * it has exchanged packets. The kernel keeps an entry for at least a minute after the connection has closed.
 */
async function findDirectlyCalled(
  engine: DirectCallEngine,
  containers: readonly Container[],
  signal: AbortSignal,
): Promise<Container[]> {
  const all = await engine.containers({ signal });
  const called: Container[] = [];
  for (const container of containers) {
    const others = all.filter(({ project }) => project !== container.project && project !== NODE_PROJECT);
    if (await hasCaller(engine, container, others, signal)) called.push(container);
  }
  return called;
}

/**
 * An entry in one table proves nothing, because Docker reuses the addresses of removed containers. A
 * table that cannot be read may have any entry.
 */
async function hasCaller(
  engine: DirectCallEngine,
  container: Container,
  others: readonly Container[],
  signal: AbortSignal,
): Promise<boolean> {
  for (const [network, address] of Object.entries(container.networks)) {
    const members = others.filter(({ networks }) => network in networks);
    if (members.length === 0 || (network !== CLUSTER_NETWORK && !isTenantNetwork(network))) continue;
    const neighbors = await readNeighborAddresses(engine, container, signal);
    for (const member of members) {
      if (neighbors && !neighbors.includes(member.networks[network] ?? '')) continue;
      const neighborsOfMember = await readNeighborAddresses(engine, member, signal);
      if (neighborsOfMember === undefined || neighborsOfMember.includes(address)) return true;
    }
  }
  return false;
}

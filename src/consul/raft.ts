import { z } from 'zod';
import { asCoveyError } from '../lib/errors.ts';
import { withTimeout } from '../lib/timeout.ts';
import type { ConsulClient, ConsulErrorCause } from './client.ts';

/** Each write waits for a majority of the voters, so more of them make the cluster slower. */
export const MAX_VOTERS = 5;

/** These queries run inside a poll, so they must not wait for an election. */
const QUERY_TIMEOUT_MS = 2_000;

const peersSchema = z.array(z.string()).nullish();
const catalogSchema = z.array(z.object({ Node: z.string(), Address: z.string(), ServicePort: z.number() }));

/** Returns the `host:port` form by which Raft identifies a server. */
export const raftAddress = (host: string, port: string | number): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

export const hostOfRaftAddress = (address: string): string => address.replace(/^\[?(.*?)\]?:\d+$/, '$1');

/**
 * Returns the Raft addresses of all servers, dead ones included. A server responds without a leader
 * and without a token. Returns an empty list if the agent cannot reach a server.
 */
export function raftPeers(consul: ConsulClient, signal: AbortSignal | undefined): Promise<string[]> {
  return unlessUnavailable([], signal, async (limit) => {
    const { body: peers } = await consul.call((o) => consul.raw.status.peers(o), { signal: limit });
    return peersSchema.parse(peers) ?? [];
  });
}

/** Returns whether Consul has a leader, or undefined if the agent cannot be queried. */
export function hasLeader(
  consul: ConsulClient,
  signal: AbortSignal | undefined,
): Promise<boolean | undefined> {
  return unlessUnavailable(undefined, signal, async (limit) =>
    Boolean((await consul.call((o) => consul.raw.status.leader(o), { signal: limit })).body),
  );
}

/** Returns the names of the catalog's servers by Raft address, or none if there is no leader. */
export async function raftServerNames(
  consul: ConsulClient,
  signal: AbortSignal | undefined,
): Promise<[address: string, name: string][]> {
  if (!(await hasLeader(consul, signal))) return [];
  return unlessUnavailable([], signal, async (limit) => {
    const { body } = await consul.call((o) => consul.raw.catalog.service.nodes({ ...o, service: 'consul' }), {
      signal: limit,
    });
    return catalogSchema
      .parse(body)
      .map(({ Node, Address, ServicePort }) => [raftAddress(Address, ServicePort), Node]);
  });
}

/** An entry of Raft's configuration. */
export interface RaftServer {
  address: string;
  isVoter: boolean;
  isLeader: boolean;
  /** Whether the server is in contact with the leader and has a current log. */
  isHealthy: boolean;
}

const configurationSchema = z.object({
  Servers: z.array(
    z.object({ ID: z.string(), Address: z.string(), Voter: z.boolean(), Leader: z.boolean() }),
  ),
});
const healthSchema = z.object({
  Servers: z.array(z.object({ ID: z.string(), Healthy: z.boolean() })).nullish(),
});

/** Returns Raft's configuration according to the leader. */
export async function raftServers(consul: ConsulClient, signal: AbortSignal): Promise<RaftServer[]> {
  const report = await consul.getJson('/operator/autopilot/health', { signal }).catch((thrown: unknown) => {
    const cause = asCoveyError(thrown).cause as ConsulErrorCause | undefined;
    // If any server is unhealthy, the report has status 429 and may lack its content type.
    if (cause?.status !== 429) throw thrown;
    return typeof cause.body === 'string' ? JSON.parse(cause.body) : cause.body;
  });
  const health = healthSchema.parse(report).Servers ?? [];
  const { Servers } = configurationSchema.parse(
    await consul.getJson('/operator/raft/configuration', { signal }),
  );
  return Servers.map(({ ID, Address, Voter, Leader }) => ({
    address: Address,
    isVoter: Voter,
    isLeader: Leader,
    isHealthy: health.some((each) => each.ID === ID && each.Healthy),
  }));
}

/** Removes a server from Raft's configuration. The node stays a member. */
export async function removeRaftServer(
  consul: ConsulClient,
  address: string,
  signal: AbortSignal,
): Promise<void> {
  await consul.deletePath('/operator/raft/peer', { query: { address }, signal });
}

async function unlessUnavailable<T>(
  fallback: T,
  signal: AbortSignal | undefined,
  query: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  return await withTimeout(QUERY_TIMEOUT_MS, signal, async (limit) => {
    try {
      return await query(limit);
    } catch (thrown) {
      const isTimeout = limit.aborted && !signal?.aborted;
      // A server that has just started rejects every token until it has replayed its log.
      if (isTimeout || ['unavailable', 'denied'].includes(asCoveyError(thrown).code)) return fallback;
      throw thrown;
    }
  });
}

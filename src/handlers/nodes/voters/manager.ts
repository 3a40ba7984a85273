import type { ClusterContext } from '../../../cluster/context.ts';
import type { ReportedPeer } from '../../../cluster/node-support.ts';
import type { ConsulClient } from '../../../consul/client.ts';
import type { ConsulMembers, Member } from '../../../consul/members.ts';
import { consulLeaderAddress } from '../../../consul/members.ts';
import {
  hostOfRaftAddress,
  MAX_VOTERS,
  type RaftServer,
  raftServers,
  removeRaftServer,
} from '../../../consul/raft.ts';
import { poll } from '../../../lib/retry.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { ConsulAgent } from '../consul-agent.ts';
import { writeJoinConfig } from '../consul-bootstrap.ts';
import { planVoterChange, type VoterCandidate, type VoterChange, type VoterDelays } from './plan.ts';

const POLL_INTERVAL_MS = 2_000;
const ROLE_CHANGE_TIMEOUT_MS = 60_000;
/** A node whose role change has failed is not chosen again for this long. */
const FAILED_NODE_PAUSE_MS = 30 * 60_000;
/** Longer than Consul needs to detect a failure and to give a new server its vote. */
export const VOTER_STABLE_AFTER_MS = 30_000;

interface VoterManagerDeps extends Pick<ClusterContext, 'node' | 'logger' | 'peer'> {
  consul: ConsulClient;
  members: Pick<ConsulMembers, 'list'>;
  /** Returns the members from this node's memory. */
  cachedMembers: () => readonly Member[] | undefined;
  reports: (members: readonly Member[]) => ReportedPeer[];
  agent: Pick<ConsulAgent, 'id'>;
  delays: VoterDelays;
}

/** Returns true if some nodes are not voters, or will not stay voters. */
function hasNonVoters(members: readonly Member[]): boolean {
  const present = members.filter(({ state }) => state !== 'left');
  return present.length > MAX_VOTERS || present.some(({ server }) => !server);
}

/**
 * Limits and replaces Consul's voters until the signal aborts. Only the peer on Consul's leader
 * acts, so changes happen one at a time and only with a majority.
 */
export async function manageVoters(deps: VoterManagerDeps, signal: AbortSignal): Promise<void> {
  const { consul, delays, logger } = deps;
  let observed = new Map<string, { state: string; since: number }>();
  const pausedUntil = new Map<string, number>();
  /** The last role change, until Consul reports the new role. */
  let awaited: { node: string; isServer: boolean; until: number } | undefined;

  async function isResponsible(): Promise<boolean> {
    const members = deps.cachedMembers() ?? [];
    if (!hasNonVoters(members) || (await deps.agent.id()) === undefined) return false;
    const leader = hostOfRaftAddress((await consulLeaderAddress(consul, signal)) ?? '');
    return members.some(({ name, address }) => name === deps.node && address === leader);
  }

  function withStability(nodes: readonly Omit<VoterCandidate, 'stableForMs'>[]): VoterCandidate[] {
    const [previous, now] = [observed, performance.now()];
    observed = new Map();
    return nodes.map((node) => {
      const state = `${node.isAlive} ${node.isServer} ${node.raft}`;
      const before = previous.get(node.name);
      const since = before?.state === state ? before.since : now;
      observed.set(node.name, { state, since });
      const canChangeRole = node.canChangeRole && now >= (pausedUntil.get(node.name) ?? 0);
      return { ...node, canChangeRole, stableForMs: now - since };
    });
  }

  async function changeRole({ action, node }: VoterChange, servers: readonly RaftServer[]): Promise<void> {
    const isServer = action === 'promote';
    const pause = () => pausedUntil.set(node, performance.now() + FAILED_NODE_PAUSE_MS);
    // With too few voters, only a server that failed to catch up is demoted.
    if (!isServer && servers.filter(({ isVoter }) => isVoter).length < MAX_VOTERS) pause();
    try {
      await deps.peer(node).SetConsulRole({ server: isServer }, { signal, deadline: ROLE_CHANGE_TIMEOUT_MS });
    } catch (thrown) {
      pause();
      throw thrown;
    } finally {
      // A call that failed may still take effect.
      awaited = { node, isServer, until: performance.now() + ROLE_CHANGE_TIMEOUT_MS };
    }
  }

  function isAwaitingRole(nodes: readonly VoterCandidate[]): boolean {
    const node = nodes.find(({ name }) => name === awaited?.node);
    if (node?.isAlive && node.isServer === awaited?.isServer) awaited = undefined;
    return awaited !== undefined && performance.now() < awaited.until;
  }

  async function step(): Promise<void> {
    if (!(await isResponsible())) return observed.clear();
    // Read Raft first: a server that is in it has already announced its role to this agent.
    const servers = await raftServers(consul, signal);
    const reports = deps.reports(await deps.members.list(signal));
    const serverOf = (name: string) => {
      const address = reports.find(({ member }) => member.name === name)?.member.address;
      return servers.find((server) => hostOfRaftAddress(server.address) === address);
    };
    const nodes = withStability(reports.map((report) => toCandidate(report, serverOf(report.member.name))));
    // Raft has an extra entry while a node leaves or changes its address.
    if (isAwaitingRole(nodes) || nodes.filter(({ raft }) => raft).length !== servers.length) return;
    const change = planVoterChange(nodes, delays);
    if (!change) return;
    logger.info(`Changing Consul's voters: ${change.action} ${change.node}, because ${change.reason}`);
    const server = serverOf(change.node);
    if (change.action !== 'remove') await changeRole(change, servers);
    else if (server) await removeRaftServer(consul, server.address, signal);
  }

  await poll(
    step,
    {
      isAligned: true,
      intervalMs: POLL_INTERVAL_MS,
      onError: ({ message }) => logger.warn(`Cannot maintain Consul's voters: ${message}`),
    },
    signal,
  );
}

function toCandidate(
  { member, peer, isDown }: ReportedPeer,
  server: RaftServer | undefined,
): Omit<VoterCandidate, 'stableForMs'> {
  const isAlive = member.state === 'alive';
  return {
    name: member.name,
    zone: peer?.zone ?? '',
    isWitness: peer?.witness === true,
    isAlive,
    isServer: member.server,
    raft: server && (server.isVoter ? 'voter' : 'staging'),
    isLeader: server?.isLeader === true,
    isHealthy: isAlive && server?.isHealthy === true,
    canChangeRole: !isDown && peer !== undefined,
  };
}

/** Restarts this node's Consul agent as a server or as a client. */
export function setConsulRoleHandler(deps: {
  node: string;
  members: Pick<ConsulMembers, 'list'>;
  agent: Pick<ConsulAgent, 'setRole'>;
  /** See `consulClusterDirectory`. */
  directory: string;
}): RpcHandlers['Peer']['SetConsulRole'] {
  return async ({ server }, { signal }) => {
    const voters = (await deps.members.list(signal)).filter((each) => each.server && each.name !== deps.node);
    // A new server has no log, and must not bootstrap a cluster of its own.
    await writeJoinConfig(
      deps.directory,
      voters.map(({ address }) => address),
    );
    await deps.agent.setRole(server ? 'server' : 'client');
    return {};
  };
}

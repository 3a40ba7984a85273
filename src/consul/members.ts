import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { createSharedPoll } from '../lib/shared-poll.ts';
import type { WatchCallbacks } from './blocking.ts';
import type { ConsulClient } from './client.ts';
import {
  hasLeader,
  hostOfRaftAddress,
  raftAddress,
  raftPeers,
  raftServerNames,
  removeRaftServer,
} from './raft.ts';
import { createMemberReconnector } from './reconnect.ts';

export interface Member {
  name: string;
  address: string;
  /**
   * A node that is leaving is already `left`. A node that disappeared without leaving is `failed`.
   */
  state: 'alive' | 'failed' | 'left';
  /**
   * Whether the node is a voter: a Consul server, and so part of the quorum. False for a client
   * agent, and for a failed server that another node has replaced.
   */
  server: boolean;
}

interface MemberCallbacks extends WatchCallbacks {
  /** Called on each poll with whether Consul has a leader, or undefined if that is unknown. */
  onLeader?: (hasLeader: boolean | undefined) => void;
}

/**
 * The cluster's members according to the local agent's gossip (`/v1/agent/members`). The catalog is
 * not used for this, because it needs a leader. Errors: those of `ConsulClient.call`.
 */
export interface ConsulMembers {
  /**
   * All members, the failed and the left included, by name. An agent that restarts never learns of
   * a node that is already dead, so a Raft server that gossip does not list is added as `failed`.
   * If the catalog cannot be read, it has its stored name, or else its address as the name.
   */
  list(signal?: AbortSignal): Promise<Member[]>;
  self(signal?: AbortSignal): Promise<Member>;
  /**
   * Yields the list immediately and then after each change. It polls every second, because gossip
   * has no blocking query, and all watches share that poll. It retains its last value while the agent
   * is unreachable, returns only when `signal` aborts, and never throws.
   */
  watch(signal: AbortSignal, callbacks?: MemberCallbacks): AsyncIterable<Member[]>;
  /**
   * Returns the list that a running watch has just read, without a request. Returns undefined if
   * there is none, or if Consul has no leader.
   */
  recent(): readonly Member[] | undefined;
  /**
   * Makes the local agent leave the cluster and the quorum, and exit. It also resolves if the agent
   * exited before it could respond. Errors: `denied`, or Consul's reason for not leaving.
   */
  leave(): Promise<void>;
  /**
   * Marks a failed member as `left`, which removes it from the quorum. With `forget`, the member is
   * also removed from the list.
   */
  forceLeave(node: string, options: { forget: boolean; signal: AbortSignal }): Promise<void>;
}

const POLL_MS = 1000;

/** Raft's servers affect the list only if one has failed, so a healthy cluster reads them rarely. */
const RAFT_RECHECK_MS = 10_000;

interface MemberSample {
  members: Member[];
  /** The agent's own list, as JSON. */
  listed: string;
  raftReadAt: number;
}

/** A leaving agent responds only after it has been removed from the quorum. */
const LEAVE_TIMEOUT_MS = 30_000;

// serf's member states: 0 none, 1 alive, 2 leaving, 3 left, 4 failed.
const SERF_STATES: Record<number, Member['state']> = { 1: 'alive', 2: 'left', 3: 'left', 4: 'failed' };
const memberSchema = z.object({
  Name: z.string(),
  Addr: z.string(),
  Port: z.number().default(8301),
  Status: z.number(),
  Tags: z.record(z.string(), z.string()).nullish(),
});
type GossipMember = z.infer<typeof memberSchema>;
const membersSchema = z.array(memberSchema);
const selfSchema = z.object({ Member: memberSchema });

/** Returns the nodes that this node has stored on its disk. */
export type StoredNodes = () => readonly Pick<Member, 'name' | 'address'>[];

export function createConsulMembers(
  consul: ConsulClient,
  storedNodes: StoredNodes = () => [],
): ConsulMembers {
  const { agent } = consul.raw;

  /** Server names by Raft address. They are retained for the times without a leader. */
  const names = new Map<string, string>();

  async function gossipMembers(signal: AbortSignal | undefined): Promise<GossipMember[]> {
    const { body } = await consul.call((o) => agent.members({ ...o, wan: false }), { signal });
    const members = membersSchema.parse(body);
    // The list always contains the agent itself, unless ACLs hide the nodes from the caller.
    if (members.length === 0) {
      throw new CoveyError(
        'denied',
        `Consul at ${consul.address} returned an empty member list, so the ACL token cannot read the nodes.`,
        {
          hint: 'Check the ACL token in the peer settings.',
        },
      );
    }
    return members;
  }

  /** Returns the Raft servers that are missing from gossip, by Raft address. */
  async function forgottenServers(
    listed: readonly GossipMember[],
    peers: readonly string[],
    signal: AbortSignal | undefined,
  ) {
    const servers = new Map(
      listed.flatMap(({ Name, Addr, Tags }) => (Tags?.port ? [[raftAddress(Addr, Tags.port), Name]] : [])),
    );
    for (const [address, name] of servers) names.set(address, name);
    const missing = peers.filter((address) => !servers.has(address));
    if (missing.some((address) => !names.has(address)))
      for (const [address, name] of await raftServerNames(consul, signal)) names.set(address, name);
    const forgotten = missing.map((raft): [string, Member] => {
      const address = hostOfRaftAddress(raft);
      const name = names.get(raft) ?? storedNodes().find((node) => node.address === address)?.name;
      return [raft, { name: name ?? address, address, state: 'failed', server: true }];
    });
    // After a node changes its address, Raft briefly lists it under the old one.
    return forgotten.filter(([, { name }]) => !listed.some(({ Name }) => Name === name));
  }

  async function withRaftServers(
    listed: readonly GossipMember[],
    signal: AbortSignal | undefined,
  ): Promise<Member[]> {
    const peers = await raftPeers(consul, signal);
    const isReplaced = ({ Addr, Status, Tags }: GossipMember) =>
      SERF_STATES[Status] === 'failed' &&
      peers.length > 0 &&
      !peers.includes(raftAddress(Addr, Tags?.port ?? ''));
    const members = listed.map((each) => ({ ...toMember(each), ...(isReplaced(each) && { server: false }) }));
    const forgotten = (await forgottenServers(listed, peers, signal)).map(([, server]) => server);
    return [...members, ...forgotten].toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  const list: ConsulMembers['list'] = async (signal) => withRaftServers(await gossipMembers(signal), signal);

  const self: ConsulMembers['self'] = async (signal) => {
    // The library's type for these options has no field in common with ours, hence the cast.
    const { body } = await consul.call((o) => agent.self(o as never), { signal });
    return toMember(selfSchema.parse(body).Member);
  };

  const reconnect = createMemberReconnector(consul);
  let isLed: boolean | undefined;
  const leaderListeners = new Set<NonNullable<MemberCallbacks['onLeader']>>();

  async function readSample(previous: MemberSample | undefined, signal: AbortSignal): Promise<MemberSample> {
    const wasLed = isLed;
    // Report this first, because an agent with ACLs and no leader may delay or reject the member query.
    isLed = await hasLeader(consul, signal);
    for (const listener of leaderListeners) listener(isLed);
    const current = await gossipMembers(signal);
    const failed = current.filter(({ Status }) => SERF_STATES[Status] === 'failed');
    reconnect(failed.map(({ Addr, Port }) => raftAddress(Addr, Port)));
    const listed = JSON.stringify(current.toSorted((a, b) => (a.Name < b.Name ? -1 : 1)));
    const isSteady =
      wasLed &&
      isLed &&
      previous?.listed === listed &&
      previous.members.every(({ state }) => state !== 'failed');
    if (isSteady && performance.now() - previous.raftReadAt < RAFT_RECHECK_MS) return previous;
    return { listed, members: await withRaftServers(current, signal), raftReadAt: performance.now() };
  }

  const samples = createSharedPoll(readSample, POLL_MS);

  async function* watch(signal: AbortSignal, { onError, onRecover, onLeader }: MemberCallbacks = {}) {
    let last: Member[] | undefined;
    let failing = false;
    if (onLeader) leaderListeners.add(onLeader);
    try {
      for await (const result of samples.results(signal)) {
        // The first result may be older than this watch.
        if (last === undefined) onLeader?.(isLed);
        if ('error' in result) onError?.(result.error);
        else if (failing) onRecover?.();
        failing = 'error' in result;
        if ('error' in result) continue;
        const previous = last;
        last = result.value.members;
        if (!isDeepStrictEqual(last, previous)) yield last;
      }
    } finally {
      if (onLeader) leaderListeners.delete(onLeader);
    }
  }

  const leave: ConsulMembers['leave'] = async () => {
    try {
      await consul.putJson('/agent/leave', undefined, { timeoutMs: LEAVE_TIMEOUT_MS });
    } catch (thrown) {
      // The agent exits as it responds, so the response may be lost.
      if (await isAgentRunning()) throw thrown;
    }
  };

  const isAgentRunning = () =>
    self(AbortSignal.timeout(POLL_MS)).then(
      () => true,
      () => false, // Any error means that the agent can no longer be queried.
    );

  const forceLeave: ConsulMembers['forceLeave'] = async (node, { forget, signal }) => {
    const forgotten = await forgottenServers(
      await gossipMembers(signal),
      await raftPeers(consul, signal),
      signal,
    );
    const [address] = forgotten.find(([, { name }]) => name === node) ?? [];
    // The agent rejects force-leave for a node that it does not list.
    if (address !== undefined) {
      await removeRaftServer(consul, address, signal);
      return;
    }
    // The library's `forceLeave` cannot send `prune`.
    const path = `/agent/force-leave/${encodeURIComponent(node)}`;
    await consul.putJson(path, undefined, { query: forget ? { prune: 'true' } : {}, signal });
  };

  return {
    list,
    self,
    watch,
    recent: () => (isLed ? samples.recent()?.members : undefined),
    leave,
    forceLeave,
  };
}

function toMember({ Name, Addr, Status, Tags }: GossipMember): Member {
  return {
    name: Name,
    address: Addr,
    state: SERF_STATES[Status] ?? 'failed',
    server: Tags?.role === 'consul',
  };
}

/** Returns the leader's address, such as `10.0.0.1:8300`, or undefined while there is no leader. */
export async function consulLeaderAddress(
  consul: ConsulClient,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { body } = await consul.call((o) => consul.raw.status.leader(o as never), { signal });
  return z.string().parse(body) || undefined;
}

import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { sleep } from '../lib/sleep.ts';
import type { WatchCallbacks } from './blocking.ts';
import type { ConsulClient } from './client.ts';
import { hasLeader, hostOfRaftAddress, raftAddress, raftPeers, serverNames } from './raft.ts';

export interface Member {
  name: string;
  address: string;
  /** A node that is about to leave counts as `left`; one that went without a word is `failed`. */
  state: 'alive' | 'failed' | 'left';
  /** Whether it is a Consul server, and counts for the quorum. */
  server: boolean;
}

interface MemberCallbacks extends WatchCallbacks {
  /** Called on each poll with whether Consul has a leader, or undefined if that is unknown. */
  onLeader?: (hasLeader: boolean | undefined) => void;
}

/**
 * Who is in the cluster, by the local agent's gossip (`/v1/agent/members`) and not the catalog:
 * that needs a leader. Errors: those of ConsulClient.call.
 */
export interface Members {
  /**
   * All members, the failed and the left included, by name. An agent that restarts never learns of
   * a node that is already dead, so a Raft server that gossip does not list is added as `failed`.
   * Its name is its address if the catalog cannot be read.
   */
  list(signal?: AbortSignal): Promise<Member[]>;
  self(signal?: AbortSignal): Promise<Member>;
  /**
   * The list at once, then after each change, up to a second late: gossip has no blocking query.
   * Keeps its last value while the agent is away; ends only by `signal`, without an error.
   */
  watch(signal: AbortSignal, callbacks?: MemberCallbacks): AsyncIterable<Member[]>;
  /**
   * The local agent leaves the cluster, counts no more for the quorum, and ends. Resolves also
   * where it was gone before it could answer. Errors: `denied`, and Consul's reason not to.
   */
  leave(): Promise<void>;
  /** A failed member counts as `left`, and not for the quorum. `forget`: it is listed no more. */
  expel(node: string, options: { forget: boolean; signal: AbortSignal }): Promise<void>;
}

const POLL_MS = 1000;

/** For an agent that leaves, in milliseconds: it waits to be out of the quorum. */
const LEAVE_MS = 30_000;

// serf's member states: 0 none, 1 alive, 2 leaving, 3 left, 4 failed.
const states: Record<number, Member['state']> = { 1: 'alive', 2: 'left', 3: 'left', 4: 'failed' };
const memberSchema = z.object({
  Name: z.string(),
  Addr: z.string(),
  Status: z.number(),
  Tags: z.record(z.string(), z.string()).nullish(),
});
type GossipMember = z.infer<typeof memberSchema>;
const selfSchema = z.object({ Member: memberSchema });

export function createMembers(consul: ConsulClient): Members {
  const { agent } = consul.raw;

  /** Server names by Raft address. They are retained for the times without a leader. */
  const names = new Map<string, string>();

  async function gossipMembers(signal: AbortSignal | undefined): Promise<GossipMember[]> {
    const { body } = await consul.call((o) => agent.members({ ...o, wan: false }), { signal });
    const members = z.array(memberSchema).parse(body);
    // The agent is one itself, and leaves out what its caller may not see.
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
  async function forgottenServers(listed: readonly GossipMember[], signal: AbortSignal | undefined) {
    const servers = new Map(
      listed.flatMap(({ Name, Addr, Tags }) => (Tags?.port ? [[raftAddress(Addr, Tags.port), Name]] : [])),
    );
    for (const [address, name] of servers) names.set(address, name);
    const missing = (await raftPeers(consul, signal)).filter((address) => !servers.has(address));
    if (missing.some((address) => !names.has(address)))
      for (const [address, name] of await serverNames(consul, signal)) names.set(address, name);
    const forgotten = missing.map((raft): [string, Member] => {
      const address = hostOfRaftAddress(raft);
      return [raft, { name: names.get(raft) ?? address, address, state: 'failed', server: true }];
    });
    // A node that has changed its address is in Raft by the old one for a moment.
    return forgotten.filter(([, { name }]) => !listed.some(({ Name }) => Name === name));
  }

  const list: Members['list'] = async (signal) => {
    const listed = await gossipMembers(signal);
    const forgotten = (await forgottenServers(listed, signal)).map(([, server]) => server);
    return [...listed.map(member), ...forgotten].toSorted((a, b) => (a.name < b.name ? -1 : 1));
  };

  const self: Members['self'] = async (signal) => {
    // The library's type of these options has no field in common with ours.
    const { body } = await consul.call((o) => agent.self(o as never), { signal });
    return member(selfSchema.parse(body).Member);
  };

  async function* watch(signal: AbortSignal, { onError, onRecover, onLeader }: MemberCallbacks = {}) {
    let last: string | undefined;
    let failing = false;
    while (!signal.aborted) {
      try {
        // First, because an agent with ACLs and without a leader may refuse to list the members.
        onLeader?.(await hasLeader(consul, signal));
        const members = await list(signal);
        if (failing) onRecover?.();
        failing = false;
        const content = JSON.stringify(members);
        if (content !== last) {
          last = content;
          yield members;
        }
      } catch (error) {
        if (signal.aborted) return;
        failing = true;
        onError?.(asCoveyError(error));
      }
      await sleep(POLL_MS, signal);
    }
  }

  const leave: Members['leave'] = async () => {
    try {
      await consul.putJson('/agent/leave', undefined, { timeoutMs: LEAVE_MS });
    } catch (thrown) {
      // The agent ends with its answer, which may be lost with it.
      if (await answers()) throw thrown;
    }
  };

  const answers = () =>
    self(AbortSignal.timeout(POLL_MS)).then(
      () => true,
      () => false, // whatever the reason is, it cannot be asked any more
    );

  const expel: Members['expel'] = async (node, { forget, signal }) => {
    const forgotten = await forgottenServers(await gossipMembers(signal), signal);
    const [address] = forgotten.find(([, { name }]) => name === node) ?? [];
    // The agent rejects force-leave for a node that it does not list.
    if (address !== undefined) {
      await consul.deletePath('/operator/raft/peer', { query: { address }, signal });
      return;
    }
    // The library's `forceLeave` cannot send `prune`.
    const path = `/agent/force-leave/${encodeURIComponent(node)}`;
    await consul.putJson(path, undefined, { query: forget ? { prune: 'true' } : {}, signal });
  };

  return { list, self, watch, leave, expel };
}

function member({ Name, Addr, Status, Tags }: GossipMember): Member {
  return { name: Name, address: Addr, state: states[Status] ?? 'failed', server: Tags?.role === 'consul' };
}

/** Address of the leader, `10.0.0.1:8300`; undefined while there is none. */
export async function leaderOf(consul: ConsulClient, signal: AbortSignal): Promise<string | undefined> {
  const { body } = await consul.call((o) => consul.raw.status.leader(o as never), { signal });
  return z.string().parse(body) || undefined;
}

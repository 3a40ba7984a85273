import type { NodeGossip } from '../../cluster/node-gossip.ts';
import type { ConsulMembers } from '../../consul/members.ts';
import {
  createGossip,
  exchangeRound,
  type GossipContact,
  type GossipRequestMessage,
  type GossipTransport,
  newsRound,
  randomSample,
} from '../../gossip/gossip.ts';
import { createGossipReplica } from '../../gossip/replica.ts';
import { encodeGossipRequest, gossipReplyTime, parseGossipReply } from '../../gossip/wire.ts';
import { NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import { programCommit } from '../../lib/commit.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { memoizeUntilAwait } from '../../lib/memoize.ts';
import { sleep } from '../../lib/sleep.ts';
import { withTimeout } from '../../lib/timeout.ts';
import { version } from '../../lib/version.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import { createFactPublisher } from '../../observed/node-facts.ts';
import type { PeerChannels } from '../../rpc/channels.ts';
import { connectionTo } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';
import { createPeerClocks } from './clocks.ts';
import { createNodeContacts, reachFacts } from './contacts.ts';
import { createGossipPeers } from './peers.ts';

/** The average time between two exchanges. Each delay is 0.5 to 1.5 times this. */
const ROUND_INTERVAL_MS = 1_000;

/** The minimum time between two broadcasts of changes. Changes in between are batched. */
const BROADCAST_INTERVAL_MS = 50;

/** The number of unreachable nodes tried in each round, so that a recovery is noticed quickly. */
const UNREACHABLE_NODES_PER_ROUND = 2;

/** A live peer responds within milliseconds, and the next round retries anyway. */
const EXCHANGE_TIMEOUT_MS = 2_000;

/** The number of consecutive failed exchanges with a node before a warning is logged. */
const FAILURES_UNTIL_WARNING = 10;

/** A node that was partitioned for longer than this receives the other nodes' complete states. */
const TOMBSTONE_RETENTION_MS = 3_600_000;
/** Must outlast any partition, or a returning node would bring back nodes that have since left. */
const DEPARTED_RETENTION_MS = 7 * 24 * 3_600_000;

/** Receives all gossip traffic, for measurements. */
export interface GossipCounter {
  conversations(ended: readonly GossipContact[]): void;
  countRequest(request: GossipRequestMessage): void;
}

export function createNodeGossip(deps: {
  node: string;
  members: Pick<ConsulMembers, 'watch'>;
  channels: PeerChannels;
  port: number;
  logger: Logger;
  /** Set whenever gossip or the list of members has changed. */
  changed: Pick<Watched<void>, 'set'>;
  /** The node's `witness` setting. */
  witness?: boolean;
  zone?: string | undefined;
  counter?: GossipCounter;
  /** Called when the comparison with the other nodes' clocks has a different result. */
  onClock?: () => void;
  /** The average time between two exchanges, in milliseconds. */
  round?: number;
}): NodeGossip {
  const { node, logger, changed, counter, round = ROUND_INTERVAL_MS } = deps;
  const peerFact = {
    version,
    commit: programCommit(),
    architecture: NODE_ARCHITECTURE,
    ...(deps.witness && { witness: true }),
    ...(deps.zone && { zone: deps.zone }),
  };
  const random = Math.random;
  const replica = createGossipReplica({
    node,
    random,
    incarnation: Date.now(),
    now: Date.now,
    keepTombstones: TOMBSTONE_RETENTION_MS,
    keepGone: DEPARTED_RETENTION_MS,
  });
  const gossip = createGossip({ replica, random });
  const peers = createGossipPeers({ node, states: replica.states, now: Date.now });
  const clocks = createPeerClocks({ node });
  const address = async (name: string) => peers.addressOf(name);
  /** Sends gossip with the `Peer.Gossip` RPC. */
  const transport: GossipTransport = {
    send: async (name, request, signal) => {
      const peer = await connectionTo({ ...deps, address }, name);
      const startedAt = performance.now();
      const reply = await withTimeout(EXCHANGE_TIMEOUT_MS, signal, (until) =>
        peer.call(peerMethods.Gossip, encodeGossipRequest(request), {
          signal: until,
          deadline: EXCHANGE_TIMEOUT_MS,
        }),
      );
      clocks.recordReply(name, gossipReplyTime(reply), performance.now() - startedAt);
      return parseGossipReply(reply);
    },
  };
  const rounds = { gossip, transport, random };
  const contacts = createNodeContacts(Date.now);
  const { publish } = createFactPublisher((key, value) => {
    replica.write(key, value);
    noteChange();
  });
  const replicaChanged = createWatched<void>(undefined);
  let revision = replica.revision();
  let lastClockResult = '';
  let hasLeader: boolean | undefined;

  /** Triggers a broadcast if the replica has changed. */
  function noteChange(): void {
    if (replica.revision() === revision) return;
    revision = replica.revision();
    replicaChanged.set();
  }

  function recordExchanges(conversations: readonly GossipContact[]): void {
    counter?.conversations(conversations);
    for (const { node: name, error } of conversations) {
      const { failures } = contacts.note(name, error);
      // Brief failures are normal. A persistent one is logged once.
      if (failures === FAILURES_UNTIL_WARNING)
        logger.warn({ target: name }, `Cannot exchange gossip with ${name}: ${asCoveyError(error).message}`);
    }
    publish('reach', reachFacts(contacts));
    const { wrong, witnesses } = clocks.compare();
    const clockResult = JSON.stringify([wrong, witnesses > 0]);
    if (clockResult !== lastClockResult) deps.onClock?.();
    lastClockResult = clockResult;
    noteChange();
  }

  /** Does not await the replies, because an unresponsive node would delay the next round. */
  async function runExchanges(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const name of peers.departed()) replica.remove(name);
      replica.collect();
      noteChange();
      const unreachable = [...new Set([...contacts.failing(), ...peers.failed()])];
      const retried = randomSample(unreachable, UNREACHABLE_NODES_PER_ROUND, random);
      void exchangeRound(rounds, [...peers.others().keys()], signal, retried).then(recordExchanges);
      await sleep(round * (0.5 + random()), signal);
    }
  }

  async function runBroadcasts(signal: AbortSignal): Promise<void> {
    for await (const _ of replicaChanged.changes(signal)) {
      changed.set();
      void newsRound(rounds, [...peers.others().keys()], signal).then(recordExchanges);
      await sleep(BROADCAST_INTERVAL_MS, signal);
    }
  }

  async function watchMembers(signal: AbortSignal): Promise<void> {
    const callbacks = {
      onLeader: (current: boolean | undefined) => {
        if (current === hasLeader) return;
        hasLeader = current;
        changed.set();
      },
      onError: () => {
        if (peers.isConsulReachable()) changed.set();
        peers.lost();
      },
      onRecover: () => {
        const last = peers.members();
        if (last) peers.update(last);
        changed.set();
      },
    };
    for await (const list of deps.members.watch(signal, callbacks)) {
      peers.update(list);
      const present = list.filter(({ state }) => state !== 'left').map(({ name }) => name);
      deps.channels.retainOnly(present);
      contacts.keep(new Set(present));
      clocks.retainOnly(new Set(present));
      const own = list.find(({ name }) => name === node);
      if (own) publish('peer', new Map([[undefined, { ...peerFact, address: own.address }]]));
      changed.set();
    }
  }

  return {
    states: replica.states,
    members: peers.members,
    isConsulReachable: peers.isConsulReachable,
    consulHasLeader: () => hasLeader,
    contacts: contacts.all,
    toLocalTime: clocks.toLocalTime,
    // Until Consul has listed the members, assume that there are other nodes.
    clock: memoizeUntilAwait(() => ({
      ...clocks.compare(),
      hasOthers: !peers.members() || peers.others().size > 0,
    })),
    publish,
    leave: () => {
      replica.leave();
      noteChange();
    },
    handleRequest: (request) => {
      counter?.countRequest(request);
      const reply = gossip.receive(request);
      noteChange();
      return reply;
    },
    run: async (signal) => {
      await Promise.all([runExchanges(signal), runBroadcasts(signal), watchMembers(signal)]);
    },
  };
}

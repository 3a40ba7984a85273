import type { Member, Members } from '../../consul/members.ts';
import {
  type Contact as Conversation,
  createGossip,
  exchangeRound,
  newsRound,
  type Reply,
  type Request,
  sample,
  type Transport,
} from '../../gossip/gossip.ts';
import type { NodeState } from '../../gossip/node-state.ts';
import { createReplica } from '../../gossip/replica.ts';
import { parseReply, timeIn, wireRequest } from '../../gossip/wire.ts';
import { programCommit } from '../../lib/commit.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleep } from '../../lib/sleep.ts';
import { version } from '../../lib/version.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import { createTeller, type Teller } from '../../observed/told.ts';
import type { Channels } from '../../rpc/channels.ts';
import { connectionTo } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';
import type { ClockStanding } from '../../volumes/purge.ts';
import { type Clocks, createClocks } from './clocks.ts';
import { type Contact, createContacts, reachFacts } from './contacts.ts';
import { createGossipPeers } from './peers.ts';

/** From one exchange to the next, in milliseconds, half as long to half as long again. */
const ROUND = 1_000;

/** From one sending of news to the next; what comes in between goes together. */
const NEWS_PAUSE = 50;

/** So many silent nodes are tried in each round: it is seen soon when one is back. */
const RETRIED = 2;

/** A peer that lives answers in milliseconds, and there is a next round. */
const DEADLINE = 2_000;

/** Conversations with a node that fail in a row before it is said. */
const PERSISTS = 10;

/** Who was cut off for longer gets the states of others whole. */
const KEEP_TOMBSTONES = 3_600_000;
/** Longer than somebody is cut off, and then comes back with what has left meanwhile. */
const KEEP_GONE = 7 * 24 * 3_600_000;

/** Is told what is said, for whoever counts it. */
export interface GossipCounter {
  conversations(ended: readonly Conversation[]): void;
  heard(request: Request): void;
}

/** What this node tells the others and hears of them. */
export interface NodeGossip {
  states(): ReadonlyMap<string, NodeState>;
  /** Members as Consul said last, undefined before it said anything; and whether it answers now. */
  members(): readonly Member[] | undefined;
  consulAnswers(): boolean;
  /** Returns undefined if the local Consul agent cannot be queried. */
  consulHasLeader(): boolean | undefined;
  contacts(): ReadonlyMap<string, Contact>;
  /** When something was that a node has dated, by this node's clock; 0: not known. */
  dated: Clocks['dated'];
  /** What the others' clocks say of this node's. */
  clock(): ClockStanding;
  /** Tells all nodes, soon. */
  tell: Teller['tell'];
  leave(): void;
  hear(request: Request): Reply;
  run(signal: AbortSignal): Promise<void>;
}

export function createNodeGossip(deps: {
  node: string;
  members: Pick<Members, 'watch'>;
  channels: Channels;
  port: number;
  logger: Logger;
  /** Is set when anything that it knows has changed. */
  changed: Pick<Watched<void>, 'set'>;
  counter?: GossipCounter;
  /** Is told when the others' clocks begin to contradict this node's, or no longer do. */
  onClock?: () => void;
  /** In milliseconds. */
  round?: number;
}): NodeGossip {
  const { node, logger, changed, counter, round = ROUND } = deps;
  const commit = programCommit();
  const random = Math.random;
  const replica = createReplica({
    node,
    random,
    incarnation: Date.now(),
    now: Date.now,
    keepTombstones: KEEP_TOMBSTONES,
    keepGone: KEEP_GONE,
  });
  const gossip = createGossip({ replica, random });
  const peers = createGossipPeers({ node, states: replica.states, now: Date.now });
  const clocks = createClocks({ node });
  const address = async (name: string) => peers.addressOf(name);
  /** By `Peer.Gossip`. */
  const transport: Transport = {
    send: async (name, request, signal) => {
      const peer = await connectionTo({ ...deps, address }, name);
      const until = AbortSignal.any([signal, AbortSignal.timeout(DEADLINE)]);
      const options = { signal: until, deadline: DEADLINE };
      const began = performance.now();
      const answer = await peer.call(peerMethods.Gossip, wireRequest(request), options);
      clocks.heard(name, timeIn(answer), performance.now() - began);
      return parseReply(answer);
    },
  };
  const rounds = { gossip, transport, random };
  const contacts = createContacts(Date.now);
  const { tell } = createTeller((key, value) => {
    replica.write(key, value);
    noteChange();
  });
  const held = createWatched<void>(undefined);
  let revision = replica.revision();
  let judged = '';
  let hasLeader: boolean | undefined;

  /** Has others told, if anything is held that was not before. */
  function noteChange(): void {
    if (replica.revision() === revision) return;
    revision = replica.revision();
    held.set();
  }

  function note(conversations: readonly Conversation[]): void {
    counter?.conversations(conversations);
    for (const { node: name, error } of conversations) {
      const { failures } = contacts.note(name, error);
      // A second without an answer is nothing; what does not go away is said once.
      if (failures === PERSISTS)
        logger.warn({ node: name }, `Cannot exchange gossip with ${name}: ${asCoveyError(error).message}`);
    }
    tell('reach', reachFacts(contacts));
    const { wrong, witnesses } = clocks.standing();
    const judgement = JSON.stringify([wrong, witnesses > 0]);
    if (judgement !== judged) deps.onClock?.();
    judged = judgement;
    noteChange();
  }

  /** Nobody waits for an answer: one that does not come would hold up the next round. */
  async function exchanges(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const name of peers.departed()) replica.remove(name);
      replica.collect();
      noteChange();
      const silent = [...new Set([...contacts.failing(), ...peers.failed()])];
      const besides = sample(silent, RETRIED, random);
      void exchangeRound(rounds, [...peers.others().keys()], signal, besides).then(note);
      await sleep(round * (0.5 + random()), signal);
    }
  }

  async function news(signal: AbortSignal): Promise<void> {
    for await (const _ of held.changes(signal)) {
      changed.set();
      void newsRound(rounds, [...peers.others().keys()], signal).then(note);
      await sleep(NEWS_PAUSE, signal);
    }
  }

  async function members(signal: AbortSignal): Promise<void> {
    const callbacks = {
      onLeader: (current: boolean | undefined) => {
        if (current === hasLeader) return;
        hasLeader = current;
        changed.set();
      },
      onError: () => {
        if (peers.answers()) changed.set();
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
      deps.channels.keep(present);
      contacts.keep(new Set(present));
      clocks.keep(new Set(present));
      const own = list.find(({ name }) => name === node);
      if (own) tell('peer', new Map([[undefined, { version, commit, address: own.address }]]));
      changed.set();
    }
  }

  return {
    states: replica.states,
    members: peers.members,
    consulAnswers: peers.answers,
    consulHasLeader: () => hasLeader,
    contacts: contacts.all,
    dated: clocks.dated,
    // Before Consul has said who there is somebody may be.
    clock: () => ({
      ...clocks.standing(),
      hasOthers: !peers.members() || [...peers.others().keys()].some(clocks.tells),
    }),
    tell,
    leave: () => {
      replica.leave();
      noteChange();
    },
    hear: (request) => {
      counter?.heard(request);
      const reply = gossip.receive(request);
      noteChange();
      return reply;
    },
    run: async (signal) => {
      await Promise.all([exchanges(signal), news(signal), members(signal)]);
    },
  };
}

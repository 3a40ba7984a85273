import { deltaFor, type NodeDelta } from './delta.ts';
import { deltaBytes, entryBytes, type GossipStamp, stampBytes } from './node-state.ts';
import type { GossipReplica } from './replica.ts';

/** The stamps of the node states that the sender has. */
export interface GossipDigest {
  readonly stamps: readonly GossipStamp[];
  /** False if not all stamps fit. The digest then has a different subset each time. */
  readonly whole: boolean;
}

/**
 * `syn` starts an exchange, and `deltas` finishes it with the entries that the reply requested.
 * `news` pushes recent changes, which the receiver forwards.
 */
export type GossipRequestMessage =
  | { readonly kind: 'syn'; readonly digest: GossipDigest }
  | { readonly kind: 'deltas'; readonly deltas: readonly NodeDelta[] }
  | { readonly kind: 'news'; readonly deltas: readonly NodeDelta[] };

/**
 * The deltas that the requester is missing, and the responder's stamps for the nodes on which the
 * requester is ahead.
 */
export interface GossipReplyMessage {
  readonly want: readonly GossipStamp[];
  readonly deltas: readonly NodeDelta[];
}

export interface GossipTransport {
  /** Returns the reply. The request may have arrived even if the call fails or is aborted. */
  send(node: string, request: GossipRequestMessage, signal: AbortSignal): Promise<GossipReplyMessage>;
}

/** The size limit, applied separately to a digest, a reply's stamps, and a message's deltas. */
export const MAX_GOSSIP_MESSAGE_BYTES = 32 * 1024;

/** The share of that limit for news, which goes to several nodes. Exchanges deliver the rest. */
const NEWS_SHARE = 0.5;

/**
 * The protocol between two nodes: the three Scuttlebutt messages, and news. These functions only
 * create and process messages, so rounds can send them over any transport.
 */
export interface Gossip {
  syn(): GossipRequestMessage;
  /** Returns the changes since the last call, for other nodes to forward, or undefined if none. */
  news(): GossipRequestMessage | undefined;
  receive(request: GossipRequestMessage): GossipReplyMessage;
  /**
   * Processes a reply. Returns a request with the deltas that the other node still needs, if any.
   */
  handleReply(reply: GossipReplyMessage): GossipRequestMessage | undefined;
}

export function createGossip(deps: { replica: GossipReplica; random: Random; limit?: number }): Gossip {
  const { replica, random, limit = MAX_GOSSIP_MESSAGE_BYTES } = deps;

  /** If not all stamps fit, starts at a random position, so that every node is included soon. */
  function makeDigest(): GossipDigest {
    const stamps = [...replica.states().values()].map(({ stamp }) => stamp);
    const fitting = withinLimit(stamps);
    if (fitting.length === stamps.length) return { stamps, whole: true };
    const start = Math.floor(random() * stamps.length);
    return { stamps: withinLimit([...stamps.slice(start), ...stamps.slice(0, start)]), whole: false };
  }

  let last: { revision: number; digest: GossipDigest } | undefined;

  function digest(): GossipDigest {
    const revision = replica.revision();
    if (!last?.digest.whole || last.revision !== revision) last = { revision, digest: makeDigest() };
    return last.digest;
  }

  function withinLimit(stamps: readonly GossipStamp[]): readonly GossipStamp[] {
    let remainingBytes = limit;
    const end = stamps.findIndex((stamp) => {
      remainingBytes -= stampBytes(stamp);
      return remainingBytes < 0;
    });
    return end < 0 ? stamps : stamps.slice(0, end);
  }

  /**
   * Returns complete deltas node by node, in random order, until the limit is reached. At most one
   * delta is truncated, no node's changes delay another's, and a receiver that is far behind gets
   * different nodes from different senders.
   */
  function deltasFor(outdated: readonly GossipStamp[], maxBytes = limit): NodeDelta[] {
    const deltas: NodeDelta[] = [];
    let remainingBytes = maxBytes;
    for (const theirs of randomSample(outdated, outdated.length, random)) {
      const state = replica.states().get(theirs.node);
      const delta = state && deltaFor(state, theirs, remainingBytes);
      if (!delta) continue;
      deltas.push(delta);
      remainingBytes -=
        deltaBytes(delta.stamp) + delta.entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    }
    return deltas;
  }

  return {
    syn: () => ({ kind: 'syn', digest: digest() }),

    news: () => {
      const deltas = deltasFor([...replica.drainChanges().values()], limit * NEWS_SHARE);
      return deltas.length === 0 ? undefined : { kind: 'news', deltas };
    },

    receive: (request) => {
      if (request.kind === 'syn') {
        const { ahead, behind } = replica.compare(request.digest.stamps, request.digest.whole);
        return { want: withinLimit(behind), deltas: deltasFor(ahead) };
      }
      const gaps = replica.apply(request.deltas, { news: request.kind === 'news' });
      return { want: withinLimit(gaps), deltas: [] };
    },

    handleReply: ({ want, deltas }) => {
      replica.apply(deltas, { news: false });
      const requested = replica.compare(want, false).ahead;
      const missing = deltasFor(requested);
      return missing.length === 0 ? undefined : { kind: 'deltas', deltas: missing };
    },
  };
}

export interface GossipContact {
  node: string;
  error?: unknown;
}

export interface GossipRoundDeps {
  gossip: Gossip;
  transport: GossipTransport;
  random: Random;
}

const FANOUT = 1;

/**
 * Returns the number of nodes to which each node forwards news. Without message loss, news reaches
 * all n nodes with probability e^(-e^-2), or 87%, and otherwise all but one or two. Exchanges
 * deliver it to the rest.
 */
export function newsFanout(nodes: number): number {
  return Math.ceil(Math.log(Math.max(nodes, 1))) + 2;
}

/** Runs an exchange with a random node, and with each node in `extraNodes`. Never rejects. */
export async function exchangeRound(
  { gossip, transport, random }: GossipRoundDeps,
  others: readonly string[],
  signal: AbortSignal,
  extraNodes: readonly string[] = [],
): Promise<GossipContact[]> {
  const chosen = [...new Set([...randomSample(others, FANOUT, random), ...extraNodes])];
  return Promise.all(
    chosen.map((node) => runExchange(gossip, transport, { node, request: gossip.syn() }, signal)),
  );
}

/** Pushes the changes since the last call, if any, to random nodes. Never rejects. */
export async function newsRound(
  { gossip, transport, random }: GossipRoundDeps,
  others: readonly string[],
  signal: AbortSignal,
): Promise<GossipContact[]> {
  const request = gossip.news();
  if (request === undefined) return [];
  const chosen = randomSample(others, newsFanout(others.length + 1), random);
  return Promise.all(chosen.map((node) => runExchange(gossip, transport, { node, request }, signal)));
}

async function runExchange(
  gossip: Gossip,
  transport: GossipTransport,
  { node, request }: { node: string; request: GossipRequestMessage },
  signal: AbortSignal,
): Promise<GossipContact> {
  try {
    const followUp = gossip.handleReply(await transport.send(node, request, signal));
    if (followUp) await transport.send(node, followUp, signal);
    return { node };
  } catch (error) {
    // The caller reports the error if it matters. The next round tries again.
    return { node, error };
  }
}

/** Returns a number from 0 (inclusive) to 1 (exclusive). */
export type Random = () => number;

/** Returns a uniform random sample of at most `count` items, in random order. */
export function randomSample<T>(items: readonly T[], count: number, random: Random): T[] {
  const rest = [...items];
  const size = Math.min(count, rest.length);
  for (let index = 0; index < size; index++) {
    const other = index + Math.floor(random() * (rest.length - index));
    [rest[index], rest[other]] = [rest[other] as T, rest[index] as T];
  }
  return rest.slice(0, size);
}

import { hash } from 'node:crypto';
import type { NodeGossip } from '../../../cluster/node-gossip.ts';
import type { Fact } from '../../../observed/facts.ts';
import { type PublishedFacts, publishedFactsOf } from '../../../observed/node-facts.ts';
import type { ClusterEvent } from '../detect/cluster-event.ts';
import { type ClusterObservation, lostNodes, presentMembers } from '../detect/observation.ts';

/** The events that only the affected node sends. */
const SELF_REPORTED = ['container.', 'replication.', 'data.', 'reach.', 'consul.', 'quarantine.'];

/** How long, and for how many events, a node is ready to replace the sender. */
const STANDBY_MS = 180_000;
const MAX_STANDBY_EVENTS = 2_000;

const RECEIPT_RETENTION_MS = 120_000;
const MAX_RECEIPTS = 1_000;

/** How far apart two nodes may observe the same event. Each node polls for problems every 30 s. */
const toleranceMsOf = ({ kind }: ClusterEvent): number => (kind.startsWith('problem.') ? 60_000 : 10_000);

/** An event for the channel at one position of the `webhooks` setting. */
export interface ChannelEvent {
  event: ClusterEvent;
  channel: number;
}

/** An event that another node is expected to send. */
interface StandbyEvent extends ChannelEvent {
  key: string;
  sender: string;
  senderStartedAt: number;
  /** The earlier senders, which were lost or restarted. */
  failed: readonly string[];
}

/**
 * Decides which events this node sends. The sender publishes a receipt for each delivery by gossip.
 * The other nodes retain the event until then, and the next one sends it if the sender dies.
 */
export interface SenderElection {
  /** Call after each observation, with its events. Returns the new and earlier events to send. */
  select(seen: ClusterObservation, events: readonly ChannelEvent[]): ChannelEvent[];
  /** Publishes the receipts for delivered events. */
  confirm(events: readonly ChannelEvent[]): void;
  /** Call when the setting changes, with the new position of each channel, or -1 if it was removed. */
  moveChannels(positions: readonly number[]): void;
}

export function createSenderElection(
  gossip: Pick<NodeGossip, 'states' | 'publish'>,
  now: () => number = Date.now,
): SenderElection {
  let standby: StandbyEvent[] = [];
  const receipts = new Map<string, Fact<'receipt'> & { expiresAt: number }>();
  let receiptCount = 0;

  function notifierOf(node: string): PublishedFacts['notifier'] {
    const state = gossip.states().get(node);
    return state && publishedFactsOf(state).notifier;
  }

  function expireReceipts(): void {
    const expired = [...receipts].filter(([, { expiresAt }]) => expiresAt <= now());
    for (const [slot] of expired) receipts.delete(slot);
    if (expired.length > 0) gossip.publish('receipt', receipts);
  }

  function select(seen: ClusterObservation, events: readonly ChannelEvent[]): ChannelEvent[] {
    expireReceipts();
    if (events.length + standby.length === 0) return [];
    const others = [...gossip.states()].filter(([node]) => node !== seen.self);
    const delivered = Map.groupBy(
      others.flatMap(([, state]) => publishedFactsOf(state).receipts),
      ({ key }) => key,
    );
    const isDelivered = (key: string, event: ClusterEvent): boolean =>
      (delivered.get(key) ?? []).some(({ at }) => Math.abs(at - event.at) < toleranceMsOf(event));
    const candidates = senderCandidates(seen, notifierOf);
    const own: ChannelEvent[] = [];
    const earlier = standby;
    standby = [];

    function assign({ event, channel }: ChannelEvent, key: string, failed: readonly string[]): void {
      const sender = senderOf(
        event,
        candidates.filter(({ name }) => !failed.includes(name)),
      );
      if (sender === undefined || sender.name === seen.self) own.push({ event, channel });
      else
        standby.push({ event, channel, key, failed, sender: sender.name, senderStartedAt: sender.startedAt });
    }

    for (const each of earlier) {
      const { event, key, sender, senderStartedAt, failed } = each;
      if (isDelivered(key, event) || seen.at - event.at > STANDBY_MS) continue;
      if (candidates.some(({ name, startedAt }) => name === sender && startedAt === senderStartedAt))
        standby.push(each);
      else assign(each, key, [...failed, sender]);
    }
    for (const each of events) {
      const key = receiptKeyOf(each);
      if (!isSentByOrigin(each.event)) {
        if (!isDelivered(key, each.event)) assign(each, key, []);
      } else if (each.event.node === seen.self) own.push(each);
    }
    standby = standby.slice(-MAX_STANDBY_EVENTS);
    return own;
  }

  return {
    select,
    moveChannels: (positions) => {
      standby = standby
        .map((each) => ({ ...each, channel: positions[each.channel] ?? -1 }))
        .filter(({ channel }) => channel >= 0);
    },
    confirm: (events) => {
      const shared = events.filter(({ event }) => !isSentByOrigin(event));
      const expiresAt = now() + RECEIPT_RETENTION_MS;
      // Slots are reused, which limits the number of gossip entries and their tombstones.
      for (const each of shared)
        receipts.set(`${receiptCount++ % MAX_RECEIPTS}`, {
          key: receiptKeyOf(each),
          at: each.event.at,
          expiresAt,
        });
      if (shared.length > 0) gossip.publish('receipt', receipts);
    },
  };
}

const isSentByOrigin = ({ kind, node }: ClusterEvent): boolean =>
  node !== undefined && [...SELF_REPORTED, 'operation.'].some((group) => kind.startsWith(group));

/** Identifies an event by the fields that are the same on all nodes. */
function receiptKeyOf({ event: { kind, app, node, details }, channel }: ChannelEvent): string {
  const identity = [channel, kind, app, node, kind === 'node.lost' ? {} : details];
  return hash('sha256', JSON.stringify(identity), 'base64url').slice(0, 12);
}

interface SenderCandidate {
  name: string;
  startedAt: number;
}

/** Returns the nodes that can send notifications, sorted by name. */
function senderCandidates(
  seen: ClusterObservation,
  notifierOf: (node: string) => PublishedFacts['notifier'],
): SenderCandidate[] {
  const lost = lostNodes(seen);
  return presentMembers(seen)
    .map(({ name }) => name)
    .toSorted()
    .flatMap((name) => {
      const notifier = notifierOf(name);
      return notifier?.hasChannels && !lost.has(name) ? [{ name, startedAt: notifier.startedAt }] : [];
    });
}

function senderOf(
  { kind, node }: ClusterEvent,
  candidates: readonly SenderCandidate[],
): SenderCandidate | undefined {
  // A peer that started during a problem would report it again.
  if (kind.startsWith('problem.')) return candidates.toSorted((a, b) => a.startedAt - b.startedAt)[0];
  return candidates.find(({ name }) => !(kind.startsWith('node.') && name === node));
}

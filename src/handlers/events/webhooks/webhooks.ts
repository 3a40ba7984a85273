import { randomUUID } from 'node:crypto';
import type { NodeGossip } from '../../../cluster/node-gossip.ts';
import type { OperationEvent } from '../../../engine/operations/log.ts';
import type { NotificationResult } from '../../../generated/covey/v1/NotificationResult.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { createWatched } from '../../../lib/watched.ts';
import { type ClusterEventDeps, watchClusterEvents } from '../cluster-events.ts';
import { type ClusterEvent, createClusterEvent, matchesEventFilter } from '../detect/cluster-event.ts';
import { isReportedOperation, operationFinishedEvent, operationStartedEvent } from '../detect/operations.ts';
import type { Webhook } from './channels.ts';
import type { WebhookMessage } from './formats.ts';
import { pageOfEvent } from './links.ts';
import { createWebhookQueue, type WebhookQueue } from './queue.ts';
import { type ChannelEvent, createSenderElection } from './sender.ts';

/** Sends cluster events to the configured webhooks and mail servers. */
export interface Webhooks {
  /** Reports a phase of an operation that this node coordinates. Never blocks and never throws. */
  operation(phase: OperationEvent): void;
  /** Sends the events that this node is responsible for, until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
  /** Sends a test message to each receiver once, bypassing its filter and its queue. */
  sendTest(signal: AbortSignal): Promise<NotificationResult[]>;
  /** Replaces the receivers. Those that remain retain their queued messages. */
  replace(webhooks: readonly Webhook[]): void;
}

interface ReceiverQueue extends WebhookQueue<WebhookMessage & ChannelEvent> {
  removed: AbortController;
  running?: Promise<void>;
}

interface WebhooksDeps extends ClusterEventDeps {
  gossip: Pick<NodeGossip, 'states' | 'publish'>;
  logger: Logger;
  /** Returns where a browser can open the web UI, if it can. */
  uiOrigin(): string | undefined;
}

export function createWebhooks(deps: WebhooksDeps, initial: readonly Webhook[]): Webhooks {
  const { node, gossip, logger } = deps;
  const startedAt = Date.now();
  const election = createSenderElection(gossip);
  const hooks = createWatched(initial);
  const queues = new Map<Webhook, ReceiverQueue>();
  let sending: Promise<unknown> | undefined;
  let observesRecords = false;

  /** Other nodes must not rely on this one as the sender until it can detect record changes. */
  function announce(): void {
    const hasChannels = queues.size > 0 && observesRecords;
    gossip.publish('notifier', new Map([[undefined, { startedAt, hasChannels }]]));
  }

  function replace(next: readonly Webhook[]): void {
    for (const [hook, { removed }] of queues) {
      if (next.includes(hook)) continue;
      removed.abort();
      queues.delete(hook);
    }
    for (const hook of next) {
      if ('error' in hook || queues.has(hook)) continue;
      const queue = createWebhookQueue<WebhookMessage & ChannelEvent>(hook.channel, logger, election.confirm);
      queues.set(hook, { ...queue, removed: new AbortController() });
    }
    election.moveChannels(hooks.get().map((hook) => next.indexOf(hook)));
    hooks.set(next);
  }
  replace(initial);

  async function runQueues(signal: AbortSignal): Promise<void> {
    for await (const _ of hooks.changes(signal)) {
      announce();
      for (const queue of queues.values())
        queue.running ??= queue.run(AbortSignal.any([signal, queue.removed.signal]));
    }
    await Promise.all([...queues.values()].map(({ running }) => running));
  }

  const forChannels = (event: ClusterEvent): ChannelEvent[] =>
    hooks
      .get()
      .flatMap((hook, channel) =>
        'filter' in hook && matchesEventFilter(hook.filter, event) ? [{ event, channel }] : [],
      );

  function enqueue(events: readonly ChannelEvent[]): void {
    for (const { event, channel } of events) {
      const hook = hooks.get()[channel];
      if (hook) queues.get(hook)?.push({ ...messageOf(event, deps), event, channel });
    }
  }

  const publish = (event: ClusterEvent): void => enqueue(forChannels(event));

  return {
    replace,
    sendTest: async (signal) => {
      if (hooks.get().length > 0)
        return await Promise.all(hooks.get().map((hook) => testWebhook(hook, deps, signal)));
      const hint =
        'Add a receiver with `covey cluster config set webhooks.NAME`. See docs/guides/notifications.md, "Add a webhook".';
      return [{ node, error: `${node} has no webhooks or email settings.`, hint }];
    },
    operation: ({ app, kind, requestId: id, by, phase, durationMs: elapsedMs = 0, error }) => {
      if (!isReportedOperation(kind)) return;
      const operation = { app, operation: kind, id, by, coordinator: node };
      if (phase === 'started') publish(operationStartedEvent(operation, Date.now()));
      else
        publish(
          operationFinishedEvent(
            { ...operation, outcome: phase, elapsedMs, error: error?.message },
            Date.now(),
          ),
        );
    },
    run: async (signal) => {
      // The queues keep running if the loop below fails and `run` is called again.
      sending ??= runQueues(signal);
      for await (const _ of hooks.changes(signal)) {
        if (queues.size === 0) continue;
        for await (const { events, seen } of watchClusterEvents(deps, signal)) {
          if (queues.size === 0) break;
          if (!observesRecords && seen.view !== undefined) {
            observesRecords = true;
            announce();
          }
          enqueue(election.select(seen, events.flatMap(forChannels)));
        }
      }
      await sending;
    },
  };
}

async function testWebhook(
  hook: Webhook,
  deps: WebhooksDeps,
  signal: AbortSignal,
): Promise<NotificationResult> {
  const { node } = deps;
  if ('error' in hook)
    return { node, receiver: hook.name, error: hook.error.message, hint: hook.error.hint ?? '' };
  const { name: receiver, limits, prepare } = hook.channel;
  const text = `This is a test notification from ${node}.`;
  const send = prepare([
    messageOf(createClusterEvent('notification.test', { at: Date.now(), node }, text, {}), deps),
  ]);
  try {
    await send(AbortSignal.any([signal, AbortSignal.timeout(limits.timeout)]));
    return { node, receiver };
  } catch (thrown) {
    const { message, hint = '' } = asCoveyError(thrown);
    return { node, receiver, error: message, hint };
  }
}

/**
 * Builds a message whose body is that of `covey cluster watch --json`, plus the sending node, a unique
 * ID and a link.
 */
function messageOf(event: ClusterEvent, { node: from, uiOrigin }: WebhooksDeps): WebhookMessage {
  const { kind, at, app = '', node = '', text, details } = event;
  const [id, origin] = [randomUUID(), uiOrigin()];
  const link = origin === undefined ? '' : `${origin}/${pageOfEvent(event)}`;
  const body = JSON.stringify({ id, from, kind, at, app, node, text, link, details });
  return { id, kind, from, at, text, link, body };
}

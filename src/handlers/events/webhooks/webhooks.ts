import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Config } from '../../../config/schema.ts';
import type { OperationEvent } from '../../../engine/operations/log.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { type ClusterEventDeps, watchClusterEvents } from '../cluster-events.ts';
import {
  type ClusterEvent,
  type ClusterEventFilter,
  matchesEventFilter,
  parseEventKinds,
} from '../detect/cluster-event.ts';
import { isWebhookSender } from '../detect/observation.ts';
import { isReportedOperation, operationFinishedEvent, operationStartedEvent } from '../detect/operations.ts';
import type { WebhookMessage } from './formats.ts';
import {
  createWebhookQueue,
  WEBHOOK_DELIVERY_LIMITS,
  type WebhookDeliveryLimits,
  type WebhookReceiver,
} from './queue.ts';

/** Sends cluster events to the configured webhooks. */
export interface Webhooks {
  /** Reports a phase of an operation that this node coordinates. Never blocks and never throws. */
  operation(phase: OperationEvent): void;
  /** Sends the events that this node is responsible for, until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

export function createWebhooks(
  deps: ClusterEventDeps & { logger: Logger },
  settings: readonly Webhook[],
  limits: WebhookDeliveryLimits = WEBHOOK_DELIVERY_LIMITS,
): Webhooks {
  const { node, logger } = deps;
  const hooks = settings.map(({ filter, receiver }) => {
    return { wanted: filter, queue: createWebhookQueue(receiver, logger, limits) };
  });
  let sending: Promise<unknown> | undefined;

  function publish(event: ClusterEvent): void {
    for (const { wanted: filter, queue } of hooks)
      if (matchesEventFilter(filter, event)) queue.push(messageOf(event, node));
  }

  return {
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
      if (hooks.length === 0) return;
      // The queues keep running if the loop below fails and `run` is called again.
      sending ??= Promise.all(hooks.map(({ queue }) => queue.run(signal)));
      for await (const { occurrence: event, seen } of watchClusterEvents(deps, signal))
        if (isWebhookSender(seen, event)) publish(event);
      await sending;
    },
  };
}

/**
 * Builds a message whose body is that of `covey watch --json`, plus the sending node and a unique
 * ID.
 */
function messageOf(
  { kind, at, app = '', node = '', text, details }: ClusterEvent,
  from: string,
): WebhookMessage {
  const id = randomUUID();
  return { id, kind, text, body: JSON.stringify({ id, from, kind, at, app, node, text, details }) };
}

export interface Webhook {
  receiver: WebhookReceiver;
  filter: ClusterEventFilter;
}

export async function loadWebhooks(settings: Config['webhooks']): Promise<Webhook[]> {
  const hooks: Webhook[] = [];
  for (const { url, format, kinds, secret, secretFile, ca } of settings) {
    const receiver = {
      url: new URL(url),
      format,
      secret: secretFile === undefined ? secret : (await readSettingFile(secretFile)).trim(),
      ca: ca === undefined ? undefined : await readSettingFile(ca),
    };
    hooks.push({ receiver, filter: { app: '', node: '', kinds: parseEventKinds(kinds) } });
  }
  return hooks;
}

/**
 * Loads the webhooks. One that cannot be loaded is logged and skipped, so that it does not prevent
 * the peer from starting.
 */
export async function loadUsableWebhooks(
  settings: Config['webhooks'],
  logger: Pick<Logger, 'error'>,
): Promise<Webhook[]> {
  const results = settings.map((setting) =>
    loadWebhooks([setting]).catch((thrown) => {
      const { message, hint } = asCoveyError(thrown);
      logger.error({ hint }, `Disabled the webhook ${new URL(setting.url).origin}: ${message}`);
      return [];
    }),
  );
  return (await Promise.all(results)).flat();
}

async function readSettingFile(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      `Cannot read a file of the \`webhooks\` settings: ${(cause as Error).message}`,
      {
        cause,
        hint: 'Create the file, or correct `webhooks` in the settings. See docs/guides/webhooks.md.',
      },
    );
  }
}

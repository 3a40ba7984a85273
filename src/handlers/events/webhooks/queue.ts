import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { backoffDelay } from '../../../lib/retry.ts';
import { sleep } from '../../../lib/sleep.ts';
import { createWatched } from '../../../lib/watched.ts';
import type { WebhookMessage } from './formats.ts';

/** The limits for delivering messages. Times are in milliseconds. */
export interface WebhookDeliveryLimits {
  timeout: number;
  tries: number;
  /** The delay before the first retry. It doubles with each further failure. */
  retryDelay: number;
  /** A message that is older than this is dropped after its next failed attempt. */
  maxAge: number;
  maxQueued: number;
  /**
   * Combines all waiting messages into one delivery. It starts no earlier than `gather` after its
   * first message and `spacing` after the previous delivery.
   */
  batch?: { gather: number; spacing: number };
}

/** A way to deliver messages: an HTTP receiver or a mail server. */
export interface NotificationChannel {
  /** The result of `receiverNameOf`. */
  name: string;
  limits: WebhookDeliveryLimits;
  /**
   * Returns a function that makes one attempt to deliver the messages. Its errors: `unavailable` or
   * `timeout` if calling it again may succeed, and `refused` if it will not.
   */
  prepare(messages: readonly WebhookMessage[]): (signal: AbortSignal) => Promise<void>;
}

/** Returns the name for logs and errors. It omits the rest of the URL, which may be a secret. */
export const receiverNameOf = ({ protocol, host }: URL): string => `${protocol}//${host}`;

/** Delivers the messages for one receiver in order. */
export interface WebhookQueue<Message> {
  /** Never blocks and never throws. If the queue is full, it drops the oldest message. */
  push(message: Message): void;
  run(signal: AbortSignal): Promise<void>;
}

export function createWebhookQueue<Message extends WebhookMessage>(
  channel: NotificationChannel,
  logger: Logger,
  onDelivered: (messages: readonly Message[]) => void,
): WebhookQueue<Message> {
  const { limits } = channel;
  const { batch } = limits;
  const waiting: { message: Message; since: number }[] = [];
  const pushed = createWatched<void>(undefined);
  /** The number of messages dropped since the last successful delivery. */
  let lost = 0;
  let isFailing = false;
  const webhook = channel.name;

  /**
   * Logs only the first of consecutive failures. The recovery logs how many messages were dropped.
   */
  function recordFailure(thrown: unknown): void {
    const { message, hint } = asCoveyError(thrown);
    if (!isFailing) logger.warn({ webhook, hint }, message);
    isFailing = true;
  }

  function recordSuccess(): void {
    if (isFailing)
      logger.info({ webhook, lost }, `The webhook ${webhook} accepts messages again (${lost} dropped)`);
    isFailing = false;
    lost = 0;
  }

  async function deliver(messages: readonly Message[], since: number, signal: AbortSignal): Promise<void> {
    const deadline = since + limits.maxAge;
    const send = channel.prepare(messages);
    for (let attempt = 1; ; attempt++) {
      try {
        await send(AbortSignal.any([signal, AbortSignal.timeout(limits.timeout)]));
        onDelivered(messages);
        return recordSuccess();
      } catch (thrown) {
        if (signal.aborted) return;
        recordFailure(thrown);
        const delayMs = backoffDelay(attempt, {
          first: limits.retryDelay,
          longest: Number.POSITIVE_INFINITY,
        });
        const isExhausted = attempt >= limits.tries || Date.now() + delayMs > deadline;
        if (isExhausted || asCoveyError(thrown).code === 'refused') {
          lost += messages.length;
          return;
        }
        await sleep(delayMs, signal);
      }
    }
  }

  return {
    push: (message) => {
      waiting.push({ message, since: Date.now() });
      if (waiting.length > limits.maxQueued) {
        waiting.shift();
        lost += 1;
      }
      pushed.set();
    },
    run: async (signal) => {
      for await (const _ of pushed.changes(signal)) {
        while (!signal.aborted) {
          const [first] = waiting;
          if (first === undefined) break;
          if (batch) await sleep(batch.gather, signal); // Related events arrive within seconds.
          if (signal.aborted) break;
          const messages = waiting.splice(0, batch ? waiting.length : 1).map(({ message }) => message);
          await deliver(messages, first.since, signal);
          if (batch) await sleep(batch.spacing - batch.gather, signal); // Limits the rate.
        }
      }
      const undelivered = waiting.length + lost;
      if (undelivered > 0)
        logger.warn(
          { webhook, lost: undelivered },
          `Dropped undelivered messages for the webhook ${webhook} (${undelivered} in total)`,
        );
    },
  };
}

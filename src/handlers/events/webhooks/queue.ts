import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import type { WebhookFormat } from '../../../config/setting-types.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { backoffDelay } from '../../../lib/retry.ts';
import { sleep } from '../../../lib/sleep.ts';
import { version } from '../../../lib/version.ts';
import { createWatched } from '../../../lib/watched.ts';
import { buildWebhookRequest, type WebhookMessage } from './formats.ts';

/** The limits for delivering messages. Times are in milliseconds. */
export interface WebhookDeliveryLimits {
  timeout: number;
  tries: number;
  /** The delay before the first retry. It doubles with each further failure. */
  retryDelay: number;
  /** A message that is older than this is dropped after its next failed attempt. */
  maxAge: number;
  maxQueued: number;
}

export const WEBHOOK_DELIVERY_LIMITS: WebhookDeliveryLimits = {
  timeout: 5_000,
  tries: 8,
  retryDelay: 1_000,
  maxAge: 600_000,
  maxQueued: 1_000,
};

/** Delivers the messages for one receiver in order, one at a time. */
export interface WebhookQueue {
  /** Never blocks and never throws. If the queue is full, it drops the oldest message. */
  push(message: WebhookMessage): void;
  run(signal: AbortSignal): Promise<void>;
}

export function createWebhookQueue(
  receiver: WebhookReceiver,
  logger: Logger,
  limits: WebhookDeliveryLimits = WEBHOOK_DELIVERY_LIMITS,
): WebhookQueue {
  const waiting: { message: WebhookMessage; since: number }[] = [];
  const pushed = createWatched<void>(undefined);
  /** The number of messages dropped since the last successful delivery. */
  let lost = 0;
  let isFailing = false;
  const webhook = nameOf(receiver);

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

  async function deliver(
    { message, since }: { message: WebhookMessage; since: number },
    signal: AbortSignal,
  ): Promise<void> {
    const deadline = since + limits.maxAge;
    for (let attempt = 1; ; attempt++) {
      try {
        await post(receiver, message, AbortSignal.any([signal, AbortSignal.timeout(limits.timeout)]));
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
          lost += 1;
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
          const next = waiting.shift();
          if (next === undefined) break;
          await deliver(next, signal);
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

export interface WebhookReceiver {
  url: URL;
  format: WebhookFormat;
  secret: string | undefined;
  /** The CA of the receiver's certificate, as PEM. If undefined, Node.js uses its default CAs. */
  ca: string | undefined;
}

/**
 * Returns the name for logs and errors. It is only the origin, because the rest of the URL may be a
 * secret.
 */
const nameOf = ({ url }: WebhookReceiver): string => url.origin;

/** The 4xx statuses for which a retry may succeed. */
const RETRYABLE_STATUSES = [408, 425, 429];

/**
 * Sends a message once, without following redirects. Errors: `unavailable` or `timeout` if a retry
 * may succeed, and `refused` if it will not.
 */
async function post(receiver: WebhookReceiver, message: WebhookMessage, signal: AbortSignal): Promise<void> {
  const { statusCode = 0, headers } = await sendRequest(receiver, message, signal);
  const name = nameOf(receiver);
  if (statusCode >= 200 && statusCode < 300) return;
  if (statusCode >= 300 && statusCode < 400) {
    throw new CoveyError(
      'refused',
      `The webhook ${name} responded with a redirect (HTTP ${statusCode}), which covey does not follow.`,
      {
        hint: `Set the webhook's \`url\` to its final address at ${originOf(headers.location, receiver)}.`,
      },
    );
  }
  if (statusCode >= 400 && statusCode < 500 && !RETRYABLE_STATUSES.includes(statusCode)) {
    throw new CoveyError('refused', `The webhook ${name} rejected the message with HTTP ${statusCode}.`, {
      hint: "Check the webhook's URL and secret in the settings, and the receiver's log.",
    });
  }
  throw new CoveyError('unavailable', `The webhook ${name} responded with HTTP ${statusCode}.`, {
    hint: "Check the receiver's log. covey retries for a limited time.",
  });
}

async function sendRequest(
  receiver: WebhookReceiver,
  message: WebhookMessage,
  signal: AbortSignal,
): Promise<http.IncomingMessage> {
  const { ca } = receiver;
  const { method, url, headers, body } = buildWebhookRequest(receiver, message);
  const options = {
    method,
    agent: false,
    signal,
    headers: { ...headers, 'Content-Length': Buffer.byteLength(body), 'User-Agent': `covey/${version}` },
  };
  const request =
    url.protocol === 'https:'
      ? https.request(url, { ...options, ...(ca !== undefined && { ca }) })
      : http.request(url, options);
  // `once` below throws any error that precedes the response. Later errors do not matter.
  request.on('error', () => undefined);
  request.end(body);
  try {
    const [response] = (await once(request, 'response', { signal })) as [http.IncomingMessage];
    return response;
  } catch (cause) {
    const name = nameOf(receiver);
    if (signal.aborted)
      throw new CoveyError('timeout', `The webhook ${name} did not respond in time.`, { cause });
    throw new CoveyError('unavailable', `Cannot reach the webhook ${name}: ${(cause as Error).message}`, {
      cause,
    });
  } finally {
    // Only the status and the headers are needed.
    request.destroy();
  }
}

function originOf(location: string | undefined, { url }: WebhookReceiver): string {
  return location !== undefined && URL.canParse(location, url.href)
    ? new URL(location, url).origin
    : 'the receiver';
}

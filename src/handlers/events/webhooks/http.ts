import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { CoveyError } from '../../../lib/errors.ts';
import { version } from '../../../lib/version.ts';
import { buildWebhookRequest, type WebhookMessage, type WebhookTarget } from './formats.ts';
import { type NotificationChannel, receiverNameOf, type WebhookDeliveryLimits } from './queue.ts';

const WEBHOOK_DELIVERY_LIMITS: WebhookDeliveryLimits = {
  timeout: 5_000,
  tries: 8,
  retryDelay: 1_000,
  maxAge: 600_000,
  maxQueued: 1_000,
};

interface WebhookReceiver extends WebhookTarget {
  /** The CA of the receiver's certificate, as PEM. If undefined, Node.js uses its default CAs. */
  ca: string | undefined;
}

export function createHttpChannel(receiver: WebhookReceiver): NotificationChannel {
  return {
    name: receiverNameOf(receiver.url),
    limits: WEBHOOK_DELIVERY_LIMITS,
    prepare: (messages) => async (signal) => {
      for (const message of messages) await post(receiver, message, signal);
    },
  };
}

/** The 4xx statuses for which a retry may succeed. */
const RETRYABLE_STATUSES = [408, 425, 429];

/**
 * Sends a message once, without following redirects. Errors: `unavailable` or `timeout` if a retry
 * may succeed, and `refused` if it will not.
 */
async function post(receiver: WebhookReceiver, message: WebhookMessage, signal: AbortSignal): Promise<void> {
  const { statusCode = 0, headers } = await sendRequest(receiver, message, signal);
  const name = receiverNameOf(receiver.url);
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
    const name = receiverNameOf(receiver.url);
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

import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import type { WebhookFormat } from '../../config/kinds.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { backoffDelay } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';
import { version } from '../../lib/version.ts';
import { createWatched } from '../../lib/watched.ts';
import { type Message, requestFor } from './formats.ts';

/** Bounds of what is done for one message. Times are in milliseconds. */
export interface Patience {
  timeout: number;
  tries: number;
  /** From the first failure to the second try; twice as long each time. */
  pause: number;
  /** What is older than that, and was tried, is given up. */
  age: number;
  most: number;
}

export const PATIENCE: Patience = { timeout: 5_000, tries: 8, pause: 1_000, age: 600_000, most: 1_000 };

/** What goes to one receiver, one message after the other, in their order. */
export interface Queue {
  /** Never waits, and never fails. */
  push(message: Message): void;
  run(signal: AbortSignal): Promise<void>;
}

export function createQueue(receiver: Receiver, logger: Logger, patience: Patience = PATIENCE): Queue {
  const waiting: { message: Message; since: number }[] = [];
  const pushed = createWatched<void>(undefined);
  /** Messages given up since the last one that was taken. */
  let lost = 0;
  let isFailing = false;
  const webhook = nameOf(receiver);

  /** What goes on is said once, and how much of it there was when it ends. */
  function failed(thrown: unknown): void {
    const { message, hint } = asCoveyError(thrown);
    if (!isFailing) logger.warn({ webhook, hint }, message);
    isFailing = true;
  }

  function worked(): void {
    if (isFailing)
      logger.info({ webhook, lost }, `The webhook ${webhook} accepts messages again (${lost} dropped)`);
    isFailing = false;
    lost = 0;
  }

  async function deliver(
    { message, since }: { message: Message; since: number },
    signal: AbortSignal,
  ): Promise<void> {
    const until = since + patience.age;
    for (let tried = 1; ; tried++) {
      try {
        await post(receiver, message, AbortSignal.any([signal, AbortSignal.timeout(patience.timeout)]));
        return worked();
      } catch (thrown) {
        if (signal.aborted) return;
        failed(thrown);
        const wait = backoffDelay(tried, { first: patience.pause, longest: Number.POSITIVE_INFINITY });
        const isOver = tried >= patience.tries || Date.now() + wait > until;
        if (isOver || asCoveyError(thrown).code === 'refused') {
          lost += 1;
          return;
        }
        await sleep(wait, signal);
      }
    }
  }

  return {
    push: (message) => {
      waiting.push({ message, since: Date.now() });
      if (waiting.length > patience.most) {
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
      const left = waiting.length + lost;
      if (left > 0)
        logger.warn(
          { webhook, lost: left },
          `Dropped undelivered messages for the webhook ${webhook} (${left} in total)`,
        );
    },
  };
}

export interface Receiver {
  url: URL;
  format: WebhookFormat;
  secret: string | undefined;
  /** PEM of the authority of its certificate; undefined: those that Node knows. */
  ca: string | undefined;
}

/** In logs and errors: the rest of a URL may be a secret. */
const nameOf = ({ url }: Receiver): string => url.origin;

/** Status codes of 400 and more with which the same message may do better later. */
const PASSING = [408, 425, 429];

/**
 * Sends a message once, and follows no redirect. Errors: `unavailable` or `timeout` where it may do
 * better later, `refused` where it will not.
 */
async function post(receiver: Receiver, message: Message, signal: AbortSignal): Promise<void> {
  const { statusCode = 0, headers } = await ask(receiver, message, signal);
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
  if (statusCode >= 400 && statusCode < 500 && !PASSING.includes(statusCode)) {
    throw new CoveyError('refused', `The webhook ${name} rejected the message with HTTP ${statusCode}.`, {
      hint: "Check the webhook's URL and secret in the settings, and the receiver's log.",
    });
  }
  throw new CoveyError('unavailable', `The webhook ${name} responded with HTTP ${statusCode}.`, {
    hint: "Check the receiver's log. covey retries for a limited time.",
  });
}

async function ask(receiver: Receiver, message: Message, signal: AbortSignal): Promise<http.IncomingMessage> {
  const { ca } = receiver;
  const { method, url, headers, body } = requestFor(receiver, message);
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
  // One that comes after its answer is nobody's concern.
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
    // Its status is all that is wanted of it.
    request.destroy();
  }
}

function originOf(location: string | undefined, { url }: Receiver): string {
  return location !== undefined && URL.canParse(location, url.href)
    ? new URL(location, url).origin
    : 'the receiver';
}

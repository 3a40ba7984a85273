import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { CoveyError } from '../lib/errors.ts';

/** The number of invalid tokens that one address may send within the window. */
const [MAX_ATTEMPTS, WINDOW_MS] = [10, 60_000];

/** Above this number of addresses, the oldest one is dropped. */
const MAX_TRACKED_ADDRESSES = 10_000;

/** Limits the invalid tokens that browsers may send, for each client address. */
export interface LoginAttemptLimiter {
  /** @throws CoveyError `refused` if the address has recently sent too many invalid tokens */
  assertAllowed(address: string): void;
  /**
   * Records an invalid token. Repeating a token is not a new attempt, because an open page sends
   * its token with each request.
   */
  recordFailure(address: string, token: string): void;
}

export function createLoginAttemptLimiter(now: () => number = () => performance.now()): LoginAttemptLimiter {
  /** Maps an address to the hashes of its invalid tokens, each with the time of its first use. */
  const failures = new Map<string, Map<string, number>>();
  const attemptsLeft = (address: string) => {
    const tokens = failures.get(address);
    for (const [token, at] of tokens ?? []) if (at <= now() - WINDOW_MS) tokens?.delete(token);
    if (tokens?.size === 0) failures.delete(address);
    return MAX_ATTEMPTS - (tokens?.size ?? 0);
  };
  return {
    assertAllowed: (address) => {
      if (attemptsLeft(address) > 0) return;
      throw new CoveyError('refused', `Too many invalid tokens from ${address}.`, {
        hint: 'Try again in a minute.',
      });
    },
    recordFailure: (address, token) => {
      if (attemptsLeft(address) <= 0) return;
      const tokens = failures.get(address) ?? new Map<string, number>();
      const digest = createHash('sha256').update(token).digest('base64');
      if (!tokens.has(digest)) tokens.set(digest, now());
      failures.set(address, tokens);
      const [oldest] = failures.keys();
      if (failures.size > MAX_TRACKED_ADDRESSES && oldest !== undefined) failures.delete(oldest);
    },
  };
}

/**
 * Returns the address of the browser. If the web UI is served as a site of the cluster, the request
 * comes from a node's Caddy, which appends the client's address to X-Forwarded-For.
 * @param isNodeAddress returns whether an address belongs to a node of the cluster
 */
export function clientAddressOf(
  { socket, headers }: IncomingMessage,
  isNodeAddress: (address: string) => boolean,
): string {
  const address = (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
  const forwardedFor = String(headers['x-forwarded-for'] ?? '')
    .split(',')
    .at(-1)
    ?.trim();
  return forwardedFor && isNodeAddress(address) ? forwardedFor : address;
}

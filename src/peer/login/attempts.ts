import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { CoveyError } from '../../lib/errors.ts';

/** So many wrong tokens may come from one address in this time, in milliseconds. */
const [MOST, WITHIN] = [10, 60_000];

/** Addresses that are remembered; for a further one that goes which was heard of first. */
const ADDRESSES = 10_000;

/** Wrong tokens of browsers, by the address that they came from. */
export interface Attempts {
  /** @throws CoveyError `refused` for an address of which too many were wrong just now */
  assertLeft(from: string): void;
  /** The same token once more is no further try: an open page shows it with each request. */
  failed(from: string, token: string): void;
}

export function createAttempts(now: () => number = () => performance.now()): Attempts {
  /** Address -> token -> when it was wrong first. */
  const wrong = new Map<string, Map<string, number>>();
  const left = (from: string) => {
    const tried = wrong.get(from);
    for (const [token, at] of tried ?? []) if (at <= now() - WITHIN) tried?.delete(token);
    if (tried?.size === 0) wrong.delete(from);
    return MOST - (tried?.size ?? 0);
  };
  return {
    assertLeft: (from) => {
      if (left(from) > 0) return;
      throw new CoveyError('refused', `Too many invalid tokens from ${from}.`, {
        hint: 'Try again in a minute.',
      });
    },
    failed: (from, token) => {
      if (left(from) <= 0) return;
      const tried = wrong.get(from) ?? new Map<string, number>();
      const digest = createHash('sha256').update(token).digest('base64');
      if (!tried.has(digest)) tried.set(digest, now());
      wrong.set(from, tried);
      const [first] = wrong.keys();
      if (wrong.size > ADDRESSES && first !== undefined) wrong.delete(first);
    },
  };
}

/**
 * Whose browser it is. Where the pages are a site of the cluster, a node's own Caddy asks, which
 * says last of all for whom.
 * @param isOwn whether an address is that of a node
 */
export function addressOf({ socket, headers }: IncomingMessage, isOwn: (address: string) => boolean): string {
  const from = (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
  const said = String(headers['x-forwarded-for'] ?? '')
    .split(',')
    .at(-1)
    ?.trim();
  return said && isOwn(from) ? said : from;
}

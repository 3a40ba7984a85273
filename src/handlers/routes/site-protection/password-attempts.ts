import { createHmac, randomBytes } from 'node:crypto';
import { matchesSitePassword } from '../../../app/rules/passwords.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { createLoginAttemptLimiter } from '../../../ui/login-attempts.ts';

/** Above this number of cached results, the oldest one is dropped. */
const MAX_CACHED_RESULTS = 1_000;

/** The attempts at one site that may wait for their hash. Further ones are rejected. */
const MAX_WAITING_PER_SITE = 8;

type PasswordVerdict = 'correct' | 'wrong' | 'limited';

/** Checks a password that a client at `address` has sent against a site's hash. */
export type CheckSitePassword = (password: string, hash: string, address: string) => Promise<PasswordVerdict>;

/**
 * Creates the check. It computes one hash at a time and caches the results, so that clients cannot
 * occupy more than one CPU. Each address may try ten wrong passwords a minute at each site.
 */
export function createSitePasswordCheck(matches = matchesSitePassword): CheckSitePassword {
  const limiter = createLoginAttemptLimiter();
  const cacheKey = randomBytes(32);
  /** The results by a keyed digest of the hash and the password, including pending ones. */
  const results = new Map<string, Promise<boolean>>();
  const waiting = new Map<string, number>();
  let queue: Promise<unknown> = Promise.resolve();

  function enqueue(password: string, hash: string, digest: string): Promise<boolean> {
    waiting.set(hash, (waiting.get(hash) ?? 0) + 1);
    const result = queue.then(() => matches(password, hash));
    queue = result
      .catch(() => results.delete(digest)) // the caller receives the error through `result`
      .then(() => {
        const count = (waiting.get(hash) ?? 1) - 1;
        if (count === 0) waiting.delete(hash);
        else waiting.set(hash, count);
      });
    results.set(digest, result);
    const [oldest] = results.keys();
    if (results.size > MAX_CACHED_RESULTS && oldest !== undefined) results.delete(oldest);
    return result;
  }

  return async (password, hash, address) => {
    const client = `${address} ${hash}`;
    try {
      // The limit precedes the cache, which would otherwise confirm a correct guess for free.
      limiter.assertAllowed(client);
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'refused') return 'limited';
      throw thrown;
    }
    const digest = createHmac('sha256', cacheKey).update(`${hash}\n${password}`).digest('base64');
    const cached = results.get(digest);
    if (cached === undefined && (waiting.get(hash) ?? 0) >= MAX_WAITING_PER_SITE) {
      limiter.recordFailure(client, password);
      return 'limited';
    }
    if (await (cached ?? enqueue(password, hash, digest))) return 'correct';
    limiter.recordFailure(client, password);
    return 'wrong';
  };
}

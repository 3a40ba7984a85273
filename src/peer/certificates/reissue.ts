import { CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleepOrThrow } from '../../lib/sleep.ts';
import type { CaddyDetour } from '../../proxy/caddy/caddy.ts';
import { internalIn, withBoth, withInterim } from '../../proxy/certificates/interim.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import { endsIn, type Root } from '../../proxy/certificates/x509.ts';

export interface ReissueDeps {
  storage: Pick<CaddyStorage, 'ofOtherRoots' | 'certificates' | 'remove' | 'keep'>;
  detour: CaddyDetour['detour'];
  /** Has Caddy load what it is to have. */
  reload: () => void;
  logger: Logger;
  times?: typeof TIMES;
}

/** In milliseconds: between looks for new ones, for all, and from a failure to the next try. */
const TIMES = { every: 50, longest: 20_000, retry: 10 * 60_000 };

/** So many at once, which takes Caddy some seconds: what else is to be loaded waits for it. */
const AT_ONCE = 200;

/**
 * Has Caddy issue anew the internal certificates of its sites that end in another root. It does so
 * once it has none in memory nor on disk; meanwhile sites show the old ones by another way.
 * @returns whether nothing more is to be done now; false also where Caddy has no sites yet
 */
export function createReissuer({ storage, detour, reload, logger, times = TIMES }: ReissueDeps) {
  let notBefore = 0;

  return async (root: Root, signal: AbortSignal): Promise<boolean> => {
    if (Date.now() < notBefore) return true;
    const others = await storage.ofOtherRoots(root);
    if (others.length === 0) return true;
    let isLast = true;
    try {
      const isDone = await detour(async (live, go) => {
        const isInternal = internalIn(live);
        const all = others.filter(({ name }) => isInternal(name));
        const held = all.slice(0, AT_ONCE);
        isLast = held.length === all.length;
        if (held.length === 0) return;
        signal.throwIfAborted();
        await go(withInterim(live, held, root.certificate));
        try {
          for (const each of held) await storage.remove(each);
          await go(withBoth(live, held, root.certificate));
          await issued(held, root, signal);
        } catch (thrown) {
          // Caddy goes on with these, and could renew none without its file.
          for (const each of held) await storage.keep(each);
          throw thrown;
        }
        logger.info(
          { hosts: held.map(({ name }) => name) },
          "Reissued internal certificates with the cluster's root CA",
        );
      });
      return isDone && isLast;
    } catch (thrown) {
      // Each try is three loads of Caddy's.
      notBefore = Date.now() + times.retry;
      // It may not have come back from where it was led.
      reload();
      throw thrown;
    }
  };

  async function issued(
    held: readonly { issuer: string; host: string; name: string }[],
    { certificate: root }: Root,
    signal: AbortSignal,
  ): Promise<void> {
    const until = Date.now() + times.longest;
    for (let missing = held; ; await sleepOrThrow(times.every, signal)) {
      const issued = await Promise.all(missing.map((each) => isIssued(each, root)));
      missing = missing.filter((_, index) => !issued[index]);
      if (missing.length === 0) return;
      if (Date.now() > until)
        throw new CoveyError(
          'failed',
          `Caddy did not reissue the certificates of ${missing.map(({ name }) => name).join(', ')}.`,
          {
            hint: "They do not chain to the cluster's root CA. Run `docker logs covey-caddy` to see the cause.",
          },
        );
    }
  }

  async function isIssued(
    { issuer, host }: { issuer: string; host: string },
    root: string,
  ): Promise<boolean> {
    const found = await storage.certificates([host]);
    return found.some((each) => each.issuer === issuer && endsIn(each.certificate, root));
  }
}

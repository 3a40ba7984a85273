import { CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { pollUntil } from '../../lib/retry.ts';
import type { CaddyDetour } from '../../proxy/caddy/caddy.ts';
import {
  internalIssuerMatcher,
  withInterimAndManaged,
  withInterimCertificates,
} from '../../proxy/certificates/interim.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import { isSignedByRoot, type RootKeyPair } from '../../proxy/certificates/x509.ts';

export interface CertificateReissuerDeps {
  storage: Pick<CaddyStorage, 'listFromOtherRoots' | 'certificates' | 'remove' | 'store'>;
  detour: CaddyDetour['detour'];
  /** Makes Caddy reload its regular configuration. */
  reload: () => void;
  logger: Logger;
  times?: typeof TIMES_MS;
}

/**
 * The polling interval and the timeout for new certificates, and the delay before a retry after a
 * failure.
 */
const TIMES_MS = { every: 50, longest: 20_000, retry: 10 * 60_000 };

/** Caddy needs a few seconds for a batch of this size, and other reloads wait meanwhile. */
const BATCH_SIZE = 200;

/**
 * Returns a function that makes Caddy reissue the internal certificates that chain to another root
 * CA. Caddy only issues a certificate that it has neither in memory nor on disk, so a temporary
 * configuration serves the old ones meanwhile.
 *
 * The function returns whether there is nothing left to do for now. It also returns false if Caddy
 * has not loaded any sites yet.
 */
export function createCertificateReissuer({
  storage,
  detour,
  reload,
  logger,
  times = TIMES_MS,
}: CertificateReissuerDeps) {
  let notBefore = 0;

  return async (root: RootKeyPair, signal: AbortSignal): Promise<boolean> => {
    if (Date.now() < notBefore) return true;
    const foreign = await storage.listFromOtherRoots(root);
    if (foreign.length === 0) return true;
    let isLastBatch = true;
    try {
      const isDone = await detour(async (live, load) => {
        const isInternal = internalIssuerMatcher(live);
        const all = foreign.filter(({ name }) => isInternal(name));
        const batch = all.slice(0, BATCH_SIZE);
        isLastBatch = batch.length === all.length;
        if (batch.length === 0) return;
        signal.throwIfAborted();
        await load(withInterimCertificates(live, batch, root.certificate));
        try {
          for (const each of batch) await storage.remove(each);
          await load(withInterimAndManaged(live, batch, root.certificate));
          await waitUntilIssued(batch, root, signal);
        } catch (thrown) {
          // Caddy keeps serving the old certificates, and cannot renew one without its file.
          for (const each of batch) await storage.store(each);
          throw thrown;
        }
        logger.info(
          { hosts: batch.map(({ name }) => name) },
          "Reissued internal certificates with the cluster's root CA",
        );
      });
      return isDone && isLastBatch;
    } catch (thrown) {
      // Back off, because each attempt reloads Caddy three times.
      notBefore = Date.now() + times.retry;
      // Caddy may still be running a temporary configuration.
      reload();
      throw thrown;
    }
  };

  async function waitUntilIssued(
    batch: readonly { issuer: string; host: string; name: string }[],
    { certificate: root }: RootKeyPair,
    signal: AbortSignal,
  ): Promise<void> {
    let missing = batch;
    const areIssued = async () => {
      const isPresent = await Promise.all(missing.map((each) => isIssued(each, root)));
      missing = missing.filter((_, index) => !isPresent[index]);
      return missing.length === 0;
    };
    if (await pollUntil(areIssued, { intervalMs: times.every, timeoutMs: times.longest }, signal)) return;
    throw new CoveyError(
      'failed',
      `Caddy did not reissue the certificates of ${missing.map(({ name }) => name).join(', ')}.`,
      {
        hint: "They do not chain to the cluster's root CA. Run `docker logs covey-caddy` to see the cause.",
      },
    );
  }

  async function isIssued(
    { issuer, host }: { issuer: string; host: string },
    root: string,
  ): Promise<boolean> {
    const found = await storage.certificates([host]);
    return found.some((each) => each.issuer === issuer && isSignedByRoot(each.certificate, root));
  }
}

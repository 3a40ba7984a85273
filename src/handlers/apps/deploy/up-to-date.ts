import type { ClusterContext } from '../../../cluster/context.ts';
import { loadRecord } from '../../../cluster/records.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { AppImage__Output as AppImage } from '../../../generated/covey/v1/AppImage.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { queryAppImages } from '../../images/index.ts';

/** Timeout for querying an app's registries. It is long because the update needs them anyway. */
const REGISTRY_TIMEOUT_MS = 40_000;

/**
 * Returns true if all of the app's images are up to date. In that case it has already reported this
 * and the operation's outcome, so the caller has nothing left to do.
 * Errors: `unavailable` if no registry has a newer image but some are unreachable.
 */
export async function finishIfUpToDate(
  { kv, peer }: Pick<ClusterContext, 'kv' | 'peer'>,
  { app, requestId, emit, repeated, signal }: AppOperation,
): Promise<boolean> {
  const existing = await loadRecord(kv, app, signal);
  // `deployRelease` handles a missing app and a repeated request.
  if (existing === undefined || existing.record.deploy_id === requestId) return false;
  const query = { app, now: true, withinMs: REGISTRY_TIMEOUT_MS };
  const images = await queryAppImages(peer, existing.record.master, query, signal).catch(
    (thrown: unknown) => {
      signal.throwIfAborted();
      const message = joinSentences([
        `Cannot check for newer images before pulling them: ${asCoveyError(thrown).message}`,
      ]);
      emit(warningProgress(app, createWarning('images-not-checked', { message })));
      return [];
    },
  );
  if (images.length === 0 || images.some(mayBeNewer)) return false;
  const unchecked = images.filter(({ newest }) => newest === '');
  if (unchecked.length > 0) {
    const reasons = unchecked.map(({ image, error }) => `${image}: ${error}`);
    throw new CoveyError(
      'unavailable',
      joinSentences([`Cannot check whether ${app} has newer images.`, ...reasons]),
      {
        hint: "Check that the app's master can reach the registry and is logged in to it.",
      },
    );
  }
  const message = `Nothing is deployed: the images of ${app} are up to date.`;
  emit(warningProgress(app, createWarning('images-up-to-date', { message })));
  repeated(existing.record.deploy_id ?? '', existing.index);
  return true;
}

/** Also true if the running image, or the base image of a built one, is unknown. */
const mayBeNewer = ({ outdated, image, newest, running }: AppImage): boolean =>
  outdated || image === '' || (newest !== '' && running === '');

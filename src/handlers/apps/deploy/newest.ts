import { loadRecord } from '../../../cluster/records.ts';
import type { Operation } from '../../../engine/operations/operation.ts';
import type { AppImage__Output as AppImage } from '../../../generated/covey/v1/AppImage.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import type { Deps } from '../../deps.ts';
import { queryImages } from '../../status/outdated.ts';

/** For the registries of an app, in milliseconds: an update is about to pull from them. */
const PATIENCE = 40_000;

/**
 * Whether an update would bring nothing: then it has said so, and is done. Errors: `unavailable`
 * where no registry says so, but some do not answer.
 */
export async function isNewest(
  { kv, peer }: Pick<Deps, 'kv' | 'peer'>,
  { app, requestId, emit, repeated, signal }: Operation,
): Promise<boolean> {
  const existing = await loadRecord(kv, app, signal);
  // What it lacks is said where it is deployed.
  if (existing === undefined || existing.record.deploy_id === requestId) return false;
  const asked = { app, now: true, withinMs: PATIENCE };
  const images = await queryImages(peer, existing.record.master, asked, signal).catch((thrown: unknown) => {
    signal.throwIfAborted();
    const message = joinSentences([
      `Cannot check for newer images before pulling them: ${asCoveyError(thrown).message}`,
    ]);
    emit(warningProgress(app, createWarning('images-not-checked', { message })));
    return [];
  });
  if (images.length === 0 || images.some(mayBeNewer)) return false;
  const silent = images.filter(({ newest }) => newest === '');
  if (silent.length > 0) {
    const reasons = silent.map(({ image, error }) => `${image}: ${error}`);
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

/** Also where it is not known what runs, or what that is built upon. */
const mayBeNewer = ({ outdated, image, newest, running }: AppImage): boolean =>
  outdated || image === '' || (newest !== '' && running === '');

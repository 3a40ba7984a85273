import { RELEASES_PREFIX } from '../app/keys.ts';
import type { AppRecord } from '../app/record.ts';
import {
  type PastRelease,
  parseReleases,
  pastReleaseDirectories,
  snapshotsOfReleases,
} from '../app/releases.ts';
import type { Kv } from '../consul/kv.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';

/** Reads an app's releases from Consul's leader. Errors: `invalid` if the list is unreadable. */
export async function loadReleases(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<PastRelease[]> {
  const key = `${RELEASES_PREFIX}${app}`;
  const found = await kv.get(key, { signal, consistent: true });
  return found === undefined ? [] : parseReleases(key, found.value);
}

/**
 * Like `loadReleases`, but an unreadable list is a warning and starts a new list, so that it cannot
 * fail a deploy.
 */
export async function loadReleasesOrEmpty(
  kv: Pick<Kv, 'get'>,
  app: string,
  { signal, warn }: { signal: AbortSignal; warn: (warning: Problem) => void },
): Promise<PastRelease[]> {
  try {
    return await loadReleases(kv, app, signal);
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code !== 'invalid') throw thrown;
    warn(
      createWarning('releases-unreadable', {
        message: `${message} A new list is started, without the earlier releases.`,
      }),
    );
    return [];
  }
}

/**
 * Returns the directories of the releases that the recorded release can be rolled back to, or null
 * if no releases are listed.
 */
export function rollbackDirectoriesOf(
  app: string,
  { commit }: AppRecord,
  releases: readonly PastRelease[],
): string[] | null {
  const records = releases.map(({ record }) => record);
  return records.length === 0 ? null : pastReleaseDirectories(app, records, commit);
}

/**
 * Returns the snapshots that a rollback may need. Returns null if the releases cannot be read, in
 * which case a purge must not guess.
 */
export async function loadRollbackSnapshots(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<string[] | null> {
  try {
    return snapshotsOfReleases(await loadReleases(kv, app, signal));
  } catch {
    return null; // the caller reports that nothing is purged, and a rollback reports the cause
  }
}

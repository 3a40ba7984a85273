import { RELEASES_PREFIX } from '../app/keys.ts';
import type { AppRecord } from '../app/record.ts';
import { type PastRelease, parseReleases, snapshotsOfReleases } from '../app/releases.ts';
import type { Kv } from '../consul/kv.ts';
import { pastFolders } from '../engine/planner/release-steps.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';

/** The releases of an app, from Consul's leader. Errors: `invalid` for what can't be read. */
export async function loadReleases(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<PastRelease[]> {
  const key = `${RELEASES_PREFIX}${app}`;
  const found = await kv.get(key, { signal, consistent: true });
  return found === undefined ? [] : parseReleases(key, found.value);
}

/** The same for a deploy, which must not fail by it: what can't be read begins anew. */
export async function releasesOrNew(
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

/** The folders of releases that one may go back to from the recorded one; null: not known. */
export function pastFrom(
  app: string,
  { commit }: AppRecord,
  releases: readonly PastRelease[],
): string[] | null {
  const records = releases.map(({ record }) => record);
  return records.length === 0 ? null : pastFolders(app, records, commit);
}

/** The snapshots that a rollback may need; null: that can't be told, and no purge may guess. */
export async function namedByReleases(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<string[] | null> {
  try {
    return snapshotsOfReleases(await loadReleases(kv, app, signal));
  } catch {
    return null; // who asks says that nothing is purged, and a rollback says what is wrong
  }
}

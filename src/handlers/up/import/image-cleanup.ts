import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { Engine } from '../../../docker/engine.ts';
import {
  IMPORTED_IMAGE_PREFIX,
  importedImageRepository,
  splitImageName,
} from '../../../docker/images/image-name.ts';
import { HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import { poll } from '../../../lib/retry.ts';

/** The time from sending an image to creating its app, in which the other images are sent. */
const UNUSED_LIFETIME_MS = 6 * HOUR_MS;

/** The time from destroying an unfinished import to removing its images. */
const ABANDONED_LIFETIME_MS = 10 * MINUTE_MS;

const SWEEP_INTERVAL_MS = MINUTE_MS;

/** Removes the tags of imported images. The releases of an app have tags of their own. */
export interface ImportedImageCleanup {
  /** Postpones the removal of a repository whose app may not exist yet. */
  retain(repository: string): void;
  /** Removes the tags of finished and abandoned imports. */
  sweep(signal: AbortSignal): Promise<void>;
  run(signal: AbortSignal): Promise<void>;
}

export function createImportedImageCleanup({
  engine,
  view,
  now = Date.now,
}: {
  engine: Pick<Engine, 'imageNames' | 'untagImage'>;
  view(): ClusterView | undefined;
  now?: () => number;
}): ImportedImageCleanup {
  /** Repository -> the time from which it is removed if its app does not exist. */
  const expiries = new Map<string, number>();
  let hasListed = false;

  function isNeeded(repository: string, current: ClusterView): boolean {
    const app = recordedAppsIn(current).find(
      ({ name, record }) => importedImageRepository(name, record.owner ?? '') === repository,
    );
    if (app && !app.record.importing) return false;
    if (app) expiries.set(repository, now() + ABANDONED_LIFETIME_MS);
    else if (!expiries.has(repository)) expiries.set(repository, now() + UNUSED_LIFETIME_MS);
    return now() < (expiries.get(repository) ?? 0);
  }

  async function sweep(signal: AbortSignal): Promise<void> {
    if (view() === undefined || (hasListed && expiries.size === 0)) return;
    const remaining = new Set<string>();
    for (const name of await engine.imageNames(`${IMPORTED_IMAGE_PREFIX}*`, { signal })) {
      const { repo } = splitImageName(name);
      const current = view();
      if (!current || isNeeded(repo, current) || !(await engine.untagImage(name, { signal })))
        remaining.add(repo);
    }
    hasListed = true;
    for (const [repository, expiry] of expiries)
      if (!remaining.has(repository) && expiry <= now()) expiries.delete(repository);
  }

  return {
    sweep,
    retain: (repository) => void expiries.set(repository, now() + UNUSED_LIFETIME_MS),
    run: (signal) => poll(() => sweep(signal), { intervalMs: SWEEP_INTERVAL_MS, waitsFirst: true }, signal),
  };
}

import { join } from 'node:path';
import { releaseNeedsOf } from '../../app/definition/balanced.ts';
import { deployDirectory } from '../../app/record.ts';
import type { ClusterView, RecordedApp } from '../../cluster/view.ts';
import { appIn, recordOf } from '../../cluster/view.ts';
import { declaredImagesOf, pinnedImagesOf } from '../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import type { Engine } from '../../docker/engine.ts';
import { foreignArchitecture } from '../../docker/images/architecture.ts';
import { retainedImageRepository } from '../../docker/images/image-name.ts';
import { isOtherArchitecture } from '../../lib/architecture.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pathExists } from '../../lib/files.ts';

/**
 * Tracks the releases that this node needs as a slave: their git checkouts and their images. Call
 * `begin` before each pass of the reconciliation loop.
 */
export interface StandbyReleases {
  begin(view: ClusterView, signal: AbortSignal): void;
  /** Returns true if the release is complete on this node, or is not needed here. */
  isHere(app: RecordedApp): Promise<boolean>;
  /** May take hours. Errors: `locked` or `cancelled` if the fetch yields to an operation. */
  fetch(app: string, signal: AbortSignal): Promise<void>;
  failed(app: string, reason: string): void;
}

/** How long a release is assumed to stay complete before it is checked again. */
const RECHECK_INTERVAL_MS = 60_000;

export function createStandbyReleases(deps: {
  node: string;
  deployRoot: string;
  engine: Pick<Engine, 'image' | 'imageNames'>;
  /** Returns the CPU architecture of the node that runs the app's release, if it is known. */
  sourceArchitecture(app: string, signal: AbortSignal): Promise<string | undefined>;
  /**
   * Fetches the release from the master. Returns its directory, or undefined if this node no longer
   * needs the release.
   */
  standBy(app: string, signal: AbortSignal): Promise<string | undefined>;
  /** Publishes the apps whose release is missing here for a failover, each with the reason. */
  publishMissing(missing: ReadonlyMap<string, string>): void;
}): StandbyReleases {
  const { node, deployRoot, engine } = deps;
  /** For each app, the index of its record when the release was found to be complete. */
  const complete = new Map<string, number>();
  /** For each app, the last release whose images were found to run here. A release's images never change. */
  const runnable = new Map<string, string>();
  let recheckAt = 0;
  const missing = new Map<string, string>();
  let retainedImages: Promise<ReadonlySet<string>> | undefined;
  let passSignal = new AbortController().signal;

  const isNeeded = (record: RecordedApp['record']) => releaseNeedsOf(node, record)?.images === 'all';

  async function isComplete(app: string, directory: string): Promise<boolean> {
    const model = await readPinnedModel(directory);
    const images = pinnedImagesOf(model);
    if (model === undefined || images === undefined || !(await pathExists(join(directory, '.git'))))
      return false;
    retainedImages ??= engine
      .imageNames(retainedImageRepository('*'), { signal: passSignal })
      .then((names) => new Set(names));
    const names = await retainedImages;
    if (!images.every((name) => names.has(name))) return false;
    const release = [directory, ...images].join(' ');
    if (runnable.get(app) === release) return true;
    // Earlier versions accepted the images of a master with another CPU architecture.
    for (const { pinned: sealed, platform } of Object.values(declaredImagesOf(model, '')))
      if (sealed && (await foreignArchitecture(engine, sealed, { platform, signal: passSignal })))
        return !isOtherArchitecture(await deps.sourceArchitecture(app, passSignal));
    runnable.set(app, release);
    return true;
  }

  function setMissing(app: string, reason: string | undefined): void {
    if (missing.get(app) === reason) return;
    if (reason === undefined) missing.delete(app);
    else missing.set(app, reason);
    deps.publishMissing(missing);
  }

  return {
    begin(view, signal) {
      passSignal = signal;
      retainedImages = undefined;
      if (performance.now() >= recheckAt) {
        complete.clear();
        recheckAt = performance.now() + RECHECK_INTERVAL_MS;
      }
      for (const name of runnable.keys()) if (!appIn(view, name)) runnable.delete(name);
      for (const name of missing.keys()) {
        const record = recordOf(view, name);
        if (record ? !isNeeded(record) : !appIn(view, name)) setMissing(name, undefined);
      }
    },
    async isHere({ name, index, record }) {
      if (isNeeded(record) && complete.get(name) !== index) {
        if (!(await isComplete(name, deployDirectory(deployRoot, name, record)))) return false;
        complete.set(name, index);
      }
      setMissing(name, undefined);
      return true;
    },
    async fetch(app, signal) {
      const directory = await deps.standBy(app, signal);
      retainedImages = undefined;
      if (directory === undefined || (await isComplete(app, directory))) return setMissing(app, undefined);
      throw new CoveyError('failed', `The release in ${directory} is still incomplete after the transfer.`, {
        hint: 'Deploy the app again.',
      });
    },
    failed: setMissing,
  };
}

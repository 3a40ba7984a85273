// Loads the running release of an app and its newest snapshots, as this node has them, into a copy.
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isEarlierData } from '../../../app/lifetime.ts';
import { deployDirectory, type NamedRecord } from '../../../app/record.ts';
import { isAppStopped, stoppedServicesOf } from '../../../app/stopped.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { pinnedImagesOf } from '../../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../../docker/compose/release-files.ts';
import type { Engine } from '../../../docker/engine.ts';
import { findNewestSnapshots } from '../../../engine/actions/survey.ts';
import { formatDuration } from '../../../lib/durations.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { pathExists } from '../../../lib/files.ts';
import { deleteSubvolume, snapshotSubvolume } from '../../../volumes/btrfs.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { Vault } from '../../secrets/index.ts';
import type { CopyContents } from './copy.ts';
import { copyReleaseDirectory, vaultSecretReader } from './local-source.ts';

export interface LocalAppDeps extends Pick<ClusterContext, 'node' | 'deployRoot'> {
  store: VolumeStore;
  docker: Pick<Engine, 'imageId'>;
  vault: Pick<Vault, 'find' | 'open'>;
  /** Returns the volumes of which a failover of the app needs one complete set. */
  setVolumesOf: (app: string) => readonly string[];
}

/**
 * Fills the workspace of a copy, and returns a description of the data.
 * Errors: `not-found` if this node lacks the release, an image or a volume.
 */
export async function cloneLocalApp(
  deps: LocalAppDeps,
  app: NamedRecord,
  directory: string,
  signal: AbortSignal,
): Promise<string> {
  const summary = await cloneReplicas(deps, app, join(directory, 'volumes'), signal);
  await copyRelease(deps, app, join(directory, 'release'), signal);
  return summary;
}

/** Returns the contents of a copy that has this record and the app's current secrets. */
export const currentContentsOf = (
  { vault }: Pick<LocalAppDeps, 'vault'>,
  app: NamedRecord,
  summary: string,
  signal: AbortSignal,
): CopyContents => ({
  name: app.name,
  record: app.record,
  // An app that is stopped as a whole is tested as it would run after `covey start`.
  stoppedServices: isAppStopped(app.record) ? [] : stoppedServicesOf(app.record),
  summary,
  readSecret: vaultSecretReader(vault, app, signal),
});

/** Creates writable clones of the snapshots that a failover would use, and describes them. */
async function cloneReplicas(
  deps: LocalAppDeps,
  existing: NamedRecord,
  into: string,
  signal: AbortSignal,
): Promise<string> {
  const { node, store, setVolumesOf } = deps;
  const { name: app, record } = existing;
  if (record.volumes.length === 0) return 'no replicated volumes';
  await mkdir(into, { recursive: true });
  const replicas = await findNewestSnapshots(store, record.volumes, setVolumesOf(app));
  for (const volume of record.volumes) {
    const replica = replicas[volume];
    if (replica === undefined || isEarlierData(record, { volume, at: replica.at }))
      throw new CoveyError('not-found', `${node} has no copy of volume ${volume}.`, {
        hint: `Run \`covey volume list ${app}\` to check the replication.`,
      });
    const source = store.snapshotPath(replica.snapshot);
    try {
      await snapshotSubvolume(source, join(into, volume), { readonly: false, signal });
    } catch (thrown) {
      if (signal.aborted || (await pathExists(source))) throw thrown;
      // A newer set has arrived, and a purge has removed this one.
      for (const clone of await readdir(into)) await deleteSubvolume(join(into, clone), { signal });
      return cloneReplicas(deps, existing, into, signal);
    }
  }
  const oldest = Math.min(...Object.values(replicas).map(({ at }) => at));
  return `data last replicated ${formatDuration(Math.max(0, Date.now() - oldest))} before the test`;
}

/** Copies the running release. Errors: `not-found` if this node does not have it or its images. */
async function copyRelease(
  { node, deployRoot, docker }: LocalAppDeps,
  { name: app, record }: NamedRecord,
  into: string,
  signal: AbortSignal,
): Promise<void> {
  const release = deployDirectory(deployRoot, app, record);
  const missingError = (part: string) =>
    new CoveyError('not-found', `${node} does not have ${part} of ${app}.`, {
      hint: `If the app was just deployed, try again in a minute. Otherwise run \`covey status\` to see why.`,
    });
  if (!(await pathExists(release))) throw missingError('the running release');
  for (const image of pinnedImagesOf(await readPinnedModel(release)) ?? [])
    if (!(await docker.imageId(image, { signal }))) throw missingError(`the image ${image}`);
  await copyReleaseDirectory(release, into, signal);
}

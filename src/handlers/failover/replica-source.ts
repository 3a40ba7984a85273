import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isEarlierData } from '../../app/lifetime.ts';
import { deployDirectory, type NamedRecord } from '../../app/record.ts';
import { isAppStopped, stoppedServicesOf } from '../../app/stopped.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { pinnedImagesOf } from '../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import type { Engine } from '../../docker/engine.ts';
import { findNewestSnapshots } from '../../engine/actions/survey.ts';
import { formatDuration } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pathExists } from '../../lib/files.ts';
import { createWarning } from '../../lib/warnings.ts';
import { deleteSubvolume, snapshotSubvolume } from '../../volumes/btrfs.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { type CopySource, copyReleaseDirectory, vaultSecretReader } from '../containers/index.ts';
import type { Vault } from '../secrets/index.ts';

export interface ReplicaSourceDeps extends Pick<ClusterContext, 'node' | 'deployRoot'> {
  store: VolumeStore;
  docker: Pick<Engine, 'imageId'>;
  vault: Pick<Vault, 'find' | 'open'>;
  /** Returns the volumes of which a failover of the app needs one complete set. */
  setVolumesOf: (app: string) => readonly string[];
}

/**
 * Returns the source of a failover test: the replicas, the release and the images that this node has
 * as the app's slave. It only reads them, takes no lock, and fetches nothing from the master.
 */
export function replicaSource(deps: ReplicaSourceDeps, existing: NamedRecord): CopySource {
  const { node, vault } = deps;
  const { name: app, record } = existing;
  return {
    app,
    term: 'failover test',
    origin: `The replica of ${app} on ${node}`,
    hints: {
      release: `Run \`covey app show ${app}\` to see why. If it reports no problem, deploy the app again.`,
      variables: 'Restore them with `covey backup restore --consul`.',
      secret: (name) => `Run \`covey secret set ${app} ${name}\`.`,
      response:
        'A real failover would probably have the same fault, unless the app needs the internet, another app or a host path to start. ' +
        'See docs/guides/test-failover.md.',
    },
    // A failover, a move or a deploy brings an app up with these steps.
    yieldsTo: ['adopt', 'start', 'beside'],
    async load({ directory, assertFreeSpace }, signal) {
      await assertFreeSpace(0);
      const summary = await cloneReplicas(deps, existing, join(directory, 'volumes'), signal);
      await copyRelease(deps, existing, join(directory, 'release'), signal);
      return {
        name: app,
        record,
        // An app that is stopped as a whole is tested as it would run after `covey start`.
        stoppedServices: isAppStopped(record) ? [] : stoppedServicesOf(record),
        summary,
        readSecret: vaultSecretReader(vault, existing, signal),
      };
    },
    missingPathWarning: (path) =>
      createWarning('failover-test-lacks-path', {
        subject: path,
        message: `The host path ${path} is not replicated, so the failover test runs without its contents.`,
      }),
  };
}

/** Creates writable clones of the snapshots that a failover would use, and describes them. */
async function cloneReplicas(
  deps: ReplicaSourceDeps,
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
  { node, deployRoot, docker }: ReplicaSourceDeps,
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

import { posix } from 'node:path';
import { projectOf } from '../../app/identity.ts';
import { deployDirectory } from '../../app/record.ts';
import { appNotFoundError, type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import { type ClusterView, liveMemberNames, recordOf } from '../../cluster/view.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { assertMasterAlive } from '../../engine/operations/placement.ts';
import { CoveyError } from '../../lib/errors.ts';
import { byteStringToText, isPathWithin, toByteString } from '../../lib/file-copy/entries.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { readVolumePath, VolumeEntry } from '../../volumes/read-path.ts';
import { assertSnapshotName, parseSnapshotName } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { type BackupDeps, readBackupFiles } from '../backups/index.ts';
import {
  fullSnapshotName,
  type HolderLookupDeps,
  holderOf,
  querySnapshotsElsewhere,
  resolveAppVolumes,
} from '../volumes/index.ts';
import { type DeclaredMounts, mountContaining, mountsOfComposeModel } from './copy/mounts.ts';

/**
 * Reads files from an app's volume or release directory on its master, from a snapshot on any live
 * node, or from a backup.
 */
export function filesHandler(
  deps: Pick<BackupDeps, 'kv' | 'members' | 'peer' | 'logger' | 'backups'> & HolderLookupDeps,
): RpcHandlers['Cluster']['Files'] {
  return async function* (request, { signal, caller }) {
    const { app, path, release, locate } = request;
    if (request.fromBackup) {
      if (release || request.snapshot)
        throw new CoveyError('invalid', 'Cannot read a snapshot or a release directory from a backup.', {
          hint: 'Specify only a volume, and use `--at` to choose the backup.',
        });
      deps.logger.info({ app, path, caller: caller.name }, 'Reading files from a backup');
      for await (const item of readBackupFiles(deps, request, signal)) yield toFilesMessage(item);
      return;
    }
    const existing = findApp(await loadRecords(deps.kv, signal), app);
    if (release && (request.volume || request.snapshot))
      throw new CoveyError('invalid', 'Specify either the release directory or a volume, not both.');
    const [volume = ''] = release ? [] : resolveAppVolumes(existing, [request.volume]);
    const snapshot = fullSnapshotName(app, [volume], request.snapshot);
    if (snapshot !== '' && parseSnapshotName(snapshot)?.volume !== volume) {
      throw new CoveyError(
        'not-found',
        `${JSON.stringify(snapshot)} is not a snapshot of volume ${volume}.`,
        {
          hint: `Run \`covey snapshot list ${app}\` to list the snapshots.`,
        },
      );
    }
    const holder = snapshot === '' || locate ? undefined : await findHolder(deps, existing, snapshot, signal);
    if (holder === undefined) assertMasterAlive(existing, liveMemberNames(await deps.members()));
    const location = { app, volume, snapshot, path, release };
    deps.logger.info(
      { ...location, caller: caller.name },
      `Reading files from a ${release ? 'release' : 'volume'}`,
    );
    yield* deps.peer(holder ?? existing.record.master).VolumeFiles({ ...location, locate }, { signal });
  };
}

/** Returns another node that has the snapshot, if the master is down or lacks it. */
async function findHolder(
  deps: HolderLookupDeps,
  existing: ExistingRecord,
  snapshot: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { master } = existing.record;
  const volumes = [assertSnapshotName(snapshot).volume];
  if (liveMemberNames(await deps.members()).includes(master)) {
    const { snapshots = [] } = await deps.peer(master).Snapshots({ project: '', volumes }, { signal });
    if (snapshots.includes(snapshot)) return undefined;
  }
  return holderOf(snapshot, await querySnapshotsElsewhere(deps, existing, volumes, signal));
}

const toFilesMessage = (item: VolumeEntry | Buffer) =>
  Buffer.isBuffer(item) ? { data: item } : { entry: { ...item, kind: ENTRY_KINDS[item.kind] } };

const ENTRY_KINDS = { file: 'FILE', directory: 'FOLDER', link: 'LINK', other: 'OTHER' } as const;

/** Reads files from a volume, a snapshot or a release directory on this node. */
export function volumeFilesHandler({
  store,
  readPath,
  view,
  deployRoot,
  compose,
}: {
  store: Pick<VolumeStore, 'volumePath' | 'snapshotPath'>;
  readPath: typeof readVolumePath;
  view: () => ClusterView | undefined;
  deployRoot: string;
  compose: Pick<Compose, 'config'>;
}): RpcHandlers['Peer']['VolumeFiles'] {
  const releaseRoot = (app: string) => {
    const record = recordOf(view(), app);
    if (record === undefined) throw appNotFoundError(app);
    return deployDirectory(deployRoot, app, record);
  };
  return async function* ({ app, volume, snapshot, path, release, locate }, { signal }) {
    if (locate) {
      const model = await compose.config(releaseRoot(app), projectOf(app), { signal });
      yield { containerPath: findContainerPath(mountsOfComposeModel(model), volume, path) };
      return;
    }
    const volumeRoot = () => (snapshot === '' ? store.volumePath(volume) : store.snapshotPath(snapshot));
    const root = release ? releaseRoot(app) : volumeRoot();
    for await (const item of readPath(root, path)) {
      signal.throwIfAborted();
      yield toFilesMessage(item);
    }
  };
}

/**
 * Returns a service that can write to a path of a volume, and the path in its container.
 * @throws CoveyError `refused` if there is none
 */
export function findContainerPath(
  services: ReadonlyMap<string, DeclaredMounts>,
  volume: string,
  pathInVolume: string,
): { service: string; path: string } {
  const absolute = posix.resolve('/', toByteString(pathInVolume));
  for (const [service, mounts] of services) {
    for (const mount of mounts) {
      const mounted = `/${mount.subpath}`;
      if (mount.volume !== volume || !mount.isWritable || !isPathWithin(mounted, absolute)) continue;
      const path = posix.join(mount.target, posix.relative(mounted, absolute));
      // Another mount may hide this part of the volume.
      if (mountContaining(mounts, path) === mount) return { service, path: byteStringToText(path) };
    }
  }
  throw new CoveyError('refused', `No service can write to this directory of volume ${volume}.`, {
    hint: 'Mount the directory without `:ro` in the compose file, and deploy the app.',
  });
}

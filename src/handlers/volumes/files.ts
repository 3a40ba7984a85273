import { projectOf } from '../../app/identity.ts';
import { deployFolder } from '../../app/record.ts';
import { findApp, loadRecords, noApp } from '../../cluster/records.ts';
import { liveNames, recordOf } from '../../cluster/view.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Entry } from '../../volumes/look.ts';
import { parseSnapshotName } from '../../volumes/snapshot-name.ts';
import { assertMasterAlive } from '../apps/targets.ts';
import { chosen } from '../backups/restore.ts';
import type { Deps } from '../deps.ts';
import type { NodeDeps } from '../nodes/node.ts';
import { fullSnapshotName, ownVolumes } from './own-volumes.ts';

/** What a volume of an app holds, or held, or its release has, on the app's master. */
export function files(
  deps: Pick<Deps, 'kv' | 'members' | 'peer' | 'logger' | 'backups'>,
): Handlers['Cluster']['Files'] {
  return async function* (request, { signal, caller }) {
    const { app, path, release } = request;
    if (request.fromBackup) {
      if (release || request.snapshot)
        throw new CoveyError('invalid', 'Cannot read a snapshot or a release directory from a backup.', {
          hint: 'Specify only a volume, and use `--at` to choose the backup.',
        });
      deps.logger.info({ app, path, caller: caller.name }, 'Reading files from a backup');
      return yield* inBackup(deps, request, signal);
    }
    const existing = findApp(await loadRecords(deps.kv, signal), app);
    if (release && (request.volume || request.snapshot))
      throw new CoveyError('invalid', 'Specify either the release directory or a volume, not both.');
    const [volume = ''] = release ? [] : ownVolumes(existing, [request.volume]);
    const snapshot = fullSnapshotName(app, [volume], request.snapshot);
    if (snapshot !== '' && parseSnapshotName(snapshot)?.volume !== volume) {
      throw new CoveyError(
        'not-found',
        `${JSON.stringify(snapshot)} is not a snapshot of volume ${volume}.`,
        {
          hint: `Run \`covey snapshots ${app}\` to list the snapshots.`,
        },
      );
    }
    assertMasterAlive(existing, liveNames(await deps.members()));
    const about = { app, volume, snapshot, path, release };
    deps.logger.info(
      { ...about, caller: caller.name },
      `Reading files from a ${release ? 'release' : 'volume'}`,
    );
    yield* deps.peer(existing.record.master).VolumeFiles(about, { signal });
  };
}

/** Also of an app that is gone. */
async function* inBackup(
  deps: Pick<Deps, 'backups'>,
  { app, volume, path, at }: { app: string; volume: string; path: string; at: string },
  signal: AbortSignal,
) {
  const backup = await chosen(deps, { app, at, snapshots: [] }, signal);
  const full = [volume, `${projectOf(app)}_${volume}`].find((name) => backup.volumes.includes(name));
  const names = path.split('/').filter((name) => name !== '');
  if (full === undefined || names.some((name) => name === '.' || name === '..'))
    throw new CoveyError('not-found', `The backup does not contain ${volume}${path && `/${path}`}.`, {
      hint: `It contains the volumes ${backup.volumes.join(', ')}.`,
    });
  for await (const found of deps.backups.look(backup.id, [full, ...names].join('/'), signal))
    yield told(found);
}

const told = (found: Entry | Buffer) =>
  Buffer.isBuffer(found) ? { data: found } : { entry: { ...found, kind: KINDS[found.kind] } };

const KINDS = { file: 'FILE', folder: 'FOLDER', link: 'LINK', other: 'OTHER' } as const;

/** The same on this node. */
export function filesHere({
  store,
  lookAt,
  view,
  deployRoot,
}: Pick<NodeDeps, 'store' | 'lookAt' | 'view' | 'deployRoot'>): Handlers['Peer']['VolumeFiles'] {
  const releaseOf = (app: string) => {
    const record = recordOf(view(), app);
    if (record === undefined) throw noApp(app);
    return deployFolder(deployRoot, app, record);
  };
  return async function* ({ app, volume, snapshot, path, release }, { signal }) {
    const ofVolume = () => (snapshot === '' ? store.volumePath(volume) : store.snapshotPath(snapshot));
    const root = release ? releaseOf(app) : ofVolume();
    for await (const found of lookAt(root, path)) {
      signal.throwIfAborted();
      yield told(found);
    }
  };
}

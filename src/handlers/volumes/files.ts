import { projectOf } from '../../app/identity.ts';
import { deployFolder } from '../../app/record.ts';
import { recordOf } from '../../cluster/view.ts';
import { CoveyError } from '../../errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Entry } from '../../volumes/look.ts';
import { parseSnapshotName } from '../../volumes/snapshot-name.ts';
import { assertMasterAlive, liveNames } from '../apps/targets.ts';
import { chosen } from '../backups/restore.ts';
import type { Deps } from '../deps.ts';
import type { NodeDeps } from '../nodes/node.ts';
import { findApp, loadRecords, noApp } from '../records/records.ts';
import { fullSnapshotName, ownVolumes } from './own-volumes.ts';

/** What a volume of an app holds, or held, or its release has, on the app's master. */
export function files(
  deps: Pick<Deps, 'kv' | 'members' | 'nodes' | 'logger' | 'backups'>,
): Handlers['Cluster']['Files'] {
  return async function* (request, { signal, caller }) {
    const { app, path, release } = request;
    if (request.fromBackup) {
      if (release || request.snapshot)
        throw new CoveyError('invalid', 'A backup is of volumes, and has no snapshots.');
      deps.logger.info({ app, path, caller: caller.name }, 'Looks into a backup');
      return yield* inBackup(deps, request, signal);
    }
    const existing = findApp(await loadRecords(deps.kv, signal), app);
    if (release && (request.volume || request.snapshot))
      throw new CoveyError(
        'invalid',
        'Ask for the files of a release or for those of a volume, not for both.',
      );
    const [volume = ''] = release ? [] : ownVolumes(existing, [request.volume]);
    const snapshot = fullSnapshotName(app, [volume], request.snapshot);
    if (snapshot !== '' && parseSnapshotName(snapshot)?.volume !== volume) {
      throw new CoveyError('not-found', `${JSON.stringify(snapshot)} is no snapshot of ${volume}.`, {
        hint: `covey snapshots ${app} lists them.`,
      });
    }
    assertMasterAlive(existing, liveNames(await deps.members()));
    const about = { app, volume, snapshot, path, release };
    deps.logger.info({ ...about, caller: caller.name }, `Looks into a ${release ? 'release' : 'volume'}`);
    yield* deps.nodes.files(existing.record.master, about, signal);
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
    throw new CoveyError('not-found', `The backup has no ${volume}${path && `/${path}`}.`, {
      hint: `It has the volumes ${backup.volumes.join(', ')}.`,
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

import { formerVolumesOf, receivingVolumesOf } from '../../app/former-volumes.ts';
import { projectOf } from '../../app/identity.ts';
import type { VolumePair } from '../../app/volume-pairs.ts';
import { assertRecordReadable, type ExistingRecord, loadRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { assertMasterAlive } from '../../engine/operations/placement.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { RestoreRequest__Output } from '../../generated/covey/v1/RestoreRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, warningProgress } from '../../lib/warnings.ts';
import type { CallContext, RpcHandlers } from '../../rpc/handler.ts';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import { fullSnapshotName, resolveReplaceableVolumes, restoreSnapshotsHandler } from '../volumes/index.ts';
import { type AppBackup, backupSnapshotNames, backupVolumesIn, isBackupOfEarlierApp } from './backup.ts';
import { type BackupDeps, selectAppBackup } from './catalog.ts';
import { downloadBackup, withBackupContents } from './download.ts';
import { createAppFromBackup, restoreNodeOf } from './restore-missing-app.ts';

/**
 * Handles `Restore`, which restores an app's volumes from snapshots on its master or from a backup.
 */
export function restoreHandler(deps: BackupDeps): RpcHandlers['Cluster']['Restore'] {
  const fromSnapshots = restoreSnapshotsHandler(deps);
  return (request, call) => {
    if (request.downloadOnly && (!request.fromBackup || request.to || request.volumes.length > 0))
      throw new CoveyError('invalid', '`--download-only` applies only to all volumes of a backup.', {
        hint: 'Run `covey backup restore APP --download-only`.',
      });
    return request.fromBackup ? restoreFromBackup(deps, request, call) : fromSnapshots(request, call);
  };
}

async function* restoreFromBackup(
  deps: BackupDeps,
  request: RestoreRequest__Output,
  call: CallContext,
): AsyncGenerator<Progress> {
  const { app } = request;
  const records = await loadRecords(deps.kv, call.signal);
  assertRecordReadable(records, app);
  const existing = records.readable.find(({ name }) => name === app);
  const backup = await selectAppBackup(deps, request, call.signal);
  if (request.downloadOnly) {
    const node =
      existing?.record.master ?? restoreNodeOf(request, backup, liveMemberNames(await deps.members()));
    const pairs = request.planOnly ? [] : backupVolumesIn(backup, app);
    yield* streamMessages(
      async (emit) => void (await downloadBackup(deps, { node, backup, pairs }, call.signal, emit)),
    );
    return;
  }
  if (existing === undefined) {
    yield* streamMessages((emit) => createAppFromBackup(deps, { request, backup, call }, emit));
    return;
  }
  assertMasterAlive(existing, liveMemberNames(await deps.members()));
  const allPairs = backupVolumesIn(backup, app);
  const available = allPairs.map(({ target }) => target);
  const volumes = volumesToRestore(existing, request, { ...backup, volumes: available });
  const receiving = receivingVolumesOf(existing, available);
  const missingVolumes = existing.record.volumes.filter((volume) => !receiving.includes(volume));
  for (const volume of request.volumes.length === 0 ? missingVolumes : []) {
    const message = `Volume ${volume} is not in the backup, so it keeps its current data.`;
    yield warningProgress(app, createWarning('backup-lacks-volume', { volume, message }));
  }
  if (isBackupOfEarlierApp(backup, existing.record)) {
    const message = `This backup was created by an earlier app named ${app}, which was destroyed.`;
    yield warningProgress(app, createWarning('backup-of-earlier-app', { message }));
  }
  if (request.to === '' && backup.variables !== existing.record.settings?.variables?.version)
    yield warningProgress(app, changedVariablesWarning(existing));
  // A volume that a request names, but the backup does not contain, is rejected by the restore.
  const pairs = volumes.map(
    (target) => allPairs.find((pair) => pair.target === target) ?? { source: target, target },
  );
  yield* restoreBackupVolumes(deps, { existing, backup, pairs, request }, call);
}

/**
 * Downloads volumes of a backup to an app's master as safety snapshots while the app keeps running,
 * and then restores those snapshots. Only that second phase holds the app's lock.
 */
export async function* restoreBackupVolumes(
  deps: BackupDeps,
  input: {
    existing: ExistingRecord;
    backup: AppBackup;
    pairs: readonly VolumePair[];
    request: Pick<RestoreRequest__Output, 'to' | 'wait' | 'planOnly'>;
  },
  call: CallContext,
): AsyncGenerator<Progress> {
  const { existing, backup, pairs } = input;
  const { to, wait, planOnly } = input.request;
  const { name: app, record } = existing;
  const snapshots = backupSnapshotNames({ at: backup.at, volumes: pairs.map(({ target }) => target) });
  if (!planOnly)
    yield* streamMessages(async (emit) => {
      await downloadBackup(deps, { node: record.master, backup, pairs }, call.signal, emit);
    });
  const peer = planOnly ? withBackupContents(deps.peer, { snapshots, images: [] }) : deps.peer;
  const selection = {
    fromBackup: false,
    at: '',
    volumes: [],
    snapshots,
    master: '',
    open: [],
    downloadOnly: false,
  };
  yield* restoreSnapshotsHandler({ ...deps, peer }, `a backup of ${backup.app}`)(
    { app, to, wait, planOnly, ...selection },
    call,
  );
}

/** A database in the backup still has the password from the time of the backup. */
function changedVariablesWarning({ name: app, record }: ExistingRecord): Problem {
  // A tenant's app cannot be restored once it is destroyed.
  const completely = record.owner
    ? ''
    : ` To also restore the backup's code, settings and variables, run \`covey app destroy ${app}\` first.`;
  return createWarning('variables-differ', {
    message: `The variables of ${app} have changed since the backup. The restore replaces only the data, which may need the earlier passwords.`,
    fix: `Set the earlier passwords with \`covey env set ${app} NAME=VALUE\`.${completely}`,
  });
}

/** Returns the volumes of the backup that are to be restored. Errors: `refused`. */
function volumesToRestore(
  existing: ExistingRecord,
  { volumes, to, snapshots }: RestoreRequest__Output,
  backup: AppBackup,
): string[] {
  // The request names the snapshots of a plan that was shown earlier.
  if (snapshots.length > 0)
    return snapshots.map(
      (name) => assertSnapshotName(fullSnapshotName(existing.name, backup.volumes, name)).volume,
    );
  const project = projectOf(existing.name);
  const isRequested = (volume: string) =>
    volumes.includes(volume) || volumes.some((each) => volume === `${project}_${each}`);
  // A volume that the app no longer declares can still be restored into another volume.
  const requested =
    to !== '' && volumes.length > 0
      ? backup.volumes.filter(isRequested)
      : resolveReplaceableVolumes(existing, volumes);
  const former = to === '' ? formerVolumesOf(existing) : [];
  const found = requested.map((volume) =>
    [volume, ...former.flatMap((each) => (each.to.volume === volume ? each.volume : []))].filter((each) =>
      backup.volumes.includes(each),
    ),
  );
  if (found.flat().length > 0 && (volumes.length === 0 || found.every((each) => each.length > 0)))
    return found.flat();
  const when = new Date(backup.at).toISOString();
  throw new CoveyError(
    'refused',
    `The backup of ${existing.name} from ${when} does not contain the requested volumes.`,
    {
      hint: `It contains ${backup.volumes.join(', ') || 'no volumes'}. To restore a volume that the app no longer declares, use \`--volume\` and \`--to\`.`,
    },
  );
}

import { restorableVolumesOf } from '../../app/former-volumes.ts';
import { renamedVolume } from '../../app/rename.ts';
import { assertNotImporting } from '../../app/stopped.ts';
import { pairVolumes, type VolumePair } from '../../app/volume-pairs.ts';
import { assertPeersSupported, reportedPeers } from '../../cluster/node-support.ts';
import { assertRecordReadable, type ExistingRecord, loadRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { assertMasterAlive } from '../../engine/operations/placement.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { RestoreIntoRequest__Output as RestoreIntoRequest } from '../../generated/covey/v1/RestoreIntoRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import { warningProgress } from '../../lib/warnings.ts';
import type { CallContext, RpcHandlers } from '../../rpc/handler.ts';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import { restoreSnapshotsInto, volumePairWarnings } from '../volumes/index.ts';
import { type AppBackup, backupVolumesIn, savedNameOf } from './backup.ts';
import { type BackupDeps, selectAppBackup } from './catalog.ts';
import { restoreBackupVolumes } from './restore.ts';
import { createAppFromBackup } from './restore-missing-app.ts';

/** Handles `RestoreInto`, which restores the snapshots or a backup of one app into another. */
export function restoreIntoHandler(deps: BackupDeps): RpcHandlers['Cluster']['RestoreInto'] {
  return (request, call) => {
    assertValidRequest(request);
    return request.fromBackup
      ? restoreBackupInto(deps, request, call)
      : restoreSnapshotsInto(deps, request, call);
  };
}

function assertValidRequest({ app, source, at, snapshots }: RestoreIntoRequest): void {
  if (app === '' || source === '')
    throw new CoveyError('invalid', 'The restore needs both a source app and a target app.', {
      hint: 'Run `covey snapshot restore TARGET --from SOURCE`.',
    });
  if (app === source)
    throw new CoveyError('invalid', `${app} is both the source and the target.`, {
      hint: "Omit `--from` to restore the app's own data.",
    });
  if (at !== '' && snapshots.length > 0)
    throw new CoveyError('invalid', '`--snapshot` cannot be used together with `--at`.', {
      hint: 'Omit `--at`, because the name of a snapshot already specifies the time.',
    });
}

async function* restoreBackupInto(
  deps: BackupDeps,
  request: RestoreIntoRequest,
  call: CallContext,
): AsyncGenerator<Progress> {
  const { app, source } = request;
  const records = await loadRecords(deps.kv, call.signal);
  assertRecordReadable(records, app);
  const members = await deps.members();
  // The download precedes the operation, which makes the same check.
  assertPeersSupported(reportedPeers(deps.gossip, members).filter(({ isDown }) => !isDown));
  const backup = await selectAppBackup(deps, { ...request, app: source }, call.signal);
  const existing = records.readable.find(({ name }) => name === app);
  const ownRequest = { ...request, to: '' };
  if (existing === undefined) {
    yield* streamMessages((emit) => createAppFromBackup(deps, { request: ownRequest, backup, call }, emit));
    return;
  }
  assertMasterAlive(existing, liveMemberNames(members));
  assertNotImporting(existing, 'replace the data of');
  const pairs = pairBackupVolumes(backup, existing, request);
  for (const warning of volumePairWarnings(existing, pairs, { app: source, variables: backup.variables }))
    yield warningProgress(app, warning);
  yield* restoreBackupVolumes(deps, { existing, backup, pairs, request: ownRequest }, call);
}

function pairBackupVolumes(
  backup: AppBackup,
  { name, record }: ExistingRecord,
  { volumes, snapshots }: RestoreIntoRequest,
): VolumePair[] {
  // The user selects volumes by the names that they have since the source was renamed.
  const stored = backupVolumesIn(backup, backup.app);
  const source = { app: backup.app, volumes: stored.map(({ target }) => target) };
  // The snapshots of a plan are named after the volumes that they replace.
  const planned = snapshots.map((each) =>
    renamedVolume({ from: name, to: backup.app }, assertSnapshotName(each).volume),
  );
  const pairs = pairVolumes(
    source,
    { app: name, volumes: restorableVolumesOf({ name, record }) },
    volumes.length > 0 ? volumes : planned,
  );
  if (pairs.length === 0)
    throw new CoveyError('refused', `The backup of ${backup.app} contains no volumes.`, {
      hint: `Run \`covey backup list ${backup.app}\` to list its backups, and choose another with \`--at\`.`,
    });
  const toSavedName = { from: backup.app, to: savedNameOf(backup) };
  return pairs.map((pair) => ({ ...pair, source: renamedVolume(toSavedName, pair.source) }));
}

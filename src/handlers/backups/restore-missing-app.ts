import { referencedVolumes } from '../../app/claims.ts';
import { settingFieldsOf } from '../../app/description/apply.ts';
import { destroyedRecordKey, isSameApp } from '../../app/destroyed-record.ts';
import { projectOf } from '../../app/identity.ts';
import { type AppRecord, deployDirectory, parseRecord } from '../../app/record.ts';
import { releaseImageIds } from '../../app/releases.ts';
import { assertNewAppName } from '../../app/settings/name.ts';
import type { VolumePair } from '../../app/volume-pairs.ts';
import { missingAddressListWarnings } from '../../cluster/address-rules.ts';
import { defaultHostFor } from '../../cluster/base-domain.ts';
import { type AppRecords, loadRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import type { EmitProgress } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import type { SnapshotChoice } from '../../engine/planner/snapshot-choice.ts';
import type { RestoreRequest__Output } from '../../generated/covey/v1/RestoreRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, readWarnings, warningProgress } from '../../lib/warnings.ts';
import type { CallContext } from '../../rpc/handler.ts';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import { deployRelease, linksToNewCopies } from '../apps/index.ts';
import { previewProtection, restoredAccess } from '../routes/index.ts';
import { type AppBackup, backupSnapshotNames, backupVolumesIn, savedNameOf } from './backup.ts';
import type { BackupDeps } from './catalog.ts';
import { downloadBackup, withBackupContents } from './download.ts';
import { describeRestoredApp, originFieldsOf, restoredLinksOf } from './restored-app.ts';

type MissingAppRequest = Pick<
  RestoreRequest__Output,
  'app' | 'to' | 'volumes' | 'master' | 'wait' | 'planOnly' | 'open'
> & { online?: boolean };

/**
 * Creates an app as a first deploy of the contents of a backup. The backup is the app's own, or that
 * of another app.
 */
export async function createAppFromBackup(
  deps: BackupDeps,
  { request, backup, call }: { request: MissingAppRequest; backup: AppBackup; call: CallContext },
  emit: EmitProgress,
): Promise<void> {
  const { app, planOnly } = request;
  const isCopy = backup.app !== app;
  const isOffline = isCopy && !request.online;
  const hasOtherName = savedNameOf(backup) !== app;
  assertComplete(request, isCopy);
  const pairs = backupVolumesIn(backup, app);
  if (isCopy) assertNamesUnused(app, pairs, await loadRecords(deps.kv, call.signal));
  const live = liveMemberNames(await deps.members());
  const node = restoreNodeOf(request, backup, live);
  const download = { node, backup, pairs: planOnly ? [] : pairs, into: { app, images: !planOnly } };
  const loaded = await downloadBackup(deps, download, call.signal, emit);
  const { record, secrets, images } = loaded;
  const warn = (warnings: readonly Problem[]) => {
    for (const warning of warnings) emit(warningProgress(app, warning));
  };
  warn(readWarnings(loaded));
  // If the backup has no architecture for the images, the app's former master reports it.
  const source = record?.master ?? node;
  const backupImages = images && Object.keys(images.ids).length > 0 ? { ...images, node: source } : null;
  const peer = planOnly
    ? withBackupContents(deps.peer, {
        snapshots: [],
        images: backupImages ? releaseImageIds(backupImages) : [],
      })
    : deps.peer;
  const choices = snapshotChoicesOf(backup, pairs);
  let isRestored = false;
  try {
    if (record === undefined)
      throw new CoveyError('internal', `The backup of ${backup.app} was loaded without the app's record.`);
    const recordFields = (next: AppRecord) => {
      warn(unusedDataWarnings(app, next, choices));
      return originFieldsOf(app, backup, record);
    };
    await runOperation(
      deps,
      {
        ...commonRequestFields(call, request, emit),
        app,
        kind: 'deploy',
        action: `restore from a backup of ${backup.app}`,
      },
      (operation) =>
        deployRelease({ ...deps, peer }, operation, async ({ existing, records }) => {
          if (existing)
            throw new CoveyError('conflict', `Another operation deployed ${app} during the restore.`, {
              hint: 'Run the command again to replace only its data with the backup.',
            });
          const defaultHost = hasOtherName
            ? await defaultHostFor(deps.kv, { app, owner: undefined, records }, operation.signal)
            : undefined;
          const { warnings, ...described } = describeRestoredApp({
            app,
            backup,
            record,
            records,
            defaultHost,
            isOffline,
          });
          const linked = restoredLinksOf({ app, backup, record, records });
          warn([
            ...warnings,
            ...linked.warnings,
            ...(await missingAddressListWarnings(deps.kv, record, operation.signal)),
          ]);
          const original =
            records.readable.find(({ name }) => name === backup.app)?.record ??
            (await loadDestroyedRecord(deps, backup.app, record, operation.signal));
          const access = restoredAccess(record, original, hasOtherName);
          const rules = { original: { name: backup.app, record: access.original.record }, existing };
          return {
            ...described,
            ...releaseFromRecord(deps.deployRoot, { app, node, record, live }),
            ...(isOffline
              ? { ...(await previewProtection(operation, { access: '', password: '' }, rules)), slave: '' }
              : {
                  ...settingFieldsOf(record, isCopy),
                  ...access,
                  changes: isCopy ? {} : (loaded.settings ?? {}),
                }),
            links: isOffline
              ? await linksToNewCopies(
                  deps,
                  { name: backup.app, record },
                  { operation, by: call.caller.name, copiesData: true },
                )
              : linked.links,
            images: backupImages,
            // A copy is made in order to run, whatever the state of the original was.
            stopped: isCopy ? undefined : record.stopped,
            data: { from: 'snapshots', choices },
            recordFields,
          };
        }),
    );
    isRestored = !planOnly;
  } finally {
    // After a failure or a dry run, remove the secrets that the download has restored.
    if (!isRestored)
      for (const name of secrets)
        await deps.vault.remove({ app, owner: record?.owner, name }, AbortSignal.timeout(deps.timeouts.undo));
  }
}

/** Returns the node for an app that does not exist. Errors: `refused`. */
export function restoreNodeOf(
  { app, master }: Pick<MissingAppRequest, 'app' | 'master'>,
  backup: AppBackup,
  live: readonly string[],
): string {
  const node = master || backup.node;
  if (live.includes(node)) return node;
  throw new CoveyError('refused', `Cannot restore ${app} on ${node}: it is not a live node.`, {
    hint: 'Choose another node with `--master NODE`.',
  });
}

/** Returns the record that the app of a backup had when it was destroyed, if it had restrictions. */
async function loadDestroyedRecord(
  { kv }: Pick<BackupDeps, 'kv'>,
  app: string,
  saved: AppRecord,
  signal: AbortSignal,
): Promise<AppRecord | undefined> {
  const entry = await kv.get(destroyedRecordKey(app), { signal, consistent: true });
  const last = entry && parseRecord(app, entry.value);
  return last && isSameApp(saved, last) ? last : undefined;
}

function assertComplete({ app, to, volumes }: MissingAppRequest, isCopy: boolean): void {
  if (to === '' && volumes.length === 0) return;
  const state = isCopy ? 'does not exist yet' : 'no longer exists';
  throw new CoveyError('refused', `${app} ${state}, so it can only be restored completely.`, {
    hint: 'Omit `--volume` and `--to`. To extract single files from a backup, use `restic restore`.',
  });
}

/** The download already creates snapshots, secrets and images under the new app's names. */
function assertNamesUnused(app: string, pairs: readonly VolumePair[], records: AppRecords): void {
  try {
    assertNewAppName(app);
  } catch (thrown) {
    throw new CoveyError('invalid', asCoveyError(thrown).message, {
      cause: thrown,
      hint: 'Name an existing app, or choose a new name with at most 40 lower-case letters, digits and hyphens.',
    });
  }
  const project = projectOf(app);
  const rival = [...records.readable, ...records.unreadable].find(({ name }) => projectOf(name) === project);
  if (rival)
    throw new CoveyError(
      'conflict',
      `${app} would share the compose project ${project} with ${rival.name}.`,
      {
        hint: 'Choose a name that differs in its letters or digits, not only in hyphens.',
      },
    );
  for (const { name, record } of records.readable) {
    const shared = pairs.find(({ target }) => referencedVolumes(record).includes(target));
    if (shared)
      throw new CoveyError('conflict', `${app} would share the volume ${shared.target} with ${name}.`, {
        hint: `Deploy ${app} with its own volumes first, then restore the data with \`--volume NAME=TARGET\`.`,
      });
  }
}

function snapshotChoicesOf({ at }: AppBackup, pairs: readonly VolumePair[]): SnapshotChoice[] {
  return backupSnapshotNames({ at, volumes: pairs.map(({ target }) => target) }).map((name) => {
    const snapshot = assertSnapshotName(name);
    return { volume: snapshot.volume, snapshot };
  });
}

/** A deploy restores only the replicated volumes that the release declares. */
function unusedDataWarnings(
  app: string,
  { volumes }: AppRecord,
  choices: readonly SnapshotChoice[],
): Problem[] {
  return choices
    .filter(({ volume }) => !volumes.includes(volume))
    .map(({ volume, snapshot }) =>
      createWarning('volume-skipped', {
        volume,
        subject: snapshot.name,
        message: `${app} has no replicated volume ${volume}, so that data is only downloaded, as snapshot ${snapshot.name}.`,
        fix: `To use it, run \`covey snapshot restore ${app} --snapshot ${snapshot.name} --to VOLUME\`.`,
      }),
    );
}

/** Returns the commit and the nodes with which the app is deployed. */
function releaseFromRecord(
  deployRoot: string,
  { app, node, record, live }: { app: string; node: string; record: AppRecord; live: readonly string[] },
) {
  const { commit = '' } = record;
  const slave = [record.slave, record.master].find((each) => each && each !== node && live.includes(each));
  const release = deployDirectory(deployRoot, app, record).slice(deployRoot.length + 1);
  return {
    commit,
    master: node,
    slave: (record.slave && slave) || '',
    update: false,
    ...(commit !== '' && { ran: { commit, release, nodes: [node] } }),
  };
}

import { projectOf } from '../../app/identity.ts';
import { type AppRecord, deployDirectory } from '../../app/record.ts';
import { releaseImageIds } from '../../app/releases.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { assertRecordReadable, type ExistingRecord, loadRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import { type EmitProgress, streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { RestoreRequest__Output } from '../../generated/covey/v1/RestoreRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, readWarnings, warningProgress } from '../../lib/warnings.ts';
import type { CallContext, RpcHandlers } from '../../rpc/handler.ts';
import type { PeerClients } from '../../rpc/peer-client.ts';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import { deployRelease } from '../apps/deploy/deploy-release.ts';
import { assertMasterAlive } from '../operations/placement.ts';
import { fullSnapshotName, resolveReplaceableVolumes } from '../volumes/app-volumes.ts';
import { restoreSnapshotsHandler } from '../volumes/restore.ts';
import { type AppBackup, backupSnapshotNames } from './backup.ts';
import { type BackupDeps, selectAppBackup } from './catalog.ts';
import type { LoadedBackup } from './contents/contents.ts';
import { remoteBackups } from './remote.ts';

/**
 * Handles `Restore`, which restores an app's volumes from snapshots on its master or from a backup.
 */
export function restoreHandler(deps: BackupDeps): RpcHandlers['Cluster']['Restore'] {
  const fromSnapshots = restoreSnapshotsHandler(deps);
  return (request, call) =>
    request.fromBackup ? restoreFromBackup(deps, request, call) : fromSnapshots(request, call);
}

/**
 * Downloads a backup to the app's master as safety snapshots while the app keeps running, and then
 * restores those snapshots. Only that second phase holds the app's lock.
 */
async function* restoreFromBackup(
  deps: BackupDeps,
  request: RestoreRequest__Output,
  call: CallContext,
): AsyncGenerator<Progress> {
  const { app, planOnly } = request;
  const records = await loadRecords(deps.kv, call.signal);
  assertRecordReadable(records, app);
  const existing = records.readable.find(({ name }) => name === app);
  const backup = await selectAppBackup(deps, request, call.signal);
  if (existing === undefined) {
    yield* streamMessages((emit) => restoreMissingApp(deps, { request, backup, call }, emit));
    return;
  }
  const live = liveMemberNames(await deps.members());
  assertMasterAlive(existing, live);
  const { master } = existing.record;
  const volumes = volumesToRestore(existing, request, backup);
  const snapshots = backupSnapshotNames({ ...backup, volumes });
  const missingVolumes = existing.record.volumes.filter((volume) => !backup.volumes.includes(volume));
  for (const volume of request.volumes.length === 0 ? missingVolumes : []) {
    const message = `Volume ${volume} is not in the backup, so it keeps its current data.`;
    yield warningProgress(app, createWarning('backup-lacks-volume', { volume, message }));
  }
  if (request.to === '' && backup.variables !== existing.record.settings?.variables?.version)
    yield warningProgress(app, changedVariablesWarning(existing));
  if (!planOnly)
    yield* streamMessages(async (emit) => {
      await download(deps, { node: master, backup, volumes, whole: false }, call.signal, emit);
    });
  const peer = planOnly ? withBackupContents(deps.peer, { snapshots, images: [] }) : deps.peer;
  const snapshotRequest = { ...request, fromBackup: false, at: '', volumes: [], snapshots };
  yield* restoreSnapshotsHandler({ ...deps, peer })(snapshotRequest, call);
}

/** A database in the backup still has the password from the time of the backup. */
function changedVariablesWarning({ name: app, record }: ExistingRecord): Problem {
  // A tenant's app cannot be restored once it is destroyed.
  const completely = record.owner
    ? ''
    : ` To also restore the backup's code, settings and variables, run \`covey destroy ${app}\` first.`;
  return createWarning('variables-differ', {
    message: `The variables of ${app} have changed since the backup. The restore replaces only the data, which may need the earlier passwords.`,
    fix: `Set the earlier passwords with \`covey env set\`.${completely}`,
  });
}

/** Adds the contents of a backup to what nodes report, so that a dry run can plan with them. */
function withBackupContents(
  peer: PeerClients,
  contents: Record<'snapshots' | 'images', readonly string[]>,
): PeerClients {
  return (node) => ({
    ...peer(node),
    Snapshots: async (request, options) => {
      const { snapshots = [], images = [], ...reply } = await peer(node).Snapshots(request, options);
      return {
        ...reply,
        snapshots: [...new Set([...snapshots, ...contents.snapshots])],
        images: [...new Set([...images, ...contents.images])],
      };
    },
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
  const available = requested.filter((volume) => backup.volumes.includes(volume));
  if (available.length > 0 && (volumes.length === 0 || available.length === requested.length))
    return available;
  const when = new Date(backup.at).toISOString();
  throw new CoveyError(
    'refused',
    `The backup of ${existing.name} from ${when} does not contain the requested volumes.`,
    {
      hint: `It contains ${backup.volumes.join(', ') || 'no volumes'}. To restore a volume that the app no longer declares, use \`--volume\` and \`--to\`.`,
    },
  );
}

interface DownloadOptions {
  node: string;
  backup: AppBackup;
  volumes: readonly string[];
  whole: boolean;
  images?: boolean;
}

async function download(
  deps: BackupDeps,
  { node, backup, volumes, whole, images = false }: DownloadOptions,
  signal: AbortSignal,
  emit: EmitProgress,
): Promise<LoadedBackup> {
  const startedAt = Date.now();
  const step = { id: `load@${node}`, node, title: 'download the backup' };
  const emitStep = (state: 'RUNNING' | 'DONE' | 'FAILED', detail: string) =>
    emit({ step: { ...step, state, percent: -1, detail, elapsedMs: Date.now() - startedAt } });
  emitStep('RUNNING', '');
  try {
    const report = (_: number, detail: string) => emitStep('RUNNING', detail);
    const { app, id } = backup;
    const loaded = await remoteBackups(deps.peer(node)).load(
      { app, id, volumes, whole, images },
      { signal, report },
    );
    emitStep('DONE', '');
    return loaded;
  } catch (thrown) {
    emitStep('FAILED', asCoveyError(thrown).message);
    throw thrown;
  }
}

/** Restores an app that no longer exists, as a first deploy of the contents of the backup. */
async function restoreMissingApp(
  deps: BackupDeps,
  options: { request: RestoreRequest__Output; backup: AppBackup; call: CallContext },
  emit: EmitProgress,
): Promise<void> {
  const { request, backup, call } = options;
  const { app, planOnly, to, volumes } = request;
  if (to !== '' || volumes.length > 0)
    throw new CoveyError('refused', `${app} no longer exists, so it can only be restored completely.`, {
      hint: 'Omit `--volume` and `--to`. To extract single files from a backup, use `restic restore`.',
    });
  const live = liveMemberNames(await deps.members());
  const node = request.master || backup.node;
  if (!live.includes(node))
    throw new CoveyError('refused', `Cannot restore ${app} on ${node}: it is not a live node.`, {
      hint: 'Choose another node with `--master NODE`.',
    });
  const volumesToLoad = planOnly ? [] : backup.volumes;
  const loaded = await download(
    deps,
    { node, backup, volumes: volumesToLoad, whole: true, images: !planOnly },
    call.signal,
    emit,
  );
  const { record, secrets, images } = loaded;
  for (const warning of readWarnings(loaded)) emit(warningProgress(app, warning));
  // If the backup has no architecture for the images, the app's former master reports it.
  const source = record?.master ?? node;
  const backupImages = images && Object.keys(images.ids).length > 0 ? { ...images, node: source } : null;
  const peer = planOnly
    ? withBackupContents(deps.peer, {
        snapshots: [],
        images: backupImages ? releaseImageIds(backupImages) : [],
      })
    : deps.peer;
  let isRestored = false;
  try {
    if (record === undefined)
      throw new CoveyError('internal', `The backup of ${app} was loaded without the app's record.`);
    await runOperation(
      deps,
      { ...commonRequestFields(call, request, emit), app, kind: 'deploy' },
      (operation) =>
        deployRelease({ ...deps, peer }, operation, ({ existing }) => {
          if (existing)
            throw new CoveyError('conflict', `Another operation deployed ${app} during the restore.`, {
              hint: 'Run the command again to replace only its data with the backup.',
            });
          return {
            ...specFromRecord(deps, { app, node, record, live }),
            images: backupImages,
            data: dataFromBackup(backup),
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

const dataFromBackup = (backup: AppBackup) => ({
  from: 'snapshots' as const,
  choices: backupSnapshotNames(backup).map((name) => {
    const snapshot = assertSnapshotName(name);
    return { volume: snapshot.volume, snapshot };
  }),
});

/**
 * Returns the identity, commit and nodes with which the app is deployed again.
 * @throws CoveyError `refused` for a tenant's app, which only that tenant may deploy
 */
function specFromRecord(
  { deployRoot }: Pick<ClusterContext, 'deployRoot'>,
  { app, node, record, live }: { app: string; node: string; record: AppRecord; live: readonly string[] },
) {
  const { repo_url: repoUrl, branch, commit = '', owner } = record;
  if (owner)
    throw new CoveyError(
      'refused',
      `${app} belonged to the tenant ${owner}, and only that tenant may deploy it.`,
      {
        hint: 'Ask the tenant to deploy the app, then run this command again to restore its data.',
      },
    );
  const slave = [record.slave, record.master].find((each) => each && each !== node && live.includes(each));
  const release = deployDirectory(deployRoot, app, record).slice(deployRoot.length + 1);
  return {
    identity: { name: app, project: projectOf(app), repoUrl, branch },
    commit,
    settings: record.settings ?? null,
    master: node,
    slave: (record.slave && slave) || '',
    update: false,
    ...(commit !== '' && { ran: { commit, release, nodes: [node] } }),
  };
}

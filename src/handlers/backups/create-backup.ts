import { randomUUID } from 'node:crypto';
import { volumesBackedUp } from '../../app/definition/backup.ts';
import { projectOf } from '../../app/identity.ts';
import type { NamedRecord } from '../../app/record.ts';
import { releaseImageIds } from '../../app/releases.ts';
import { isReplicaDamaged } from '../../cluster/node-reports.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import { loadReleasesOrEmpty } from '../../cluster/releases.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { planOnMaster } from '../../engine/operations/on-master.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import { assertMasterAlive } from '../../engine/operations/placement.ts';
import { type EmitProgress, streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields, type OperationRequest } from '../../engine/operations/request.ts';
import { planSnapshot } from '../../engine/planner/snapshot.ts';
import type { Outcome } from '../../generated/covey/v1/Outcome.ts';
import { asCoveyError, ignoreCode } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { tolerateStalls } from '../../lib/stalls.ts';
import { createWarning, readWarnings, warningProgress } from '../../lib/warnings.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { parseSnapshotName } from '../../volumes/snapshot-name.ts';
import { isReplacedByNewApp, recordBackupOutcome, recordUploadStart } from './backup-state.ts';
import type { BackupDeps } from './catalog.ts';
import type { BackupContents, SavedBackup } from './contents/contents.ts';
import { remoteBackups } from './remote.ts';
import { noBackupStore } from './store/store.ts';
import { assertWriter } from './store/writer.ts';

export type BackupOptions = Pick<OperationRequest, 'requestId' | 'by' | 'wait' | 'signal' | 'emit'>;

/** Handles `Backup`, which uploads a backup of an app now. */
export function backupHandler(deps: BackupDeps): RpcHandlers['Cluster']['Backup'] {
  return ({ app, wait }, call) =>
    streamMessages(async (emit) => {
      const { name } = findApp(await loadRecords(deps.kv, call.signal), app);
      await backUpApp(deps, name, commonRequestFields(call, { wait, planOnly: false }, emit));
    });
}

/**
 * Snapshots all volumes of an app at the same moment and replicates the snapshots to the slave,
 * which uploads them. This keeps the load off the master and its network link. Only the snapshot
 * phase holds the app's lock. The outcome is recorded for `covey status`.
 * Errors: those of a snapshot and of the backup store.
 */
export async function backUpApp(deps: BackupDeps, app: string, options: BackupOptions): Promise<SavedBackup> {
  const { signal, emit } = options;
  const settings = await deps.backups.find(signal);
  if (settings === undefined) throw noBackupStore();
  assertWriter(settings);
  const existing = findApp(await loadRecords(deps.kv, signal), app);
  const record = async (outcome: Parameters<typeof recordBackupOutcome>[2]) => {
    if (!(await isReplacedByNewApp(deps.kv, existing))) await recordBackupOutcome(deps.kv, app, outcome);
  };
  try {
    const { node, at, outcome } = await createSnapshots(deps, existing, options);
    const pulled = await tolerateStalls(signal, () => pulledImages(deps, app, signal));
    await recordUploadStart(deps.kv, app);
    const saved = await upload(deps, { app, node, at, pulled, snapshots: outcome.snapshots ?? [] }, options);
    for (const warning of readWarnings(saved)) emit(warningProgress(app, warning));
    await record(saved);
    emit({ outcome: { ...outcome, backup: { id: saved.id, bytes: saved.bytes } } });
    return saved;
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    // A cancellation or a held lock is not a failure of the backup.
    if (code !== 'locked' && !signal.aborted)
      await record({ error: message }).catch(
        () => undefined, // the original error is thrown instead
      );
    throw thrown;
  }
}

interface BackupSnapshots {
  /** The node that has the snapshots and uploads them. */
  node: string;
  /** The time of the snapshots, in Unix milliseconds. */
  at: number;
  outcome: Outcome;
}

/**
 * Creates the snapshots and sends them to the slave. If that is not possible, the master uploads.
 */
async function createSnapshots(
  deps: BackupDeps,
  existing: ExistingRecord,
  options: BackupOptions,
): Promise<BackupSnapshots> {
  const { name: app } = existing;
  const { master, slave, deploy_id: deployId = '' } = existing.record;
  const volumes = volumesBackedUp(existing.record);
  const live = liveMemberNames(await deps.members());
  assertMasterAlive(existing, live);
  const liveSlave = slave !== null && live.includes(slave) && !deps.insecure ? slave : undefined;
  const warnOfMaster = (node: string, reason: string) => {
    const message = joinSentences([`${master} uploads the backup, because ${node} ${reason}`]);
    options.emit(warningProgress(app, createWarning('backup-sent-by-master', { node, message })));
  };
  const obstacle = liveSlave && (await findUploadObstacle(deps, existing, liveSlave, options.signal));
  if (liveSlave && obstacle) warnOfMaster(liveSlave, obstacle);
  const usableSlave = obstacle ? undefined : liveSlave;
  if (volumes.length === 0)
    return { node: usableSlave ?? master, at: Date.now(), outcome: { app, deployId } };
  if (usableSlave !== undefined) {
    try {
      return await runSnapshot(deps, app, { ...options, node: usableSlave, to: usableSlave });
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code === 'locked' || options.signal.aborted) throw thrown;
      warnOfMaster(usableSlave, `did not receive the snapshots: ${message}`);
    }
  }
  return runSnapshot(deps, app, { ...options, requestId: randomUUID(), node: master });
}

async function runSnapshot(
  deps: BackupDeps,
  app: string,
  { node, to, ...options }: BackupOptions & { node: string; to?: string },
): Promise<BackupSnapshots> {
  let outcome: Outcome = {};
  // Withhold the snapshot's outcome and extend its plan, because the upload still follows.
  const emit: EmitProgress = ({ outcome: reported, plan, ...progress }) => {
    if (reported) outcome = reported;
    else if (plan)
      options.emit({
        plan: { ...plan, purpose: 'backup', steps: [...(plan.steps ?? []), uploadStep(node)] },
      });
    else options.emit(progress);
  };
  await runOperation(deps, { ...options, emit, app, kind: 'snapshot', action: 'backup' }, (operation) =>
    planOnMaster(deps, operation, (input) => {
      const { record } = input.existing;
      const snapshotOptions = { volumes: volumesBackedUp(record), around: record.backup, stop: false, to };
      return planSnapshot({ ...input, ...snapshotOptions });
    }),
  );
  const [first = ''] = outcome.snapshots ?? [];
  return { node, at: (parseSnapshotName(first)?.at ?? 0) / 1_000, outcome };
}

/**
 * Returns the images that the master has pulled. Only the master can report this, because other
 * nodes get their images from it.
 */
async function pulledImages(
  deps: BackupDeps,
  app: string,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const { record } = findApp(await loadRecords(deps.kv, signal), app);
  const images = await runningImageIds(deps, { name: app, record }, signal);
  if (images.length === 0) return {};
  const query = { project: projectOf(app), volumes: [], images, origins: true };
  return (await deps.peer(record.master).Snapshots(query, { signal })).pulled ?? {};
}

async function runningImageIds(
  { kv }: BackupDeps,
  { name, record }: NamedRecord,
  signal: AbortSignal,
): Promise<string[]> {
  const releases = await loadReleasesOrEmpty(kv, name, { signal, warn: () => undefined });
  const images = releases.find((each) => each.record.deploy_id === record.deploy_id)?.images;
  return images ? releaseImageIds(images) : [];
}

/** Returns why a backup from the replica would be damaged or incomplete, as a clause about that node. */
async function findUploadObstacle(
  deps: BackupDeps,
  app: NamedRecord,
  node: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const damaged = volumesBackedUp(app.record).find((volume) =>
    isReplicaDamaged(deps.memory.nodes(), node, volume),
  );
  if (damaged !== undefined) return `has a damaged copy of volume ${damaged}`;
  return (await lacksImagesOfMaster(deps, app, node, signal))
    ? 'does not have all images of the app'
    : undefined;
}

/** The replica gets the images after a deploy's commit, or later in the background. */
async function lacksImagesOfMaster(
  deps: BackupDeps,
  app: NamedRecord,
  node: string,
  signal: AbortSignal,
): Promise<boolean> {
  const imagesOn = async (holder: string, images: string[]) => {
    const query = { project: projectOf(app.name), volumes: [], images };
    return (await deps.peer(holder).Snapshots(query, { signal })).images ?? [];
  };
  const ids = await runningImageIds(deps, app, signal);
  if (ids.length === 0) return false;
  // If the node does not respond, sending the snapshots to it fails too, with a better message.
  const present = await imagesOn(node, ids).catch(ignoreCode('unavailable'));
  const missing = ids.filter((id) => present && !present.includes(id));
  return missing.length > 0 && (await imagesOn(app.record.master, missing)).length > 0;
}

/**
 * The upload as a step for display. It cannot be part of the real plan, because it holds no lock.
 */
const uploadStep = (node: string) => ({
  id: `backup@${node}`,
  node,
  title: 'upload the backup',
  afterCommit: true,
});

async function upload(
  deps: BackupDeps,
  { node, ...contents }: { node: string } & Parameters<BackupContents['save']>[0],
  { signal, emit }: BackupOptions,
): Promise<SavedBackup> {
  const startedAt = Date.now();
  const { afterCommit: _, ...step } = uploadStep(node);
  const emitStep = (state: 'RUNNING' | 'DONE' | 'FAILED', percent: number, detail: string) =>
    emit({ step: { ...step, state, percent, detail, elapsedMs: Date.now() - startedAt } });
  emitStep('RUNNING', -1, '');
  try {
    const report = (detail: string, percent = -1) => emitStep('RUNNING', percent, detail);
    const saved = await remoteBackups(deps.peer(node)).save(contents, { signal, report });
    emitStep('DONE', 100, '');
    return saved;
  } catch (thrown) {
    emitStep('FAILED', -1, asCoveyError(thrown).message);
    throw thrown;
  }
}

import { BACKUP_VERIFICATION_LOCK } from '../../../app/keys.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import { describeLockHolder } from '../../../consul/lock-holder.ts';
import { streamMessages, withHeartbeat } from '../../../engine/operations/progress.ts';
import { STEP_IDLE_TIMEOUT_MS } from '../../../engine/operations/remote-steps.ts';
import { commonRequestFields } from '../../../engine/operations/request.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { type CopyResult, readCopyEvents, withCopyProgress } from '../../containers/index.ts';
import { isBackupOfEarlierApp } from '../backup.ts';
import { isReplacedByNewApp } from '../backup-state.ts';
import type { BackupDeps } from '../catalog.ts';
import type { BackupOptions } from '../create-backup.ts';
import { noBackupStore } from '../store/store.ts';
import { recordVerificationOutcome } from './verification-state.ts';

/**
 * Handles `ProveBackup`, which restores an app's newest backup into a copy and checks that the copy
 * responds.
 */
export function proveBackupHandler(deps: BackupDeps): RpcHandlers['Cluster']['ProveBackup'] {
  return ({ app, wait }, call) =>
    streamMessages(async (emit) => {
      const { name } = findApp(await loadRecords(deps.kv, call.signal), app);
      await verifyNewestBackup(deps, name, commonRequestFields(call, { wait, planOnly: false }, emit));
    });
}

/**
 * Verifies an app's newest backup with a test restore on one node. Only one verification runs in
 * the cluster at a time. It does not need the app's lock, because it does not touch the app. The
 * outcome is recorded for `covey status`.
 */
export async function verifyNewestBackup(
  deps: BackupDeps,
  app: string,
  options: BackupOptions,
): Promise<CopyResult> {
  const { signal, emit, by } = options;
  if ((await deps.backups.find(signal)) === undefined) throw noBackupStore();
  const lock = await acquireVerificationLock(deps, app, options);
  const lockedSignal = AbortSignal.any([signal, lock.signal]);
  let existing: ExistingRecord | undefined;
  const record = async (outcome: Parameters<typeof recordVerificationOutcome>[2]) => {
    if (existing && !(await isReplacedByNewApp(deps.kv, existing)))
      await recordVerificationOutcome(deps.kv, app, outcome);
  };
  try {
    existing = findApp(await loadRecords(deps.kv, lockedSignal), app);
    const { record: current } = existing;
    const backups = await deps.backups.list(app, lockedSignal);
    const backup = backups.findLast((each) => !isBackupOfEarlierApp(each, current));
    if (backup === undefined)
      throw new CoveyError('not-found', `There is no backup of ${app} yet.`, {
        hint: `Run \`covey backup create ${app}\` to create one.`,
      });
    const result = await verifyOnAnyNode(deps, existing, backup.id, { ...options, signal: lockedSignal });
    await record({ ...result, at: backup.at });
    deps.logger.info({ app, by, ...result }, 'Verified the newest backup with a test restore');
    emit({ outcome: { app, elapsedMs: result.took } });
    return result;
  } catch (thrown) {
    // A cancellation is not a failure of the backup.
    if (!lockedSignal.aborted)
      await record({ error: asCoveyError(thrown).message }).catch(
        () => undefined, // the original error is thrown instead
      );
    throw thrown;
  } finally {
    await lock.release().catch(() => undefined); // the lock is also freed when its session expires
  }
}

/** Errors: `locked` if another backup is being verified and `wait` is not set. */
function acquireVerificationLock(
  deps: BackupDeps,
  app: string,
  { requestId, by, wait = false, signal, emit }: BackupOptions,
) {
  const holder = { node: deps.node, operation: 'prove', requestId, since: new Date().toISOString(), by };
  let waiting: Problem | undefined;
  const emitWaiting = () => {
    if (waiting) emit(warningProgress(app, waiting));
  };
  const onWaiting: Parameters<BackupDeps['acquire']>[2]['onWaiting'] = (other) => {
    const message = `Waiting for another test restore, which is ${describeLockHolder(other)}.`;
    waiting = createWarning('waiting-for-lock', { subject: other?.requestId ?? '', message });
    emitWaiting();
  };
  return withHeartbeat(emitWaiting, () =>
    deps.acquire(BACKUP_VERIFICATION_LOCK, holder, { wait, signal, onWaiting }),
  );
}

/**
 * Runs the test restore on the first node that can. A node that lacks free space or cannot get an
 * image is skipped.
 */
async function verifyOnAnyNode(
  deps: BackupDeps,
  existing: ExistingRecord,
  id: string,
  options: BackupOptions,
): Promise<CopyResult> {
  const nodes = await candidateNodes(deps, existing);
  for (const [index, node] of nodes.entries()) {
    try {
      return await verifyOnNode(deps, { node, app: existing.name, id }, options);
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      const next = nodes[index + 1];
      const isNodeSpecific = code === 'refused' || code === 'not-found';
      if (!isNodeSpecific || next === undefined || options.signal.aborted) throw thrown;
      const text = joinSentences([`${node} cannot run the test restore, so ${next} runs it: ${message}`]);
      options.emit(
        warningProgress(existing.name, createWarning('verify-node-skipped', { node, message: text })),
      );
    }
  }
  throw new CoveyError('refused', `No live node can run the test restore of ${existing.name}.`, {
    hint: 'Run `covey node list` to check the nodes.',
  });
}

/**
 * Returns the nodes to try, in order: the slave, which has the images, then the others by free
 * space. The master comes last, so that the app's clients are not affected. A tenant's app is only
 * restored on its own nodes.
 */
async function candidateNodes(deps: BackupDeps, { record }: ExistingRecord): Promise<string[]> {
  const live = liveMemberNames(await deps.members());
  const { master, slave, owner } = record;
  const free = new Map(
    deps.memory.nodes().map(({ name, load }) => [name, Number(load?.storeFreeBytes ?? 0)]),
  );
  // Without certificates, nodes cannot exchange images.
  const others =
    owner || deps.insecure
      ? []
      : live
          .filter((node) => node !== master && node !== slave)
          .toSorted((a, b) => (free.get(b) ?? 0) - (free.get(a) ?? 0));
  return [...(slave ? [slave] : []), ...others, master].filter((node) => live.includes(node));
}

function verifyOnNode(
  deps: BackupDeps,
  { node, ...backup }: { node: string; app: string; id: string },
  { signal, emit }: BackupOptions,
): Promise<CopyResult> {
  const plan = { app: backup.app, node, operation: 'prove', loadTitle: 'restore the backup into a copy' };
  return withCopyProgress(plan, emit, (report) =>
    readCopyEvents(deps.peer(node).TryBackup(backup, { signal, idle: STEP_IDLE_TIMEOUT_MS }), report),
  );
}

import { randomUUID } from 'node:crypto';
import { volumesBackedUp } from '../../app/definition/backup.ts';
import { projectOf } from '../../app/identity.ts';
import { idsOf } from '../../app/releases.ts';
import type { Contents, Saved } from '../../backups/contents.ts';
import { noteBackup, recordUploadStart } from '../../backups/last.ts';
import { noBackupStore } from '../../backups/store.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { releasesOrNew } from '../../cluster/releases.ts';
import { liveNames } from '../../cluster/view.ts';
import { operate } from '../../engine/operations/operation.ts';
import { type Emit, streamed } from '../../engine/operations/progress.ts';
import { askedBy, type OperationRequest } from '../../engine/operations/request.ts';
import { planSnapshot } from '../../engine/planner/snapshot.ts';
import type { Outcome } from '../../generated/covey/v1/Outcome.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { createWarning, readWarnings, warningProgress } from '../../lib/warnings.ts';
import type { Handlers } from '../../rpc/handler.ts';
import { parseSnapshotName } from '../../volumes/snapshot-name.ts';
import { planOnMaster } from '../apps/on-master.ts';
import { assertMasterAlive } from '../apps/targets.ts';
import type { Deps } from '../deps.ts';
import { remoteBackups } from './remote.ts';

type Asked = Pick<OperationRequest, 'requestId' | 'by' | 'wait' | 'signal' | 'emit'>;

/** Sends an app to the store of backups now. */
export function backup(deps: Deps): Handlers['Cluster']['Backup'] {
  return ({ app, wait }, call) =>
    streamed(async (emit) => {
      const { name } = findApp(await loadRecords(deps.kv, call.signal), app);
      await backUp(deps, name, askedBy(call, { wait, planOnly: false }, emit));
    });
}

/**
 * Snapshots all volumes of an app at one moment, has them on its slave, and that sends them: the
 * app's own node and line have nothing to do with it. Only the first part holds the app's lock.
 * How it went is noted for `covey status`. Errors: those of a snapshot, and of the store.
 */
export async function backUp(deps: Deps, app: string, asked: Asked): Promise<Saved> {
  const { signal, emit } = asked;
  if ((await deps.backups.find(signal)) === undefined) throw noBackupStore();
  try {
    const { node, at, outcome } = await keep(deps, app, asked);
    const pulled = await pulledImages(deps, app, signal);
    await recordUploadStart(deps.kv, app);
    const saved = await send(deps, { app, node, at, pulled, snapshots: outcome.snapshots ?? [] }, asked);
    for (const warning of readWarnings(saved)) emit(warningProgress(app, warning));
    await noteBackup(deps.kv, app, saved);
    emit({ outcome });
    return saved;
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    // That it was given up, or has to wait, says nothing of the backups.
    if (code !== 'locked' && !signal.aborted)
      await noteBackup(deps.kv, app, { error: message }).catch(
        () => undefined, // what went wrong first is thrown
      );
    throw thrown;
  }
}

interface Made {
  /** That has the snapshots, and sends them. */
  node: string;
  /** When they were made, in unix milliseconds. */
  at: number;
  outcome: Outcome;
}

/** Makes the snapshots, on the slave too where that takes them. */
async function keep(deps: Deps, app: string, asked: Asked): Promise<Made> {
  const existing = findApp(await loadRecords(deps.kv, asked.signal), app);
  const { master, slave, deploy_id: deployId = '' } = existing.record;
  const volumes = volumesBackedUp(existing.record);
  const live = liveNames(await deps.members());
  assertMasterAlive(existing, live);
  const other = slave !== null && live.includes(slave) && !deps.insecure ? slave : undefined;
  if (volumes.length === 0) return { node: other ?? master, at: Date.now(), outcome: { app, deployId } };
  if (other !== undefined) {
    try {
      return await snapshot(deps, app, { ...asked, node: other, to: other });
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code === 'locked' || asked.signal.aborted) throw thrown;
      const text = joinSentences([
        `${master} uploads the backup, because ${other} did not receive the snapshots: ${message}`,
      ]);
      asked.emit(
        warningProgress(app, createWarning('backup-sent-by-master', { node: other, message: text })),
      );
    }
  }
  return snapshot(deps, app, { ...asked, requestId: randomUUID(), node: master });
}

async function snapshot(
  deps: Deps,
  app: string,
  { node, to, ...asked }: Asked & { node: string; to?: string },
): Promise<Made> {
  let outcome: Outcome = {};
  // It is not done when the snapshots are.
  const emit: Emit = ({ outcome: made, plan, ...progress }) => {
    if (made) outcome = made;
    else if (plan) asked.emit({ plan: { ...plan, steps: [...(plan.steps ?? []), sendingFrom(node)] } });
    else asked.emit(progress);
  };
  await operate(deps, { ...asked, emit, app, kind: 'snapshot' }, (operation) =>
    planOnMaster(deps, operation, (found) => {
      const { record } = found.existing;
      const how = { volumes: volumesBackedUp(record), around: record.backup, stop: false, to };
      return planSnapshot({ ...found, ...how });
    }),
  );
  const [first = ''] = outcome.snapshots ?? [];
  return { node, at: (parseSnapshotName(first)?.at ?? 0) / 1_000, outcome };
}

/** Only the master knows what it has pulled: others have its images from there. */
async function pulledImages(deps: Deps, app: string, signal: AbortSignal): Promise<Record<string, string>> {
  const { record } = findApp(await loadRecords(deps.kv, signal), app);
  const releases = await releasesOrNew(deps.kv, app, { signal, warn: () => undefined });
  const images = releases.find((each) => each.record.deploy_id === record.deploy_id)?.images;
  if (images === undefined) return {};
  const about = { project: projectOf(app), volumes: [], images: idsOf(images), origins: true };
  return (await deps.peer(record.master).Snapshots(about, { signal })).pulled ?? {};
}

/** What follows the plan of the snapshots, in whose place it can't be: it holds no lock. */
const sendingFrom = (node: string) => ({
  id: `backup@${node}`,
  node,
  title: 'upload the backup',
  afterCommit: true,
});

async function send(
  deps: Deps,
  { node, ...what }: { node: string } & Parameters<Contents['save']>[0],
  { signal, emit }: Asked,
): Promise<Saved> {
  const begun = Date.now();
  const { afterCommit: _, ...step } = sendingFrom(node);
  const tell = (state: 'RUNNING' | 'DONE' | 'FAILED', percent: number, detail: string) =>
    emit({ step: { ...step, state, percent, detail, elapsedMs: Date.now() - begun } });
  tell('RUNNING', -1, '');
  try {
    const report = (percent: number, detail: string) => tell('RUNNING', percent, detail);
    const saved = await remoteBackups(deps.peer(node)).save(what, { signal, report });
    tell('DONE', 100, '');
    return saved;
  } catch (thrown) {
    tell('FAILED', -1, asCoveyError(thrown).message);
    throw thrown;
  }
}

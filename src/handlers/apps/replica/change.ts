import { type PastOperation, withOperation } from '../../../app/history.ts';
import { lockKey, replicaCopyLockKey } from '../../../app/keys.ts';
import { automaticFailoverOf, type StoredProtectionGoal } from '../../../app/protection-goal.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import { assertNotImporting } from '../../../app/stopped.ts';
import { ifAvailable, type Memory } from '../../../cluster/memory.ts';
import { assertPeersSupported, reportedPeers } from '../../../cluster/node-support.ts';
import { sharingAppsOf } from '../../../cluster/placement/sharing-apps.ts';
import { assertNoWitness } from '../../../cluster/placement/witness.ts';
import { appNotFoundError, type ExistingRecord, loadRecord } from '../../../cluster/records.ts';
import { loadReleasesOrEmpty } from '../../../cluster/releases.ts';
import { liveMemberNames, recordedAppsIn } from '../../../cluster/view.ts';
import { standbyWarning } from '../../../engine/actions/survey.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { readJournal } from '../../../engine/journal.ts';
import { runWithoutLock } from '../../../engine/operations/background-preparation.ts';
import { dataRiskError } from '../../../engine/operations/data-risk-error.ts';
import { updateHistory } from '../../../engine/operations/log.ts';
import { runOperation } from '../../../engine/operations/operation.ts';
import { assertTenantOwnsApp } from '../../../engine/operations/ownership.ts';
import { assertMasterAlive, liveMember } from '../../../engine/operations/placement.ts';
import { type EmitProgress, emitPlan, emitStep } from '../../../engine/operations/progress.ts';
import type { OperationRequest } from '../../../engine/operations/request.ts';
import { createPlanBuilder, type Plan, type Step } from '../../../engine/plan.ts';
import { planReplicaCopy } from '../../../engine/planner/replica.ts';
import { slaveChangeWarnings } from '../../../engine/planner/warnings.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { timeoutSignal } from '../../../lib/timeout.ts';
import { warningProgress } from '../../../lib/warnings.ts';
import { separationWarnings } from '../../../placement/sharing.ts';
import { checkArchitectures } from '../deploy/architectures.ts';
import { blockedSlaveWarnings, checkProposedSlave } from '../standby/slave-check.ts';
import { assertReplicaPossible, copyReplica } from './copy.ts';

export interface ReplicaChange {
  /** The app's master. The change fails if the app moves meanwhile. */
  master: string;
  /** The new slave, or empty for none. */
  slave: string;
  /** Returns the goal to store, if the app has one. It may throw to reject the current record. */
  goalOf(record: AppRecord): StoredProtectionGoal | undefined;
  /** Is awaited before an interrupted operation on the app is recovered. It may throw. */
  beforeRecovery?(signal: AbortSignal): Promise<void>;
}

type ReplicaRequest = Omit<OperationRequest, 'kind'>;

/** Each operation on the app interrupts the copy, which then resumes with the missing data. */
const MAX_ATTEMPTS = 50;

const COMMIT_TIMEOUT_MS = 30_000;

/**
 * Changes an app's slave without touching its containers. The new slave is filled without the app's
 * lock, so the old one stays current and can take over until a single write swaps them. The old
 * slave then cleans up automatically. Repeating the ID of the last change does nothing.
 * Errors: `locked`, `refused`, `conflict` if the app has moved, and those of the copy.
 */
export async function changeReplica(
  deps: EngineContext,
  request: ReplicaRequest,
  change: ReplicaChange,
): Promise<void> {
  const { app, requestId, by, dryRun, wait = false, signal } = request;
  const startedAt = Date.now();
  // The app can leave a replica node that is too old, but must not get one.
  assertPeersSupported(
    reportedPeers(deps.gossip, await deps.members()).filter(({ member }) => member.name === change.slave),
  );
  const holder = { node: deps.node, operation: 'replica', requestId, by, since: new Date().toISOString() };
  const copyLock =
    change.slave && !dryRun
      ? await deps.acquire(replicaCopyLockKey(app, change.slave), holder, { wait, signal })
      : undefined;
  const guarded = {
    ...request,
    signal: copyLock ? AbortSignal.any([signal, copyLock.signal]) : signal,
    emit: withFirstPlanOnly(request.emit),
  };
  try {
    for (let attempt = 1; ; attempt++) {
      await waitForOperations(deps, { ...guarded, wait: wait || attempt > 1 }, change);
      try {
        return await attemptChange(deps, guarded, change);
      } catch (thrown) {
        const isInterrupted = ['cancelled', 'locked'].includes(asCoveyError(thrown).code);
        if (!isInterrupted || guarded.signal.aborted || attempt === MAX_ATTEMPTS) throw thrown;
      }
    }
  } catch (thrown) {
    // A failed rebuild is a status problem instead, so that its retries do not fill the history.
    if (request.caller && !dryRun) await recordFailure(deps, request, startedAt, asCoveyError(thrown));
    throw thrown;
  } finally {
    await copyLock?.release().catch(() => undefined); // the lock expires with its session
  }
}

/** The copy runs outside an operation, so the engine does not add its failure to the history. */
async function recordFailure(
  { kv, logger, node }: EngineContext,
  { app, requestId: id, by, signal }: ReplicaRequest,
  startedAt: number,
  { code, message, reason }: CoveyError,
): Promise<void> {
  if (code === 'locked' || code === 'not-found' || reason === 'data-risk') return;
  const failure: PastOperation = {
    operation: 'replica',
    id,
    by,
    coordinator: node,
    begun: startedAt,
    ended: Date.now(),
    outcome: signal.aborted ? 'cancelled' : 'failed',
    pending: false,
    error: { code, message },
  };
  await updateHistory({ kv, logger, app }, (history) =>
    history.some((each) => each.id === id && each.ended >= startedAt)
      ? [...history]
      : withOperation(history, failure),
  );
}

/** The first plan has all steps. Those of the commit and of later attempts only repeat them. */
function withFirstPlanOnly(emit: EmitProgress): EmitProgress {
  let hasPlan = false;
  return (progress) => {
    if (!progress.plan || !hasPlan) emit(progress);
    hasPlan ||= Boolean(progress.plan);
  };
}

/** Waits for a running operation and recovers an interrupted one, whose data may still be undone. */
async function waitForOperations(deps: EngineContext, request: ReplicaRequest, change: ReplicaChange) {
  const { app, dryRun, signal } = request;
  if ((await deps.fenceWithoutLock(lockKey(app), signal)) === undefined)
    await runOperation(deps, { ...request, kind: 'replica', dryRun: true }, async () => undefined);
  if (dryRun || !(await readJournal(deps.kv, app, signal))) return;
  await change.beforeRecovery?.(signal);
  await runOperation(deps, { ...request, kind: 'replica' }, async () => undefined);
}

/** Errors: `cancelled` or `locked` if another operation has run since the attempt started. */
async function attemptChange(deps: EngineContext, request: ReplicaRequest, change: ReplicaChange) {
  const { app, requestId, tenant, dryRun, emit, signal } = request;
  const copied = await runWithoutLock(deps, { app, signal, onChange: emitStep(emit) }, async (runner) => {
    if (tenant) await assertTenantOwnsApp(deps.kv, app, tenant, signal);
    const existing = await loadRecord(deps.kv, app, signal);
    if (!existing) throw appNotFoundError(app);
    if (existing.record.replica_request_id === requestId)
      return emit({
        outcome: { app, deployId: existing.record.deploy_id ?? '', generation: existing.index },
      });
    const planned = await planChange(deps, request, change, existing);
    const { copySteps: steps, commit } = planned;
    const refusal = request.refusesDataRisks && dataRiskError(commit, existing);
    if (refusal) throw refusal;
    if (steps.length > 0) await assertReplicaPossible(runner, existing, change.slave);
    const next = { name: app, record: planned.record };
    const blocked = dryRun && steps.length > 0 ? await blockedSlaveWarnings(runner, next, signal) : [];
    // The user sees the copy and the commit as one plan.
    emitPlan(emit, {
      ...commit,
      steps: [...steps, ...commit.steps],
      warnings: [...commit.warnings, ...blocked],
    });
    if (dryRun) return undefined;
    const sentBytes = await copyReplica(runner, { name: app, to: change.slave, steps });
    if (steps.length > 0 && automaticFailoverOf(planned.record)) {
      const obstacle = await checkProposedSlave(runner, change.slave, next);
      if (obstacle) emit(warningProgress(app, standbyWarning(change.slave, obstacle)));
    }
    // A restore replaces the data without changing the record.
    await runner.assertUninterrupted();
    return { ...planned, existing, sentBytes };
  });
  if (!copied) return;
  const { commit, record, existing, sentBytes } = copied;
  const commitRequest: OperationRequest = {
    ...request,
    kind: 'replica',
    wait: false,
    // The commit itself ends the job of an automatic rebuild, which aborts the request's signal.
    signal: timeoutSignal(COMMIT_TIMEOUT_MS),
    emit: (progress) => emit(progress.outcome ? { outcome: { ...progress.outcome, sentBytes } } : progress),
  };
  await runOperation(deps, commitRequest, async (operation) => {
    if ((await loadRecord(deps.kv, app, operation.signal))?.index !== existing.index)
      throw new CoveyError('cancelled', `Cancelled: the record of ${app} has changed in the meantime.`);
    await operation.execute(commit, existing, { record }, record.deploy_id ?? '');
  });
}

async function planChange(
  deps: EngineContext,
  { app, requestId, caller, emit, signal }: ReplicaRequest,
  { master, slave, goalOf }: ReplicaChange,
  existing: ExistingRecord,
): Promise<{ copySteps: Step[]; commit: Plan; record: AppRecord }> {
  const old = existing.record;
  if (old.master !== master)
    throw new CoveyError(
      'conflict',
      `The replica of ${app} was not changed, because the app has moved to ${old.master}.`,
      {
        hint: `Check the app with \`covey app show ${app}\`, then run the command again.`,
      },
    );
  assertNotImporting(existing, 'deploy');
  const members = await deps.members();
  const live = liveMemberNames(members);
  assertMasterAlive(existing, live);
  const isNewSlave = slave !== '' && slave !== old.slave;
  if (isNewSlave) liveMember('slave', slave, members);
  assertNoWitness({ master, slave }, old, deps.memory.nodes());
  const goal = goalOf(old);
  const record = {
    ...old,
    slave: slave || null,
    ...(old.slave_lost && { slave_lost: false }),
    ...(goal && { protection_goal: goal }),
    replica_request_id: requestId,
  };
  const warnings = [
    ...slaveChangeWarnings({ name: app, record }, old, live),
    ...replicaSeparationWarnings(deps.memory, { name: app, record }, old, live),
    ...(await checkArchitectures(deps.peer, { record, old, live }, signal)),
  ];
  const releases = await loadReleasesOrEmpty(deps.kv, app, {
    signal,
    warn: (warning) => emit(warningProgress(app, warning)),
  });
  const images = releases.find((each) => each.record.deploy_id === old.deploy_id)?.images;
  const { deployRoot, insecure } = deps;
  const steps = createPlanBuilder(deps.node);
  const isDurable = Boolean(record.protection_goal?.durable);
  const durability =
    isDurable === Boolean(old.protection_goal?.durable)
      ? ''
      : `, and turn durable writes ${isDurable ? 'on' : 'off'}`;
  steps.seal(
    `${slave ? `record ${slave} as the replica` : 'record that the app has no replica'}${durability}`,
  );
  // A rebuild releases the lock at once, because the lock of a lost master delays its failover.
  if (caller) steps.acknowledge();
  return {
    copySteps: isNewSlave ? planReplicaCopy({ deployRoot, insecure, app: existing, images, to: slave }) : [],
    commit: { app, operation: 'deploy', purpose: 'replica', steps: steps.list, warnings },
    record,
  };
}

/** Warns if a change of its slave would separate an app from the apps that it shares a resource with. */
export function replicaSeparationWarnings(
  memory: Pick<Memory, 'view' | 'nodes'>,
  changed: NamedRecord,
  { master, slave }: AppRecord,
  live: readonly string[],
): Problem[] {
  const nodes = memory.nodes();
  if (!nodes.some(({ outsideUses }) => outsideUses?.length)) return [];
  const recorded = ifAvailable(() => recordedAppsIn(memory.view())) ?? [];
  const [app, ...others] = sharingAppsOf({ apps: recorded, nodes }, changed);
  return app ? separationWarnings(app, { master, slave: slave ?? '' }, others, live) : [];
}

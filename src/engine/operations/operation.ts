import { randomUUID } from 'node:crypto';
import type { Tenant } from '../../access/people.ts';
import { withIntendedNodes } from '../../app/intended-nodes.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { Lock } from '../../consul/lock.ts';
import { splitAcceptedWarnings } from '../../lib/accepted-warnings.ts';
import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import { tolerateStalls } from '../../lib/stalls.ts';
import { timeoutSignal } from '../../lib/timeout.ts';
import { waitText } from '../../lib/wait-text.ts';
import { createWarning, groupWarnings, warningProgress } from '../../lib/warnings.ts';
import { undoRemarksOf } from '../actions/volume-undo.ts';
import { withClaimsRecheck } from '../claims/recheck.ts';
import type { EngineContext } from '../context.ts';
import type { Action, Plan, Step } from '../plan.ts';
import { createdSnapshotsOf, runAndReportStep, runPlan, sentBytesOf, stepWarningsOf } from '../runner.ts';
import { checkAccess } from './access-check.ts';
import { findUnnamedVolumes, type RecordChange, recordUpdateOf } from './change.ts';
import { conversionConsentError } from './conversion-consent.ts';
import { createCoordinator } from './coordinate.ts';
import { dataRiskError } from './data-risk-error.ts';
import { assertInDeployScope, deployScopeError } from './deploy-scope.ts';
import { changesOfUpdate, historyDetailsOf, placementOf } from './effects.ts';
import { loadDestroyedRevision, restoreKnownRecord } from './known-record.ts';
import { linkWarnings } from './link-warnings.ts';
import { acquireOperationLocks, type OperationLocks } from './locks.ts';
import { isAutomaticOperation, openOperationLog, removeOldHistories } from './log.ts';
import { assertTenantOwnsApp } from './ownership.ts';
import { type EmitProgress, emitPlan, emitStep } from './progress.ts';
import { recoverOperation } from './recover.ts';
import type { OperationRequest } from './request.ts';
import { assertOperationSupported } from './unsupported-peers.ts';
import { withStartFirstAdvice } from './wait-report.ts';

/** One operation on one app, from acquiring the lock to the outcome. */
export interface AppOperation {
  app: string;
  requestId: string;
  /** Aborts if the caller disconnects or the lock is lost. */
  signal: AbortSignal;
  emit: EmitProgress;
  /** True if only the plan was requested. */
  dryRun: boolean;
  /** True if another operation held the app's lock first. */
  hasWaited?: boolean;
  /** See `OperationRequest`. */
  discardsWrites?: boolean | undefined;
  refusesDataRisks?: boolean | undefined;
  opens?: readonly string[] | undefined;
  /** The requester, as stored in the record. Absent if no user requested the operation. */
  caller?: OperationRequest['caller'] | undefined;
  /** Set if the requester is a tenant. */
  tenant?: Tenant | undefined;
  /** Set if the requester has a deploy token. */
  deployScope?: OperationRequest['deployScope'] | undefined;
  /** Runs one step before the plan exists. Pass `app` if the step concerns the source app. */
  prepare(node: string, title: string, action: Action, app?: string): Promise<unknown>;
  /** Undoes a step of `prepare`. A failure is logged, and the undo is retried later. */
  forget(node: string, title: string, action: Action): Promise<void>;
  /**
   * Emits the plan. Unless this is a dry run, also runs it, undoes it on failure, and emits the
   * outcome.
   */
  execute(
    plan: Plan,
    existing: ExistingRecord | undefined,
    change: RecordChange,
    deployId: string,
  ): Promise<void>;
  /** Emits the outcome of an earlier operation that had the same request ID. */
  repeated(deployId: string, generation: number): void;
}

/**
 * Runs `body` under the locks of the app and the source app. Losing a lock aborts the operation.
 * Errors: those of `assertOperationSupported`, of the locks and of `body`.
 */
export async function runOperation(
  deps: EngineContext,
  request: OperationRequest,
  body: (operation: AppOperation) => Promise<void>,
): Promise<void> {
  const requestedAt = Date.now();
  await assertOperationSupported(deps, request);
  const locks = await acquireOperationLocks(deps, request);
  await tolerateStalls(locks.signal, () => runWithLocks(deps, request, { locks, requestedAt }, body));
}

/** Runs an operation whose locks are held, and releases them. */
async function runWithLocks(
  deps: EngineContext,
  request: OperationRequest,
  { locks, requestedAt }: { locks: OperationLocks; requestedAt: number },
  body: (operation: AppOperation) => Promise<void>,
): Promise<void> {
  const { app, kind, requestId, emit, dryRun = false, isMasterLost = false } = request;
  const logger = deps.logger.child({ app, operation: kind, request: requestId });
  const { own, source, performer: remote } = locks;
  const { lock } = own;
  const log = openOperationLog({ ...deps, logger }, request, { lock, begun: requestedAt });
  const { journal } = log;
  const signal = AbortSignal.any([request.signal, locks.signal]);
  const onChange = emitStep(emit);
  const step = (node: string, title: string, action: Action, sourceApp?: string): Step => ({
    id: `${action.kind}@${node}`,
    node,
    title,
    afterCommit: false,
    action,
    app: sourceApp,
  });
  /** Whether a prepared step could not be undone. */
  let hasLeftovers = false;
  let failure: CoveyError | undefined;
  const reportWarnings = (warnings: readonly Problem[]) => {
    for (const warning of groupWarnings(warnings)) {
      logger.warn(problemText(warning));
      emit(warningProgress(app, warning));
    }
  };
  const undoPrepared = async (prepared: Step): Promise<void> => {
    try {
      const deadline = timeoutSignal(deps.timeouts.undo);
      const undone = await remote.undo(prepared, undefined, { signal: deadline, report: () => {} });
      const { node } = prepared;
      const notes = undoRemarksOf(undone).map((remark) => joinSentences([`${node} ${remark}`]));
      reportWarnings(notes.map((message) => createWarning('undo-note', { node, message })));
      journal.dropPrepared(prepared);
    } catch (thrown) {
      const { node, title } = prepared;
      logger.warn({ err: thrown, target: node }, `Cannot undo the step "${title}" now, and will retry later`);
      hasLeftovers = true;
    }
  };
  const giveWay: Lock['giveWay'] = async (onRequested) => {
    try {
      await lock.giveWay(onRequested);
    } catch (thrown) {
      logger.warn(`Cannot offer the lock to other operations: ${asCoveyError(thrown).message}`);
    }
  };
  try {
    const waitsForAllNodes = kind === 'recover';
    for (const each of dryRun ? [] : [own, ...(source ? [source] : [])]) {
      const successor = request.isTakeover && each === own ? journal : undefined;
      await recoverOperation(deps, { ...each, isMasterLost, successor, waitsForAllNodes, onChange, logger });
    }
    if (!dryRun && !isAutomaticOperation(kind) && (await restoreKnownRecord(deps, app, lock))) {
      const message = `The record of ${app} in Consul was missing or outdated, so the last known record was restored first.`;
      reportWarnings([createWarning('record-restored', { message })]);
    }
    const { tenant, deployScope } = request;
    // Another owner may have claimed the app while the tenant was waiting for the lock.
    if (tenant)
      for (const each of [own, ...(source ? [source] : [])])
        await assertTenantOwnsApp(deps.kv, each.app, tenant, signal);
    if (deployScope) await assertInDeployScope(deps.kv, app, deployScope, signal);
    const destroyed = await loadDestroyedRevision(deps, app, signal);
    logger.info(`The ${kind} operation started`);
    await body({
      app,
      requestId,
      signal,
      emit,
      dryRun,
      hasWaited: own.hasWaited,
      discardsWrites: request.discardsWrites,
      refusesDataRisks: request.refusesDataRisks || deployScope !== undefined,
      opens: request.opens,
      caller: request.caller,
      tenant,
      deployScope,
      prepare: async (node, title, action, sourceApp) => {
        const prepared = step(node, title, action, sourceApp);
        // `follow` is never undone: the record requires its state, which may have been running
        // before.
        if (!dryRun && kind !== 'follow') await journal.prepare(prepared);
        const result = await runAndReportStep(prepared, { performer: remote, onChange, signal });
        reportWarnings(stepWarningsOf(prepared, result));
        return result;
      },
      forget: (node, title, action) => undoPrepared(step(node, title, action)),
      repeated: (deployId, generation) =>
        emit({ outcome: { app, deployId, generation, elapsedMs: 0, silentNodes: [], snapshots: [] } }),
      execute: async (plan, existing, requested, deployId) => {
        const change = withNodeHistory(request, existing, requested);
        const placement = placementOf(existing, change);
        const update = recordUpdateOf(change);
        const view = ifAvailable(deps.memory.view);
        const changes = changesOfUpdate(app, existing, update, view);
        const access = update && checkAccess(request, existing?.record, update, view);
        const { accepted, open } = splitAcceptedWarnings(
          [...plan.warnings, ...linkWarnings(plan, update?.record, view)],
          existing?.record.accepted_warnings?.plan ?? [],
          { isMove: placement.from?.master !== placement.to?.master },
        );
        const riskError = deployScope
          ? deployScopeError(plan, existing, change)
          : request.refusesDataRisks && dataRiskError(plan, existing);
        const refusal = riskError || access?.error || conversionConsentError(plan, request);
        if (refusal) {
          for (const prepared of journal.prepared()) await undoPrepared(prepared);
          throw refusal;
        }
        emitPlan(
          emit,
          { ...plan, changes, warnings: open, ...(access && { entrances: access.entrances }) },
          accepted,
        );
        if (dryRun) return;
        log.plan(plan, {
          ...placement,
          ...historyDetailsOf(request, existing?.record, update?.record, changes),
        });
        const unlock = async () => source?.lock.release();
        const commitInput = { app, requestId, lock, existing, change, destroyed };
        const { claims, unnamed, rename } = update ?? {};
        const performer = claims ? withClaimsRecheck(remote, deps.kv, claims) : remote;
        const coordinator = createCoordinator(deps, { ...commitInput, performer, journal, unlock });
        const { warnings, results } = await runPlan(plan, {
          performer: coordinator.performer,
          onChange,
          signal,
          holding: lock.signal,
          giveWay,
          undoTimeoutMs: deps.timeouts.undo,
          journal,
        }).catch(async (error: unknown) => {
          // If the journal is pending, recovery needs the prepared state to undo or finish the
          // rest.
          if (!journal.isPending()) for (const prepared of journal.prepared()) await undoPrepared(prepared);
          const wait = coordinator.wait();
          if (wait)
            reportWarnings([createWarning('requests-waited', { message: waitText(wait), fix: wait.fix })]);
          throw error;
        });
        const wait = withStartFirstAdvice(coordinator.wait(), plan);
        if (wait) logger.info(joinSentences([waitText(wait), wait.fix]));
        log.committed(coordinator.generation(), wait?.heldMs, coordinator.startupMs());
        const volumeWarnings = unnamed ? findUnnamedVolumes(unnamed, results).warnings : [];
        reportWarnings([...coordinator.warnings(), ...warnings, ...volumeWarnings]);
        const outcome = {
          app: rename?.to ?? app,
          deployId,
          generation: coordinator.generation(),
          elapsedMs: Date.now() - requestedAt,
          silentNodes: coordinator.silentNodes(),
          snapshots: createdSnapshotsOf(plan, results),
          sentBytes: sentBytesOf(plan, results),
          formerSlave: formerSlave(existing, change),
          ...(wait && { wait }),
        };
        emit({ outcome });
      },
    });
    logger.info({ elapsedMs: Date.now() - requestedAt }, `The ${kind} operation finished`);
  } catch (thrown) {
    failure = asCoveyError(thrown);
    logger.error(
      { err: failure, elapsedMs: Date.now() - requestedAt },
      `The ${kind} operation failed: ${failure.message}`,
    );
    throw failure;
  } finally {
    const isFirst = await log.end(failure, hasLeftovers);
    // The release is retried in the background, and its failure does not change the outcome.
    await locks
      .release()
      .catch((thrown) => logger.warn(`Cannot release the lock yet: ${asCoveyError(thrown).message}`));
    if (isFirst) await removeOldHistories({ kv: deps.kv, logger });
  }
}

/**
 * Runs an operation that no user requested. It does not wait for the lock and reports no progress.
 * Errors: `locked` if another operation is running on the app; those of `body`.
 */
export function runAutomaticOperation(
  deps: EngineContext,
  request: Pick<OperationRequest, 'app' | 'kind' | 'signal'>,
  body: (operation: AppOperation) => Promise<void>,
): Promise<void> {
  const defaults = { requestId: randomUUID(), by: deps.node, emit: () => undefined };
  return runOperation(deps, { ...request, ...defaults }, body);
}

/** A failover and the rebuild of a replica do not change the nodes that a user has chosen. */
function withNodeHistory(
  { isTakeover, caller }: OperationRequest,
  existing: ExistingRecord | undefined,
  change: RecordChange,
): RecordChange {
  const update = recordUpdateOf(change);
  if (!update || !existing) return change;
  return { ...update, record: withIntendedNodes(existing.record, update.record, isTakeover || !caller) };
}

/** Returns the previous slave if the app no longer has one, otherwise an empty string. */
function formerSlave(existing: ExistingRecord | undefined, change: RecordChange): string {
  return change && change !== 'unchanged' && !change.record.slave ? (existing?.record.slave ?? '') : '';
}

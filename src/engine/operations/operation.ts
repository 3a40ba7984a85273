import { randomUUID } from 'node:crypto';
import type { Tenant } from '../../access/people.ts';
import type { OperationDraft } from '../../app/history.ts';
import type { AppRecord } from '../../app/record.ts';
import type { Existing } from '../../cluster/records.ts';
import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { problemText } from '../../lib/problem.ts';
import { createWarning, groupWarnings, warningProgress } from '../../lib/warnings.ts';
import { remarksOf } from '../actions/given-up.ts';
import { withClaimsRecheck } from '../claims/recheck.ts';
import type { EngineContext } from '../context.ts';
import type { Action, Plan, Step } from '../plan.ts';
import { runPlan, runStep, sentBytes, snapshotsMade, warningsOf } from '../runner.ts';
import { type Change, findUnnamedVolumes, updateOf } from './change.ts';
import { coordinate } from './coordinate.ts';
import { lastDestroyed, restoreKnownRecord } from './known-record.ts';
import { takeLocks } from './locks.ts';
import { forgetOldHistories, isByItself, openLog } from './log.ts';
import { assertOwn } from './ownership.ts';
import { type Emit, emitPlan, emitStep } from './progress.ts';
import { recover } from './recover.ts';
import type { OperationRequest } from './request.ts';

/** One operation on one app, from its lock to its outcome. */
export interface Operation {
  app: string;
  requestId: string;
  /** Aborted when the caller goes, and when the lock is lost. */
  signal: AbortSignal;
  emit: Emit;
  /** Only the plan is asked for. */
  dryRun: boolean;
  /** Who asked, as the record keeps it; absent: nobody did. */
  caller?: OperationRequest['caller'] | undefined;
  /** Who asked, if he is a tenant. */
  tenant?: Tenant | undefined;
  /** Runs one step before there is a plan; `app` where it is about the source. */
  prepare(node: string, title: string, action: Action, app?: string): Promise<unknown>;
  /** Undoes what `prepare` did; where that fails it is logged, and tried again later. */
  forget(node: string, title: string, action: Action): Promise<void>;
  /** Shows the plan; unless it is a dry run also runs it, or undoes it, and tells the outcome. */
  execute(plan: Plan, existing: Existing | undefined, change: Change, deployId: string): Promise<void>;
  /** It was done before, under the same request id. */
  repeated(deployId: string, generation: number): void;
}

/** Runs `body` under the app's lock, and the source's. To lose one aborts the operation. */
export async function operate(
  deps: EngineContext,
  request: OperationRequest,
  body: (operation: Operation) => Promise<void>,
): Promise<void> {
  const { app, kind, requestId, emit, dryRun = false, isMasterLost = false } = request;
  const begun = Date.now();
  const logger = deps.logger.child({ app, operation: kind, request: requestId });
  const locks = await takeLocks(deps, request);
  const { own, source, performer: remote } = locks;
  const { lock } = own;
  const log = openLog({ ...deps, logger }, request, { lock, begun });
  const { journal } = log;
  const signal = AbortSignal.any([request.signal, locks.signal]);
  const onChange = emitStep(emit);
  const step = (node: string, title: string, action: Action, of?: string): Step => ({
    id: `${action.kind}@${node}`,
    node,
    title,
    afterCommit: false,
    action,
    app: of,
  });
  /** Whether something was prepared that could not be undone. */
  let isLeft = false;
  let failure: CoveyError | undefined;
  const tell = (warnings: readonly Problem[]) => {
    for (const warning of groupWarnings(warnings)) {
      logger.warn(problemText(warning));
      emit(warningProgress(app, warning));
    }
  };
  const forget = async (prepared: Step): Promise<void> => {
    try {
      const bounded = AbortSignal.timeout(deps.bounds.undo);
      const undone = await remote.undo(prepared, undefined, { signal: bounded, report: () => {} });
      const { node } = prepared;
      const notes = remarksOf(undone).map((remark) => joinSentences([`${node} ${remark}`]));
      tell(notes.map((message) => createWarning('undo-note', { node, message })));
      journal.forget(prepared);
    } catch (thrown) {
      const { node, title } = prepared;
      logger.warn({ err: thrown, node }, `Cannot undo the step "${title}" now, and will retry later`);
      isLeft = true;
    }
  };
  try {
    const isAll = kind === 'recover';
    for (const each of dryRun ? [] : [own, ...(source ? [source] : [])])
      await recover(deps, { ...each, isMasterLost, isAll, onChange, logger });
    if (!dryRun && !isByItself(kind) && (await restoreKnownRecord(deps, app, lock))) {
      const message = `The record of ${app} in Consul was missing or outdated, so the last known record was restored first.`;
      tell([createWarning('record-restored', { message })]);
    }
    const { tenant } = request;
    // Somebody else may have got it while he waited for the lock.
    if (tenant)
      for (const each of [own, ...(source ? [source] : [])])
        await assertOwn(deps.kv, each.app, tenant, signal);
    const destroyed = await lastDestroyed(deps, app, signal);
    logger.info(`The ${kind} operation started`);
    await body({
      app,
      requestId,
      signal,
      emit,
      dryRun,
      caller: request.caller,
      tenant,
      prepare: async (node, title, action, of) => {
        const prepared = step(node, title, action, of);
        // What the record wants of a node is not undone: it may have been there before, and run.
        if (!dryRun && kind !== 'follow') await journal.prepare(prepared);
        const result = await runStep(prepared, { performer: remote, onChange, signal });
        tell(warningsOf(prepared, result));
        return result;
      },
      forget: (node, title, action) => forget(step(node, title, action)),
      repeated: (deployId, generation) =>
        emit({ outcome: { app, deployId, generation, elapsedMs: 0, silentNodes: [], snapshots: [] } }),
      execute: async (plan, existing, change, deployId) => {
        emitPlan(emit, plan);
        if (dryRun) return;
        log.plan(plan, placesOf(existing, change));
        const unlock = async () => source?.lock.release();
        const about = { app, requestId, lock, existing, change, destroyed };
        const { claims, unnamed } = updateOf(change) ?? {};
        const performer = claims ? withClaimsRecheck(remote, deps.kv, claims) : remote;
        const ending = coordinate(deps, { ...about, performer, journal, unlock });
        const { warnings, results } = await runPlan(plan, {
          performer: ending.performer,
          onChange,
          signal,
          holding: lock.signal,
          undoTimeoutMs: deps.bounds.undo,
          journal,
        }).catch(async (error: unknown) => {
          // Else whoever comes next needs it, to undo the rest or to finish.
          if (!journal.isPending()) for (const prepared of journal.prepared()) await forget(prepared);
          throw error;
        });
        log.committed(ending.generation(), ending.heldFor());
        const found = unnamed ? findUnnamedVolumes(unnamed, results).warnings : [];
        tell([...ending.warnings(), ...warnings, ...found]);
        const outcome = {
          app,
          deployId,
          generation: ending.generation(),
          elapsedMs: Date.now() - begun,
          silentNodes: ending.silentNodes(),
          snapshots: snapshotsMade(plan, results),
          sentBytes: sentBytes(plan, results),
          formerSlave: formerSlave(existing, change),
        };
        emit({ outcome });
      },
    });
    logger.info({ elapsedMs: Date.now() - begun }, `The ${kind} operation finished`);
  } catch (thrown) {
    failure = asCoveyError(thrown);
    logger.error(
      { err: failure, elapsedMs: Date.now() - begun },
      `The ${kind} operation failed: ${failure.message}`,
    );
    throw failure;
  } finally {
    const isFirst = await log.end(failure, isLeft);
    await locks.release();
    if (isFirst) await forgetOldHistories({ kv: deps.kv, logger });
  }
}

/**
 * An operation that no operator asked for: it waits for no other one, and nobody is told how far it
 * is. Errors: `locked` while an operation works on the app; those of `body`.
 */
export function operateByItself(
  deps: EngineContext,
  request: Pick<OperationRequest, 'app' | 'kind' | 'signal'>,
  body: (operation: Operation) => Promise<void>,
): Promise<void> {
  const alone = { requestId: randomUUID(), by: deps.node, emit: () => undefined };
  return operate(deps, { ...request, ...alone }, body);
}

/** Where the app runs, and is to run; nothing of either for what has nothing to do with it. */
function placesOf(
  existing: Existing | undefined,
  change: Change,
): Pick<OperationDraft, 'from' | 'to' | 'commit'> {
  if (change === 'unchanged') return {};
  const placeOf = ({ master, slave }: AppRecord) => ({ master, slave });
  const commit = change?.record.commit;
  return {
    ...(existing && { from: placeOf(existing.record) }),
    ...(change && { to: placeOf(change.record) }),
    ...(commit !== undefined && { commit }),
  };
}

/** The slave that the app has had, where it has none any more. */
function formerSlave(existing: Existing | undefined, change: Change): string {
  return change && change !== 'unchanged' && !change.record.slave ? (existing?.record.slave ?? '') : '';
}

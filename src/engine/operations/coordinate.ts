import { APP_PREFIX } from '../../app/keys.ts';
import { lacksPromise } from '../../cluster/durable-promise.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { retryWhileConsulStalls } from '../../consul/stall-retry.ts';
import { UNPROMISED_REPLICA } from '../../lease/decision.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { retry } from '../../lib/retry.ts';
import { timeoutSignal } from '../../lib/timeout.ts';
import type { CoordinatorDeps, CoordinatorOptions } from '../actions/action.ts';
import { stepKindOf } from '../actions/table.ts';
import { undoRemarksOf } from '../actions/volume-undo.ts';
import type { EngineContext } from '../context.ts';
import type { Journal } from '../journal.ts';
import type { ActionKind } from '../plan.ts';
import type { Performer } from '../runner.ts';
import { commitWrites, type RecordChange, recordUpdateOf } from './change.ts';
import { createRequestHold, describeUnconfirmedNodes, findUnconfirmedNodes } from './hold.ts';
import { createMaintenanceSwitch } from './maintenance.ts';
import { returnMovedWrites } from './moved-writes.ts';
import { recheckQuota } from './ownership.ts';
import { revokeLease } from './revoke-lease.ts';
import { preventSecondWriter } from './second-writer.ts';
import { describeWait, type HeldStep } from './wait-report.ts';

/** The generation that nodes acknowledge when the record is gone. */
const NO_RECORD_GENERATION = 0;

/** The delay between two attempts to find out whether a commit was applied. */
const COMMIT_RETRY_DELAY_MS = 500;

/** The kinds of the steps in which an app starts. */
const START_KINDS: readonly ActionKind[] = ['start', 'resume', 'restart'];

/** The operation whose steps a coordinator runs. */
export interface CoordinatedOperation {
  app: string;
  requestId: string;
  lock: Lock;
  existing: ExistingRecord | undefined;
  change: RecordChange;
  /** Runs the steps that belong to nodes. */
  performer: Performer;
  journal: Journal;
  /** Releases the lock of the source app, whose data was copied. */
  unlock?: () => Promise<void>;
  /** The last revision of a destroyed app of the same name. */
  destroyed?: number;
  /** The generation that nodes must acknowledge, if the operation was committed earlier. */
  generation?: number;
}

/**
 * Returns a performer that runs the coordinator's own steps and delegates all others, together with
 * accessors for the outcome.
 */
export function createCoordinator(deps: EngineContext, context: CoordinatedOperation) {
  const { app, lock, existing, change, performer, journal } = context;
  const update = recordUpdateOf(change);
  const { quota, rename } = update ?? {};
  const committedName = rename?.to ?? app;
  const key = `${APP_PREFIX}${committedName}`;
  let generation = context.generation ?? NO_RECORD_GENERATION;
  let heldForMs: number | undefined;
  let heldBeforeUndoMs: number | undefined;
  const heldSteps: HeldStep[] = [];
  let startupMs: number | undefined;
  let unreachable: string[] = [];
  const warnings: Problem[] = [];
  const warn = (warning: Problem) => void warnings.push(warning);
  const hold = createRequestHold(deps, { app, lock, requestId: context.requestId, warn });

  const commit = async ({ step, signal, results }: CoordinatorOptions): Promise<void> => {
    const movedKeys = (await rename?.writes(signal)) ?? [];
    const now = Date.now();
    const ownKeys =
      (await update?.writes?.({ ...update.record, ...(!existing && { created_at: now }) }, signal)) ?? [];
    const writes = [
      ...commitWrites({ ...context, now }, results, deps.appKeyPrefixes()),
      ...movedKeys,
      ...ownKeys,
    ];
    const holdWrites = hold.endOps(change === 'unchanged' ? 'returned' : 'open');
    let committedIndex: number | undefined;
    try {
      const written = await write(
        // The guard makes Consul verify that the lock is still held.
        () => [lock.guard, ...writes, ...holdWrites, ...journal.commitOps(step)],
        signal,
      );
      committedIndex = written.ok ? written.indexes.get(key) : undefined;
      if (!written.ok && !(await isCommitted())) throw commitConflictError(app);
    } catch (thrown) {
      if (!journal.inDoubt() || !(await isCommitted())) throw thrown;
    }
    heldForMs = hold.age();
    if (change === 'unchanged') generation = existing?.index ?? NO_RECORD_GENERATION;
    else generation = change ? (committedIndex ?? (await indexOf(key))) : NO_RECORD_GENERATION;
  };

  /** Retries as long as only the quota's condition fails, because the tenant deployed another app. */
  const write = async (opsOf: () => KvOp[], signal: AbortSignal) => {
    for (;;) {
      const conditions = quota ? await recheckQuota(deps.kv, app, quota, signal) : [];
      const ops = opsOf();
      // If an attempt was applied without a response, the next one fails on the journal's index.
      const written = await retryWhileConsulStalls(
        () => deps.kv.transaction([...ops, ...conditions], signal),
        signal,
      );
      const isStale = ({ op }: { op: number }) => op >= ops.length;
      if (written.ok || conditions.length === 0 || !written.failures.every(isStale)) return written;
    }
  };

  /**
   * Resolves the outcome of a commit that was rejected or got no response. Retries for as long as
   * the lock may still be held.
   */
  const isCommitted = (): Promise<boolean> =>
    retry(
      () => journal.resolve(),
      { intervalMs: COMMIT_RETRY_DELAY_MS, shouldRetry: ({ code }) => code !== 'conflict' },
      lock.signal,
    );

  /**
   * Returns the record's index for the nodes to acknowledge. A failure does not affect the commit.
   */
  const indexOf = async (path: string): Promise<number> => {
    try {
      return (await deps.kv.get(path, { consistent: true }))?.modifyIndex ?? NO_RECORD_GENERATION;
    } catch (thrown) {
      deps.logger.warn(`Cannot read the generation of the new record: ${asCoveyError(thrown).message}`);
      return NO_RECORD_GENERATION;
    }
  };

  const acknowledge = async (signal: AbortSignal): Promise<void> => {
    const deadline = AbortSignal.any([signal, timeoutSignal(deps.timeouts.acknowledge)]);
    const expected = { app: committedName, generation, nodes: liveMemberNames(await deps.members()) };
    const unconfirmed = await findUnconfirmedNodes(deps, expected, () => deadline);
    unreachable = unconfirmed.flatMap(({ node, isUnreachable }) => (isUnreachable ? [node] : []));
    const problems = describeUnconfirmedNodes(unconfirmed);
    // The message lists the nodes that do not serve the new generation yet, each with its reason.
    if (problems !== '') throw new CoveyError('unavailable', problems);
  };

  const unlock = async (): Promise<void> => {
    try {
      await context.unlock?.();
    } catch (thrown) {
      deps.logger.warn(
        `Cannot release the source app's lock, so it stays locked until its session expires: ${asCoveyError(thrown).message}`,
      );
    }
  };

  const coordinatorDeps: CoordinatorDeps = {
    hold: (ends, signal) => {
      const changesMaster = existing !== undefined && existing.record.master !== ends.node;
      return hold.begin({ ...ends, changesMaster }, existing?.index ?? NO_RECORD_GENERATION, signal);
    },
    measureBaseline: (node, target, signal) => {
      const action = { kind: 'baseline', ...target } as const;
      const step = { id: `baseline@${node}`, node, title: 'probe the app', afterCommit: false, action };
      // The step changes nothing, so it is not in the journal.
      return run(step, { signal, results: new Map(), report: () => undefined });
    },
    releaseHold: async (signal) => {
      await hold.returnRequests(signal);
      heldForMs = hold.age();
    },
    maintenanceOf: (operation) => createMaintenanceSwitch(deps.kv, lock, app, operation),
    acquireLease: async (lease, signal) => {
      // The journal has this step by now, so the master can no longer withdraw the promise.
      if (existing && (await lacksPromise(deps.kv, existing, signal)))
        throw new CoveyError('refused', `${app} cannot fail over automatically: ${UNPROMISED_REPLICA}.`);
      await hold.adoptHandover(signal);
      const withdraw = async (termMs: number) =>
        (await deps.peer(deps.node).WithdrawConfirmation({ master: lease.holder, termMs }, { signal }))
          .remainingMs;
      return revokeLease({ ...deps, withdraw }, lock, { ...lease, app }, signal);
    },
    unlock,
    commit,
    acknowledge,
  };

  const run: Performer['run'] = async (step, options) => {
    const { action } = step;
    const { signal, results } = options;
    const kind = stepKindOf(action);
    if (kind.by === 'coordinator') return kind.run(coordinatorDeps, action, { step, signal, results });
    const landsFor = step.app === undefined ? undefined : { app, fence: lock.fence };
    const fillContext = {
      results,
      waited: hold.waited(),
      heldFor: hold.heldFor(),
      startup: hold.startup(),
      landsFor,
    };
    const filled = kind.fill ? kind.fill(action, fillContext) : action;
    if (filled === undefined) return undefined;
    return performer.run({ ...step, action: filled }, options);
  };

  /** Runs a step, and records for how long it kept requests waiting. */
  const runTimed: Performer['run'] = async (step, options) => {
    const { action } = step;
    const before = hold.age() ?? 0;
    const startedAt = performance.now();
    let result: unknown;
    try {
      result = await run(step, options);
      return result;
    } finally {
      // A partial deploy that holds no requests does not start the services for which they wait.
      const isStart = START_KINDS.includes(action.kind) && !('partial' in action && hold.age() === undefined);
      if (isStart || (action.kind === 'health' && startupMs !== undefined))
        startupMs = (startupMs ?? 0) + performance.now() - startedAt;
      const after = heldForMs ?? hold.age();
      if (after !== undefined && !step.afterCommit) heldSteps.push({ step, ms: after - before, result });
    }
  };

  return {
    generation: () => generation,
    /** Describes the wait of the held requests, once the commit or an undo has released them. */
    wait: () =>
      heldForMs === undefined
        ? undefined
        : describeWait(heldForMs, heldSteps, heldForMs - (heldBeforeUndoMs ?? heldForMs)),
    /** Returns how long the app's containers took to start and become ready, if they were started. */
    startupMs: () => startupMs,
    silentNodes: () => unreachable,
    warnings: (): readonly Problem[] => warnings,
    performer: {
      run: async (step, options) => {
        await deps.faults.reach(`begin:${step.id}`, options.signal);
        const result = await runTimed(step, options);
        await deps.faults.reach(`end:${step.id}`, options.signal);
        return result;
      },
      undo: async (step, result, options) => {
        const kind = stepKindOf(step.action);
        heldBeforeUndoMs ??= hold.age();
        if (kind.by === 'coordinator') return kind.undo?.(coordinatorDeps, step.action, options.signal);
        if (kind.skipsUndo || step.app !== undefined) return undefined;
        if (step.action.kind === 'stop' && step.action.running) await hold.withdrawNextSites(options.signal);
        await preventSecondWriter(deps, context, step, options);
        const action = kind.fillUndo?.(step.action, journal.results()) ?? step.action;
        const filled = { ...step, action };
        const remarks = await returnMovedWrites(context, filled, options);
        return [...remarks, ...undoRemarksOf(await performer.undo(filled, result, options))];
      },
    } satisfies Performer,
  };
}

function commitConflictError(app: string): CoveyError {
  return new CoveyError(
    'conflict',
    `The record ${APP_PREFIX}${app} changed during the operation, or the operation lost its lock.`,
    {
      hint: `Check the app with \`covey app show ${app}\`, then run the command again.`,
    },
  );
}

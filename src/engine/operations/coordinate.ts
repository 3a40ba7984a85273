import { APP_PREFIX } from '../../app/keys.ts';
import type { Existing } from '../../cluster/records.ts';
import { liveNames } from '../../cluster/view.ts';
import type { KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { UNGUARDED_AFTER } from '../../lease/bounds.ts';
import { formatLease, leaseKey, parseLease } from '../../lease/value.ts';
import { type Clock, whileAwake } from '../../lib/clock.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { sleepOrThrow } from '../../lib/sleep.ts';
import type { CoordinatorDeps, CoordinatorOptions, Report } from '../actions/action.ts';
import type { FenceAction } from '../actions/coordinator.ts';
import { kindOf } from '../actions/table.ts';
import type { EngineContext } from '../context.ts';
import { type Journal, lost } from '../journal.ts';
import type { Performer } from '../runner.ts';
import { type Change, commitWrites, updateOf } from './change.ts';
import { newHold, problemsOf, unserved } from './hold.ts';
import { maintained } from './maintenance.ts';
import { recheckQuota } from './ownership.ts';

/** The generation that nodes acknowledge when the record is gone. */
const GONE = 0;

/** Between two questions whether a commit was made, in milliseconds. */
const RETRY = 500;

/** The operation whose steps a coordinator runs. */
export interface CoordinatedOperation {
  app: string;
  requestId: string;
  lock: Lock;
  existing: Existing | undefined;
  change: Change;
  /** Does the steps of nodes. */
  performer: Performer;
  journal: Journal;
  /** Gives back the lock of the app whose data was taken. */
  unlock?: () => Promise<void>;
  /** The last revision of an app of this name that is gone. */
  destroyed?: number;
  /** Where the commit was made before: what nodes are to acknowledge. */
  generation?: number;
}

/** The steps that only the coordinator can do, in front of a performer that does the others. */
export function coordinate(deps: EngineContext, context: CoordinatedOperation) {
  const { app, lock, existing, change, performer, journal } = context;
  const key = `${APP_PREFIX}${app}`;
  const quota = updateOf(change)?.quota;
  let generation = context.generation ?? GONE;
  let heldFor: number | undefined;
  let silent: string[] = [];
  const warnings: Problem[] = [];
  const warn = (warning: Problem) => void warnings.push(warning);
  const hold = newHold(deps, { app, lock, requestId: context.requestId, warn });

  const commit = async ({ step, signal, results }: CoordinatorOptions): Promise<void> => {
    const writes = commitWrites(context, results, deps.appKeyPrefixes);
    const ended = hold.endOps(change === 'unchanged' ? 'returned' : 'open');
    let made: number | undefined;
    try {
      const written = await write(
        // Consul itself checks that we still hold the lock.
        () => [lock.guard, ...writes, ...ended, ...journal.commitOps(step)],
        signal,
      );
      made = written.ok ? written.indexes.get(key) : undefined;
      if (!written.ok && !(await isCommitted())) throw taken(app);
    } catch (thrown) {
      if (!journal.inDoubt() || !(await isCommitted())) throw thrown;
    }
    heldFor = hold.heldFor();
    if (change === 'unchanged') generation = existing?.index ?? GONE;
    else generation = change ? (made ?? (await indexOf(key))) : GONE;
  };

  /** Retries as long as only the quota's condition fails, because the tenant deployed another app. */
  const write = async (opsOf: () => KvOp[], signal: AbortSignal) => {
    for (;;) {
      const conditions = quota ? await recheckQuota(deps.kv, app, quota, signal) : [];
      const ops = opsOf();
      const written = await deps.kv.transaction([...ops, ...conditions], signal);
      const isStale = ({ op }: { op: number }) => op >= ops.length;
      if (written.ok || conditions.length === 0 || !written.failures.every(isStale)) return written;
    }
  };

  /** After a write without an answer, or refused: as long as the lock may still be ours. */
  const isCommitted = async (): Promise<boolean> => {
    for (;;) {
      try {
        return await journal.resolve();
      } catch (thrown) {
        if (lock.signal.aborted || asCoveyError(thrown).code === 'conflict') throw thrown;
        await sleepOrThrow(RETRY, lock.signal);
      }
    }
  };

  /** The record's index, for the nodes to acknowledge; the commit is made, whatever this says. */
  const indexOf = async (path: string): Promise<number> => {
    try {
      return (await deps.kv.get(path, { consistent: true }))?.modifyIndex ?? GONE;
    } catch (thrown) {
      deps.logger.warn(`Cannot read the generation of the new record: ${asCoveyError(thrown).message}`);
      return GONE;
    }
  };

  const acknowledge = async (signal: AbortSignal): Promise<void> => {
    const bounded = AbortSignal.any([signal, AbortSignal.timeout(deps.bounds.acknowledge)]);
    const about = { app, generation, nodes: liveNames(await deps.members()) };
    const missing = await unserved(deps, about, () => bounded);
    silent = missing.flatMap(({ node, isSilent }) => (isSilent ? [node] : []));
    const problems = problemsOf(missing);
    // The nodes that do not serve the new generation yet, each with its reason.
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

  const own: CoordinatorDeps = {
    hold: (ends, signal) => hold.begin(ends, existing?.index ?? GONE, signal),
    giveBack: hold.giveBack,
    maintained: (operation) => maintained(deps.kv, lock, app, operation),
    takeLease: (lease, signal) => takeLease(deps, lock, lease, signal),
    unlock,
    commit,
    acknowledge,
  };

  const run: Performer['run'] = async (step, options) => {
    const { action } = step;
    const { signal, results, report } = options;
    const kind = kindOf(action);
    if (kind.by === 'coordinator') return kind.run(own, action, { step, signal, results });
    const landsFor = step.app === undefined ? undefined : { app, fence: lock.fence };
    const given = { results, waited: hold.waited(), heldFor: hold.heldFor(), landsFor };
    const filled = kind.fill ? kind.fill(action, given) : action;
    if (filled === undefined) return undefined;
    const done = performer.run({ ...step, action: filled }, options);
    return kind.optional ? ifKnown(done, report) : done;
  };

  return {
    generation: () => generation,
    /** For how long requests were held back until the commit, in milliseconds. */
    heldFor: () => heldFor,
    silentNodes: () => silent,
    warnings: (): readonly Problem[] => warnings,
    performer: {
      run: async (step, options) => {
        await deps.faults.reach(`begin:${step.id}`, options.signal);
        const result = await run(step, options);
        await deps.faults.reach(`end:${step.id}`, options.signal);
        return result;
      },
      undo: async (step, result, options) => {
        const kind = kindOf(step.action);
        if (kind.by === 'coordinator') return kind.undo?.(own, step.action, options.signal);
        // There is nothing to undo, and the node may not know the step, or be away.
        if (kind.optional || step.app !== undefined) return undefined;
        return performer.undo(step, result, options);
      },
    } satisfies Performer,
  };
}

function taken(app: string): CoveyError {
  return new CoveyError(
    'conflict',
    `The record ${APP_PREFIX}${app} changed during the operation, or the operation lost its lock.`,
    {
      hint: `Check the app with \`covey app ${app}\`, then run the command again.`,
    },
  );
}

/** An older peer refuses a step that it does not know as `invalid`; what else fails fails. */
async function ifKnown(done: Promise<unknown>, report: Report): Promise<unknown> {
  try {
    return await done;
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code !== 'invalid') throw thrown;
    return report(-1, message);
  }
}

/**
 * Takes a lease from its holder, under an app's lock, once its time has passed, if it is as it was
 * renewed last: Consul itself compares, so a renewal that is on its way either comes first, and
 * this fails, or never counts. Several apps of one holder may be taken over at once: what others
 * have taken counts as not renewed. Errors: `refused` where it was renewed, or where its holder was
 * seen alive after that, `conflict` where the app's lock is lost.
 */
export async function takeLease(
  deps: Pick<EngineContext, 'kv' | 'node' | 'memory'> & { time?: Clock },
  lock: Pick<Lock, 'guard' | 'key'>,
  { holder, incarnation, counter, notBefore }: Omit<FenceAction, 'kind'>,
  signal: AbortSignal,
): Promise<void> {
  const { kv, node, memory, time = whileAwake } = deps;
  const key = leaseKey(holder);
  while (time.now() < notBefore) {
    signal.throwIfAborted();
    await time.sleep(notBefore - time.now(), signal);
  }
  if ((memory.lease(holder)?.seenAfter ?? 0) > UNGUARDED_AFTER)
    throw new CoveyError(
      'refused',
      `${holder} has stopped renewing its lease but was seen alive afterwards, so the app may still be running there.`,
      {
        hint: `Check the peer on ${holder}. If the machine is permanently lost, deploy with \`--from-replica\`.`,
      },
    );
  for (;;) {
    const found = await kv.get(key, { signal, consistent: true });
    const lease = found && parseLease(found.value);
    if (!found || lease?.incarnation !== incarnation || lease.counter !== counter)
      throw new CoveyError('refused', `${holder} has renewed its lease, so it is not lost.`, {
        hint: `No action is needed: the app keeps running on ${holder}.`,
      });
    // Consul gives no new index to a value that is the same.
    const taken = { ...lease, taken_by: node, takes: (lease.takes ?? 0) + 1 };
    const write = { op: 'cas', key, value: formatLease(taken), index: found.modifyIndex } as const;
    const written = await kv.transaction([lock.guard, write], signal);
    if (written.ok) return;
    if (written.failures.some((failure) => failure.key !== key)) throw lost(lock.key);
  }
}

import { z } from 'zod';
import { type OperationDraft, operationDraft } from '../app/history.ts';
import { JOURNAL_PREFIX } from '../app/keys.ts';
import type { Kv, KvEntry, KvOp } from '../consul/kv.ts';
import type { Lock } from '../consul/lock.ts';
import { retryWhileConsulStalls } from '../consul/stall-retry.ts';
import { CoveyError } from '../lib/errors.ts';
import { readJson } from '../lib/json.ts';
import { STALL_LIMIT_MS } from '../lib/stalls.ts';
import { timeoutSignal } from '../lib/timeout.ts';
import { actionSchema, stepKindOf } from './actions/table.ts';
import { operationName, type Plan, type Step } from './plan.ts';
import type { StepResults } from './results.ts';

const stepSchema = z.object({
  id: z.string(),
  node: z.string(),
  title: z.string(),
  afterCommit: z.boolean(),
  action: actionSchema,
  app: z.string().optional(),
});

const READ_TIMEOUT_MS = STALL_LIMIT_MS;

/** The progress of an operation, stored for the next holder of the app's lock. */
const entrySchema = z.object({
  operation: operationName,
  requestId: z.string(),
  coordinator: z.string(),
  /** All steps of the operation, in order. */
  steps: z.array(stepSchema),
  /** The IDs of the steps that have started and are not undone. */
  begun: z.array(z.string()),
  /** The results of the finished steps, by step ID. */
  results: z.record(z.string(), z.unknown()),
  /**
   * Set by the commit transaction. Recovery finishes the operation if true, and undoes it
   * otherwise.
   */
  committed: z.boolean(),
  /** Increases with every write, because Consul keeps the old index if a value is unchanged. */
  revision: z.number(),
  /** The data for the history entry, in case another node recovers the operation. */
  draft: operationDraft.optional(),
  /**
   * True if the journal was written again after Consul was restored from a backup that predates it.
   */
  anew: z.boolean().optional(),
});

export type JournalEntry = z.output<typeof entrySchema>;

/** A journal entry with its index in Consul, which is 0 if it has not been written yet. */
export interface StoredJournal {
  entry: JournalEntry;
  index: number;
}

/**
 * The journal of one operation. Every write is guarded by the app's lock, and fails if the lock is
 * lost. Errors: `conflict` if the lock is lost, and those of `Kv`.
 */
export interface Journal {
  /**
   * Records a step that runs before the plan exists, if the step leaves anything to undo. It
   * replaces an earlier step of the same kind on the same node, since both use the same directory.
   */
  prepare(step: Step): Promise<void>;
  /**
   * Replaces the journal of an earlier operation, and takes over the steps that remain to be undone.
   * The commit abandons them. After a failure they stay in the journal. Call it before any other write.
   */
  inherit(earlier: StoredJournal, steps: readonly Step[]): Promise<void>;
  /** Returns the prepared steps that are not undone. */
  prepared(): readonly Step[];
  /**
   * Drops a prepared step that was undone. This is saved with the next write, which is safe because
   * a second undo is harmless.
   */
  dropPrepared(step: Step): void;
  /** Appends the plan's steps to the prepared ones, and updates the draft of the history entry. */
  plan(plan: Pick<Plan, 'operation' | 'steps'>, draft: OperationDraft): void;
  /** Marks the step as started, together with the `light` steps that directly follow it. */
  begin(step: Step): Promise<void>;
  /**
   * Records a step's result. Before the commit, the result is only saved with the next write, so
   * recovery must assume that a started step may have finished.
   */
  end(step: Step, result: unknown): Promise<void>;
  undone(step: Step): Promise<void>;
  /** Returns the steps that have started and are not undone. */
  started(): Step[];
  /** Returns the results of the finished steps, even if they are undone. */
  results(): StepResults;
  /** Returns the journal's writes for the commit transaction. */
  commitOps(step: Pick<Step, 'id'>): KvOp[];
  /**
   * Determines the outcome of a commit that got no response. Returns true if it was applied. If it
   * returns false, the commit can never be applied, because the index that it compares has changed.
   * The journal is in doubt until this resolves.
   */
  resolve(): Promise<boolean>;
  /** Returns whether the outcome of the commit is unknown. Nothing may be undone in that case. */
  inDoubt(): boolean;
  /** Returns whether any planned step remains to be undone or, after the commit, to be run. */
  isPending(): boolean;
  /** Deletes the journal. Call it once nothing remains to be undone or finished. */
  close(): Promise<void>;
  /**
   * Writes the journal again after Consul was restored from an older backup. A restore drops both
   * the lock and the journal, so no other node knows which steps have started. Does nothing if
   * another operation has held the lock since. Returns whether it wrote.
   */
  rewriteIfLost(lock: Pick<Lock, 'key' | 'fence'>): Promise<boolean>;
}

/** Returns the steps after the commit that have not finished. */
export function unfinishedSteps({ steps, results }: JournalEntry): Step[] {
  return steps.filter((each) => each.afterCommit && !(each.id in results));
}

/**
 * Returns the steps that have started and are not undone, with the results of the finished ones.
 */
export function startedStepsOf({ steps, begun, results }: JournalEntry): { step: Step; result: unknown }[] {
  return steps
    .filter(({ id }) => begun.includes(id))
    .map((step) => ({ step, result: results[step.id] ?? undefined }));
}

/**
 * Returns the nodes on which an uncommitted operation may have started the app. No other node may
 * start the app until those steps are undone.
 */
export function nodesThatStartedApp(entry: JournalEntry): string[] {
  if (entry.committed) return [];
  const started = startedStepsOf(entry).filter(({ step }) => stepKindOf(step.action).app === 'starts');
  return [...new Set(started.map(({ step }) => step.node))];
}

/**
 * Returns the journal that an earlier operation left, if any. Errors: `invalid` if it is
 * unreadable.
 */
export async function readJournal(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<StoredJournal | undefined> {
  const found = await kv.get(`${JOURNAL_PREFIX}${app}`, { signal, consistent: true });
  if (!found) return undefined;
  try {
    return { entry: entrySchema.parse(JSON.parse(found.value)), index: found.modifyIndex };
  } catch (cause) {
    throw new CoveyError('invalid', `The journal ${JOURNAL_PREFIX}${app} cannot be read.`, {
      cause,
      hint: 'Another version of covey may have written it. Check that the app is running on its master, then delete this key from Consul.',
    });
  }
}

/**
 * Returns the records that running operations are about to commit, as text by app name. A record is
 * included once its `check` step has started. Unreadable journals are skipped.
 */
export async function loadUncommittedRecords(
  kv: Pick<Kv, 'list'>,
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const uncommitted = (await loadJournalEntries(kv, signal)).flatMap((entry) => {
    const started = entry.committed ? [] : startedStepsOf(entry);
    return started.flatMap(({ step: { action } }) =>
      action.kind === 'check' ? [[action.name, action.record] as const] : [],
    );
  });
  return new Map(uncommitted);
}

/** Returns the readable journals of all apps. */
export async function loadJournalEntries(kv: Pick<Kv, 'list'>, signal: AbortSignal): Promise<JournalEntry[]> {
  return [...(await loadJournalsByApp(kv, signal)).values()];
}

/** Like `loadJournalEntries`, by app name. */
export async function loadJournalsByApp(
  kv: Pick<Kv, 'list'>,
  signal: AbortSignal,
): Promise<Map<string, JournalEntry>> {
  const all = await kv.list(JOURNAL_PREFIX, { signal, consistent: true });
  return new Map(
    all.flatMap(({ key, value }) => {
      // The next holder of the app's lock reports an unreadable entry.
      const entry = readJson(value, entrySchema);
      return entry ? [[key.slice(JOURNAL_PREFIX.length), entry] as const] : [];
    }),
  );
}

/** Returns the entry of an operation that has not started any step. */
export function newJournalEntry(options: {
  requestId: string;
  coordinator: string;
  plan: Pick<Plan, 'operation' | 'steps'>;
  draft?: OperationDraft;
}): JournalEntry {
  const { plan, ...rest } = options;
  const { operation, steps } = plan;
  return { operation, steps: [...steps], ...rest, begun: [], results: {}, committed: false, revision: 0 };
}

/** Opens a journal on a new entry, or on one that an earlier operation left. */
export function openJournal(kv: Kv, guard: KvOp, app: string, start: StoredJournal): Journal {
  const key = `${JOURNAL_PREFIX}${app}`;
  let { entry: current, index } = start;
  let isWritten = index > 0;
  let isInDoubt = false;
  /** The steps that are marked as started in advance, but have not run yet. */
  let startedInAdvance: readonly string[] = [];

  // Writes use no signal, only the lock's guard: an undo must continue after the caller has left.
  const writeOnce = async (desired: JournalEntry): Promise<boolean> => {
    const next = { ...desired, revision: current.revision + 1 };
    const value = JSON.stringify(next);
    isWritten = true; // even if no response arrives
    const written = await retryWhileConsulStalls(() =>
      kv.transaction([guard, { op: 'cas', key, value, index }]),
    );
    if (!written.ok) return false;
    current = next;
    index = written.indexes.get(key) ?? index;
    return true;
  };
  const tryWrite = async (desired: JournalEntry): Promise<boolean> => {
    if (await writeOnce(desired)) return true;
    // Consul may have applied the previous write although its response was lost. That write cannot
    // be a commit, because a commit does not change the revision.
    const found = await readJournal(kv, app, timeoutSignal(READ_TIMEOUT_MS));
    if (found?.entry.revision !== current.revision + 1) return false;
    current = { ...current, revision: found.entry.revision };
    index = found.index;
    return writeOnce(desired);
  };
  const write = async (next: JournalEntry): Promise<void> => {
    if (!(await tryWrite(next))) throw lockLostError(app);
  };

  /** Loads the entry that the commit has written. */
  const reread = async (): Promise<void> => {
    const found = await readJournal(kv, app, timeoutSignal(READ_TIMEOUT_MS));
    if (!found?.entry.committed) throw lockLostError(app);
    current = found.entry;
    index = found.index;
    isInDoubt = false;
  };

  return {
    prepare: async (step) => {
      if (!stepKindOf(step.action).beforePlan) return;
      const prepared = { ...step, id: `${PREPARED_PREFIX}${step.id}` };
      const steps = [...current.steps.filter(({ id }) => id !== prepared.id), prepared];
      await write({ ...current, steps, begun: steps.map(({ id }) => id) });
    },
    inherit: async (earlier, remaining) => {
      const idOf = ({ id }: Step) => (id.startsWith(INHERITED_PREFIX) ? id : `${INHERITED_PREFIX}${id}`);
      const results = Object.fromEntries(
        remaining.map((step) => [idOf(step), earlier.entry.results[step.id]]),
      );
      const steps = remaining.map((step) => ({ ...step, id: idOf(step) }));
      index = earlier.index;
      // Set before the write, so that the earlier journal is not deleted if the write fails.
      current = {
        ...current,
        steps,
        results,
        begun: steps.map(({ id }) => id),
        revision: earlier.entry.revision,
      };
      await write(current);
    },
    prepared: () => current.steps.filter(({ id }) => isPrepared(id)),
    dropPrepared: ({ node, action }) => {
      const matches = (each: Step) =>
        isPrepared(each.id) && each.node === node && each.action.kind === action.kind;
      const dropped = current.steps.filter(matches).map(({ id }) => id);
      const steps = current.steps.filter((each) => !matches(each));
      current = { ...current, steps, begun: current.begun.filter((id) => !dropped.includes(id)) };
    },
    plan: ({ operation, steps }, draft) => {
      current = { ...current, operation, steps: [...current.steps, ...steps], draft };
    },
    begin: async ({ id }) => {
      if (startedInAdvance.includes(id)) {
        startedInAdvance = startedInAdvance.filter((each) => each !== id);
        return;
      }
      const next = lightStepsAfter(current.steps, id);
      await write({ ...current, begun: [...current.begun, id, ...next] });
      startedInAdvance = next;
    },
    end: async ({ id, action, afterCommit }, result) => {
      // The commit transaction has already written its own result.
      if (action.kind === 'commit') return reread();
      const ended = { ...current, results: { ...current.results, [id]: result ?? null } };
      if (afterCommit) await write(ended);
      // Skip the write, since clients may be waiting. The result is saved before the next step uses
      // it.
      else current = ended;
    },
    undone: async ({ id }) => {
      const begun = current.begun.filter((each) => each !== id && !startedInAdvance.includes(each));
      await write({ ...current, begun });
      startedInAdvance = [];
    },
    started: () => startedStepsOf(current).map(({ step }) => step),
    results: () => new Map(Object.entries(current.results)),
    commitOps: ({ id }) => {
      isInDoubt = true;
      const results = { ...current.results, [id]: null };
      return [{ op: 'cas', key, value: JSON.stringify({ ...current, results, committed: true }), index }];
    },
    resolve: async () => {
      if (!(await tryWrite(current))) await reread();
      isInDoubt = false;
      return current.committed;
    },
    inDoubt: () => isInDoubt,
    isPending: () =>
      isInDoubt ||
      (current.committed
        ? unfinishedSteps(current).length > 0
        : !current.begun.every((id) => isPrepared(id))),
    close: async () => {
      if (!isWritten) return;
      const removed = await retryWhileConsulStalls(() => kv.transaction([guard, { op: 'delete', key }]));
      if (!removed.ok) throw lockLostError(app);
    },
    rewriteIfLost: async ({ key: lock, fence }) => {
      if (isInDoubt) return false;
      const readOptions = { signal: timeoutSignal(READ_TIMEOUT_MS), consistent: true };
      const [lockEntry, journalEntry] = [await kv.get(lock, readOptions), await kv.get(key, readOptions)];
      // An entry from a backup was written before this lock was acquired.
      const isNew = (found: KvEntry | undefined) => found !== undefined && found.modifyIndex >= fence;
      if (lockEntry?.session !== undefined || isNew(lockEntry) || isNew(journalEntry)) return false;
      const value = JSON.stringify({ ...current, anew: true });
      const written = await kv.transaction([
        lockEntry
          ? { op: 'check-index', key: lock, index: lockEntry.modifyIndex }
          : { op: 'check-not-exists', key: lock },
        { op: 'cas', key, value, index: journalEntry?.modifyIndex ?? 0 },
      ]);
      return written.ok;
    },
  };
}

/** Prefixes the IDs of prepared steps, because the plan may have the same kind on the same node. */
const PREPARED_PREFIX = 'prepare-';
/** Prefixes the IDs of an earlier operation's steps. See `Journal.inherit`. */
const INHERITED_PREFIX = 'earlier-';
const isPrepared = (id: string): boolean => id.startsWith(PREPARED_PREFIX);

function lightStepsAfter(steps: readonly Step[], id: string): string[] {
  const after = steps.slice(steps.findIndex((each) => each.id === id) + 1);
  const end = after.findIndex(({ action, afterCommit }) => afterCommit || !stepKindOf(action).light);
  return after.slice(0, end < 0 ? after.length : end).map((each) => each.id);
}

export function lockLostError(app: string): CoveyError {
  return new CoveyError('conflict', `The operation lost its lock on ${app}.`, {
    hint: 'Run `covey app history` to see the outcome. The next peer that acquires the lock undoes or finishes the operation.',
  });
}

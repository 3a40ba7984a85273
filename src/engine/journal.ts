import { z } from 'zod';
import { type OperationDraft, operationDraft } from '../app/history.ts';
import { JOURNAL_PREFIX } from '../app/keys.ts';
import type { Kv, KvEntry, KvOp } from '../consul/kv.ts';
import type { Lock } from '../consul/lock.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { actionSchema, kindOf } from './actions/table.ts';
import { operationName, type Plan, type Step } from './plan.ts';

const step = z.object({
  id: z.string(),
  node: z.string(),
  title: z.string(),
  afterCommit: z.boolean(),
  action: actionSchema,
  app: z.string().optional(),
});

/** Longest wait for the journal itself, in milliseconds. */
const READ_DEADLINE = 10_000;

/** What has been done of an operation, for whoever holds the app's lock next. */
const entry = z.object({
  operation: operationName,
  requestId: z.string(),
  coordinator: z.string(),
  /** Of the whole operation, in order. */
  steps: z.array(step),
  /** Ids of the steps that have begun and are not undone. */
  begun: z.array(z.string()),
  /** Results of the steps that have ended, by id. */
  results: z.record(z.string(), z.unknown()),
  /** Set by the transaction that commits: before, the operation is undone; after, finished. */
  committed: z.boolean(),
  /** Grows with every write: Consul gives no new index to a value that is the same. */
  revision: z.number(),
  /** For the history, where another node ends the operation. */
  draft: operationDraft.optional(),
  /** Written once more after an older backup of Consul had come, which knew nothing of it. */
  anew: z.boolean().optional(),
});

export type JournalEntry = z.output<typeof entry>;

/** An entry, and Consul's index of it (0: not written yet). */
export interface Written {
  entry: JournalEntry;
  index: number;
}

/**
 * One operation's journal, under the app's lock: no write of who has lost it succeeds. Errors:
 * `conflict` when the lock is lost, and those of Kv.
 */
export interface Journal {
  /**
   * A step before there is a plan: written where it leaves anything to undo. It replaces an earlier
   * one of its kind on its node, since the folder is the same.
   */
  prepare(step: Step): Promise<void>;
  /** What was prepared and is not undone. */
  prepared(): readonly Step[];
  /** Of what was prepared: the next write says so, and a second undo would do no harm. */
  forget(step: Step): void;
  /** What comes next, behind what was prepared; by the plan more is known of the operation. */
  plan(plan: Pick<Plan, 'operation' | 'steps'>, draft: OperationDraft): void;
  /** With it begin the light ones that come next. */
  begin(step: Step): Promise<void>;
  /** One before the commit is written with what comes next: until then it may have ended. */
  end(step: Step, result: unknown): Promise<void>;
  undone(step: Step): Promise<void>;
  /** For the transaction that commits. */
  commitOps(step: Pick<Step, 'id'>): KvOp[];
  /**
   * Makes sure of a commit without an answer: true if it was made; false if not, and then it never
   * will be, since what it compares has changed. Until this has resolved the journal is in doubt.
   */
  resolve(): Promise<boolean>;
  /** Nothing may be undone while it is not known whether the commit was made. */
  inDoubt(): boolean;
  /** Whether something of the plan is left to be undone, or, after the commit, to be done. */
  isPending(): boolean;
  /** Nothing is left to be undone or finished. */
  close(): Promise<void>;
  /**
   * An older backup of Consul takes the lock and the journal alike, and nobody else knows then what
   * has begun: writes it once more, unless somebody has had the lock since. Whether it did.
   */
  writeAnew(lock: Pick<Lock, 'key' | 'fence'>): Promise<boolean>;
}

/** The steps after the commit that have not ended. */
export function unfinished({ steps, results }: JournalEntry): Step[] {
  return steps.filter((each) => each.afterCommit && !(each.id in results));
}

/** The steps that have begun and are not undone, with their results where they have ended. */
export function begunOf({ steps, begun, results }: JournalEntry): { step: Step; result: unknown }[] {
  return steps
    .filter(({ id }) => begun.includes(id))
    .map((step) => ({ step, result: results[step.id] ?? undefined }));
}

/** Where an operation that is still to be undone may have started the app: nobody else may. */
export function startersOf(entry: JournalEntry): string[] {
  if (entry.committed) return [];
  const begun = begunOf(entry).filter(({ step }) => kindOf(step.action).app === 'starts');
  return [...new Set(begun.map(({ step }) => step.node))];
}

/** What an earlier operation left, if anything. Errors: `invalid` if it cannot be read. */
export async function readJournal(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<Written | undefined> {
  const found = await kv.get(`${JOURNAL_PREFIX}${app}`, { signal, consistent: true });
  if (!found) return undefined;
  try {
    return { entry: entry.parse(JSON.parse(found.value)), index: found.modifyIndex };
  } catch (cause) {
    throw new CoveyError('invalid', `The journal ${JOURNAL_PREFIX}${app} cannot be read.`, {
      cause,
      hint: 'Another version of covey may have written it. Check that the app is running on its master, then delete this key from Consul.',
    });
  }
}

/**
 * The records that operations under way are about to commit, as text by the app's name: those
 * whose routes are being checked, or have been. A journal that can't be read tells none.
 */
export async function comingRecords(kv: Pick<Kv, 'list'>, signal: AbortSignal): Promise<Map<string, string>> {
  const all = await kv.list(JOURNAL_PREFIX, { signal, consistent: true });
  const coming = all.flatMap(({ value }) => {
    const found = readable(value);
    const begun = found && !found.committed ? begunOf(found) : [];
    return begun.flatMap(({ step: { action } }) =>
      action.kind === 'check' ? [[action.name, action.record] as const] : [],
    );
  });
  return new Map(coming);
}

function readable(value: string): JournalEntry | undefined {
  try {
    return entry.parse(JSON.parse(value));
  } catch {
    return undefined; // whoever takes its app's lock is told
  }
}

/** The entry of an operation that has not begun any step. */
export function newEntry(about: {
  requestId: string;
  coordinator: string;
  plan: Pick<Plan, 'operation' | 'steps'>;
  draft?: OperationDraft;
}): JournalEntry {
  const { plan, ...rest } = about;
  const { operation, steps } = plan;
  return { operation, steps: [...steps], ...rest, begun: [], results: {}, committed: false, revision: 0 };
}

/** Goes on with an entry, be it a new one or what an earlier operation left. */
export function journalOf(kv: Kv, guard: KvOp, app: string, start: Written): Journal {
  const key = `${JOURNAL_PREFIX}${app}`;
  let { entry: current, index } = start;
  let isWritten = index > 0;
  let doubtful = false;
  /** Those that count as begun, and have not begun yet. */
  let ahead: readonly string[] = [];

  // Undoing must go on when whoever asked has gone: no signal but the lock's guard.
  const writeOnce = async (wanted: JournalEntry): Promise<boolean> => {
    const next = { ...wanted, revision: current.revision + 1 };
    const value = JSON.stringify(next);
    isWritten = true; // also where no answer comes
    const written = await kv.transaction([guard, { op: 'cas', key, value, index }]);
    if (!written.ok) return false;
    current = next;
    index = written.indexes.get(key) ?? index;
    return true;
  };
  const tryWrite = async (wanted: JournalEntry): Promise<boolean> => {
    if (await writeOnce(wanted)) return true;
    // Consul may have made the write before this one, and its answer was lost. No commit is that
    // one: it keeps the revision.
    const found = await readJournal(kv, app, AbortSignal.timeout(READ_DEADLINE));
    if (found?.entry.revision !== current.revision + 1) return false;
    current = { ...current, revision: found.entry.revision };
    index = found.index;
    return writeOnce(wanted);
  };
  const write = async (next: JournalEntry): Promise<void> => {
    if (!(await tryWrite(next))) throw lost(app);
  };

  /** What was written by the commit. */
  const reread = async (): Promise<void> => {
    const found = await readJournal(kv, app, AbortSignal.timeout(READ_DEADLINE));
    if (!found?.entry.committed) throw lost(app);
    current = found.entry;
    index = found.index;
    doubtful = false;
  };

  return {
    prepare: async (step) => {
      if (!kindOf(step.action).beforePlan) return;
      const prepared = { ...step, id: `${PREPARED}${step.id}` };
      const steps = [...current.steps.filter(({ id }) => id !== prepared.id), prepared];
      await write({ ...current, steps, begun: steps.map(({ id }) => id) });
    },
    prepared: () => current.steps.filter(({ id }) => isPrepared(id)),
    forget: ({ node, action }) => {
      const isIt = (each: Step) =>
        isPrepared(each.id) && each.node === node && each.action.kind === action.kind;
      const gone = current.steps.filter(isIt).map(({ id }) => id);
      const steps = current.steps.filter((each) => !isIt(each));
      current = { ...current, steps, begun: current.begun.filter((id) => !gone.includes(id)) };
    },
    plan: ({ operation, steps }, draft) => {
      current = { ...current, operation, steps: [...current.steps, ...steps], draft };
    },
    begin: async ({ id }) => {
      if (ahead.includes(id)) {
        ahead = ahead.filter((each) => each !== id);
        return;
      }
      const next = lightAfter(current.steps, id);
      await write({ ...current, begun: [...current.begun, id, ...next] });
      ahead = next;
    },
    end: async ({ id, action, afterCommit }, result) => {
      // The commit was written by its own transaction.
      if (action.kind === 'commit') return reread();
      const ended = { ...current, results: { ...current.results, [id]: result ?? null } };
      if (afterCommit) await write(ended);
      // Visitors may wait, and the next step uses nothing that is not written by then.
      else current = ended;
    },
    undone: async ({ id }) => {
      const begun = current.begun.filter((each) => each !== id && !ahead.includes(each));
      await write({ ...current, begun }).catch((thrown) => {
        if (asCoveyError(thrown).code !== 'unavailable') throw thrown;
        // What came before it is undone next, and people wait: a new leader of Consul soon answers.
        return write({ ...current, begun });
      });
      ahead = [];
    },
    commitOps: ({ id }) => {
      doubtful = true;
      const results = { ...current.results, [id]: null };
      return [{ op: 'cas', key, value: JSON.stringify({ ...current, results, committed: true }), index }];
    },
    resolve: async () => {
      if (!(await tryWrite(current))) await reread();
      doubtful = false;
      return current.committed;
    },
    inDoubt: () => doubtful,
    isPending: () =>
      doubtful ||
      (current.committed ? unfinished(current).length > 0 : !current.begun.every((id) => isPrepared(id))),
    close: async () => {
      if (!isWritten) return;
      const removed = await kv.transaction([guard, { op: 'delete', key }]);
      if (!removed.ok) throw lost(app);
    },
    writeAnew: async ({ key: lock, fence }) => {
      if (doubtful) return false;
      const bounded = { signal: AbortSignal.timeout(READ_DEADLINE), consistent: true };
      const [held, old] = [await kv.get(lock, bounded), await kv.get(key, bounded)];
      // What is of a backup was written before this lock was taken.
      const isNew = (found: KvEntry | undefined) => found !== undefined && found.modifyIndex >= fence;
      if (held?.session !== undefined || isNew(held) || isNew(old)) return false;
      const value = JSON.stringify({ ...current, anew: true });
      const written = await kv.transaction([
        held
          ? { op: 'check-index', key: lock, index: held.modifyIndex }
          : { op: 'check-not-exists', key: lock },
        { op: 'cas', key, value, index: old?.modifyIndex ?? 0 },
      ]);
      return written.ok;
    },
  };
}

/** A step of the same kind on the same node may stand in the plan too. */
const PREPARED = 'prepare-';
const isPrepared = (id: string): boolean => id.startsWith(PREPARED);

function lightAfter(steps: readonly Step[], id: string): string[] {
  const after = steps.slice(steps.findIndex((each) => each.id === id) + 1);
  const end = after.findIndex(({ action, afterCommit }) => afterCommit || !kindOf(action).light);
  return after.slice(0, end < 0 ? after.length : end).map((each) => each.id);
}

export function lost(app: string): CoveyError {
  return new CoveyError('conflict', `The operation lost its lock on ${app}.`, {
    hint: 'Run `covey history` to see the outcome. The next peer that acquires the lock undoes or finishes the operation.',
  });
}

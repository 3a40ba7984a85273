import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences, shortenOutput } from '../lib/output-block.ts';

const place = z.object({ master: z.string(), slave: z.string().nullable() });

/** What is known of an operation when it begins; it goes into the journal, for whoever ends it. */
export const operationDraft = z.object({
  /** "deploy", "destroy" and so on, or "maintenance on" and "maintenance off". */
  operation: z.string(),
  /** Who asked: the name in the caller's certificate, "event ID", or a node. */
  by: z.string(),
  /** Unix milliseconds. */
  begun: z.number(),
  /** Another node took over from its replica. */
  takeover: z.boolean().optional(),
  /** Of a migrate: the app whose data it is. */
  source: z.string().optional(),
  /** Before; not there for a new app, and where it failed before there was a plan. */
  from: place.optional(),
  /** As it was to be. Not there for what moves nothing. */
  to: place.optional(),
  commit: z.string().optional(),
});

export type OperationDraft = z.output<typeof operationDraft>;

const pastOperation = operationDraft.extend({
  /** The request's. */
  id: z.string(),
  coordinator: z.string(),
  /** Unix milliseconds. */
  ended: z.number(),
  outcome: z.enum(['done', 'failed', 'cancelled']),
  /** Something is left to be undone, or, where it is done, to be cleared up; it is tried again. */
  pending: z.boolean(),
  /** Node that undid or finished what the coordinator had left. */
  endedBy: z.string().optional(),
  error: z.object({ code: z.string(), message: z.string(), reason: z.string().optional() }).optional(),
  /** Of a command by the clock that is done: what it wrote last. */
  output: z.string().optional(),
  /** Consul's index of the record that it committed. */
  generation: z.number().optional(),
  /** For how long requests had to wait, in milliseconds; absent: none were held back. */
  held: z.number().optional(),
});

export type PastOperation = z.output<typeof pastOperation>;

const stored = z.object({ operations: z.array(pastOperation) });

/** How many operations are kept of an app. */
const MOST = 20;

/** Of operations that leave the app as it is: nightly snapshots must not push out all else. */
const MOST_LOOKING_ON = 5;
const isLookingOn = ({ operation }: PastOperation): boolean =>
  operation === 'snapshot' || operation === 'clone' || isCron(operation);

/** Of an app, in Consul, in bytes. */
const MOST_BYTES = 16 * 1024;

/** Of an error's message, in characters; the log of the coordinator has all of it. */
const MOST_OF_MESSAGE = 500;

/** So much of that is its end, which says what became of the data. */
const MOST_OF_END = 300;

/** How many apps without a record keep their history. */
const MOST_GONE = 50;

/** The operations of an app, in the order of their ends. @throws CoveyError `invalid` */
export function parseOperations(key: string, value: string): PastOperation[] {
  try {
    return stored.parse(JSON.parse(value)).operations;
  } catch (cause) {
    throw new CoveyError('invalid', `Cannot parse the history in the Consul key ${key}.`, {
      cause,
      hint: `Run \`consul kv delete ${key}\`. This discards the app's history, and the next operation starts a new one.`,
    });
  }
}

export function formatOperations(operations: readonly PastOperation[]): string {
  return JSON.stringify({ operations });
}

/**
 * The history with one more operation. Events come again under the same id: such an operation
 * stands there once, with its first begin and its last end.
 */
export function withOperation(history: readonly PastOperation[], ended: PastOperation): PastOperation[] {
  const isSame = (each: PastOperation) =>
    each.id === ended.id && each.operation === ended.operation && each.outcome !== 'done';
  const begun = Math.min(ended.begun, ...history.filter(isSame).map((each) => each.begun));
  const others = history.filter((each) => !isSame(each));
  return bounded([...(isUnderLock(ended) ? others.map(settled) : others), { ...short(ended), begun }]);
}

/** What is done under the app's lock begins only once nothing is left of what came before. */
const isUnderLock = ({ operation, outcome }: PastOperation): boolean =>
  outcome === 'done' &&
  !isCron(operation) &&
  operation !== maintenanceOperation(true) &&
  operation !== maintenanceOperation(false);

const settled = (operation: PastOperation): PastOperation => ({ ...operation, pending: false });

export const maintenanceOperation = (on: boolean): string => `maintenance ${on ? 'on' : 'off'}`;

/** A command that ran by the clock. */
export const cronOperation = (name: string): string => `cron ${name}`;

const isCron = (operation: string): boolean => operation.startsWith('cron ');

/** What somebody else found out who undid or finished what was left of an operation. */
export interface Settled {
  id: string;
  coordinator: string;
  committed: boolean;
  /** Null in journals of an older version. */
  draft: OperationDraft | null;
  /** As in the journal, for where there is no draft. */
  operation: string;
  endedBy: string;
  /** Unix milliseconds. */
  at: number;
  /** What people have to know of what was undone, one sentence each without its full stop. */
  remarks?: readonly string[];
}

/** The history once an operation is undone or finished. What its coordinator wrote stays. */
export function withSettled(history: readonly PastOperation[], about: Settled): PastOperation[] {
  const { id, coordinator, committed, endedBy, at, remarks = [] } = about;
  const withRemarks = (message: string) =>
    remarks.length === 0 ? message : joinSentences([message, ...remarks]);
  const left = history.findLastIndex((each) => each.id === id && each.pending);
  if (left !== -1) {
    return history.map((each, index) => {
      if (index !== left) return each;
      const { error, ...rest } = each;
      const now = { ...rest, pending: false, endedBy };
      if (committed) return { ...now, outcome: 'done' };
      return short({ ...now, ...(error && { error: { ...error, message: withRemarks(error.message) } }) });
    });
  }
  const draft = about.draft ?? { operation: about.operation, by: '', begun: at };
  const message = withRemarks(`The coordinator ${coordinator} was lost before the operation finished.`);
  return withOperation(history, {
    ...draft,
    id,
    coordinator,
    ended: at,
    pending: false,
    endedBy,
    ...(committed ? { outcome: 'done' } : { outcome: 'failed', error: { code: 'unavailable', message } }),
  });
}

/**
 * For how long requests will have to wait, by how it was the last time: that of a move for a move,
 * if there was one. In milliseconds; undefined: nobody knows.
 */
export function expectedHold(history: readonly PastOperation[], isMove: boolean): number | undefined {
  const known = history.filter(({ held, outcome }) => held !== undefined && outcome === 'done');
  const wasMove = ({ from, to }: PastOperation) => from?.master !== to?.master;
  return (known.findLast((each) => wasMove(each) === isMove) ?? known.at(-1))?.held;
}

/** The newest `limit` of all, the newest last. */
export function newestOperations<T extends Pick<PastOperation, 'ended'>>(
  all: readonly T[],
  limit: number,
): T[] {
  // Those of one app that ended at the same time keep their order.
  return all.toSorted((a, b) => a.ended - b.ended).slice(-limit);
}

/** Histories of apps without a record, but for the newest 50. `index`: Consul's. */
export function outdatedHistories<T extends { app: string; index: number }>(
  histories: readonly T[],
  apps: ReadonlySet<string>,
): T[] {
  return histories
    .filter(({ app }) => !apps.has(app))
    .toSorted((a, b) => b.index - a.index)
    .slice(MOST_GONE);
}

function short(operation: PastOperation): PastOperation {
  const { error, output } = operation;
  if (output !== undefined && output.length > MOST_OF_MESSAGE)
    return short({ ...operation, output: `…${output.slice(1 - MOST_OF_MESSAGE)}` });
  if (error === undefined || error.message.length <= MOST_OF_MESSAGE) return operation;
  const message = shortenOutput(error.message, MOST_OF_MESSAGE);
  if (message.length <= MOST_OF_MESSAGE) return { ...operation, error: { ...error, message } };
  const begin = message.slice(0, MOST_OF_MESSAGE - MOST_OF_END - 1);
  return { ...operation, error: { ...error, message: `${begin}…${message.slice(-MOST_OF_END)}` } };
}

function bounded(all: readonly PastOperation[]): PastOperation[] {
  const lookingOn = all.filter(isLookingOn);
  const dropped = new Set(lookingOn.slice(0, Math.max(0, lookingOn.length - MOST_LOOKING_ON)));
  const kept = all.filter((each) => !dropped.has(each)).slice(-MOST);
  const first = kept.findIndex(
    (_, index) => Buffer.byteLength(formatOperations(kept.slice(index))) <= MOST_BYTES,
  );
  return first === -1 ? [] : kept.slice(first);
}

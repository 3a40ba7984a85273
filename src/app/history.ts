import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences, shortenOutput } from '../lib/output-block.ts';
import type { SettingChange } from '../lib/setting-changes.ts';

const texts = z.array(z.string());
const settingChange = z.object({ key: z.string(), added: texts, removed: texts, changed: texts });

const placement = z.object({ master: z.string(), slave: z.string().nullable() });

/**
 * The facts that are available when an operation starts. They are stored in the journal, so that
 * any node that finishes the operation can write its history entry.
 */
export const operationDraft = z.object({
  /** The kind, such as "deploy", "destroy", "maintenance on" or "maintenance off". */
  operation: z.string(),
  /** The requester: the name in the caller's certificate, "event ID", or a node. */
  by: z.string(),
  /** The start time, in unix milliseconds. */
  begun: z.number(),
  /** True if another node took over from its replicas. */
  takeover: z.boolean().optional(),
  /** For a migration, the app that the data comes from. */
  source: z.string().optional(),
  /** The placement before. Absent for a new app, or if the operation failed before planning. */
  from: placement.optional(),
  /** The intended placement. Absent for operations that move nothing. */
  to: placement.optional(),
  commit: z.string().optional(),
  /** For an upload, whose `commit` is covey's own: that of the uploaded directory, or empty without one. */
  gitCommit: z.string().optional(),
  /** The action in the user's terms, if `operation` is too general. */
  action: z.string().optional(),
  changes: z.array(settingChange).optional(),
});

export type OperationDraft = z.output<typeof operationDraft>;

const pastOperation = operationDraft.extend({
  /** The request ID. */
  id: z.string(),
  coordinator: z.string(),
  /** The end time, in unix milliseconds. */
  ended: z.number(),
  outcome: z.enum(['done', 'failed', 'cancelled']),
  /** True if an undo, or the cleanup after a success, is incomplete and will be retried. */
  pending: z.boolean(),
  /** The node that undid or finished the operation in place of the coordinator. */
  endedBy: z.string().optional(),
  error: z.object({ code: z.string(), message: z.string(), reason: z.string().optional() }).optional(),
  /** For a successful cron job, the end of its output. For a light entry, a summary of the call. */
  output: z.string().optional(),
  /** Marks a call that held no lock and changed no record, such as `covey run`. */
  light: z.literal(true).optional(),
  /** Consul's index of the record that the operation committed. */
  generation: z.number().optional(),
  /** How long requests were held, in milliseconds. Absent if none were held. */
  held: z.number().optional(),
  /** How long the containers took to start and become ready, in milliseconds. */
  startup: z.number().optional(),
});

export type PastOperation = z.output<typeof pastOperation>;

const stored = z.object({
  operations: z.array(pastOperation),
  /** The names of the pages with the older entries. See `history-pages.ts`. */
  pages: texts.default([]),
});

export type StoredHistory = z.output<typeof stored>;

/** The limit of an app's recent entries, not counting light ones. Older ones move to its pages. */
const MAX_OPERATIONS = 20;

/** Light entries have their own limit, so that they never displace an operation. */
const MAX_LIGHT_ENTRIES = 10;

/**
 * The limit for operations that leave the app unchanged, so that nightly snapshots do not displace
 * everything else.
 */
const MAX_PASSIVE_OPERATIONS = 5;
export const isPassive = ({ operation }: PastOperation): boolean =>
  ['snapshot', 'clone', 'restart'].includes(operation) || isCron(operation);

/** The size limit of one app's history in Consul. */
const MAX_HISTORY_BYTES = 16 * 1024;

/** Longer error messages are truncated. The coordinator's log has the full text. */
const MAX_MESSAGE_CHARS = 500;

/** Splits off the remarks of an undo. They have a limit of their own, because a cut command is useless. */
const UNDO_REPORT =
  /^(.*(?:The operation was undone|and will be retried|before the operation finished)\.)(.*)$/s;
const MAX_UNDO_REPORT_CHARS = 2_000;

/** A truncated message retains its end, which names the step that failed. */
const MESSAGE_TAIL_CHARS = 300;

/** How many apps without a record retain their history. */
const MAX_DESTROYED_HISTORIES = 50;

/**
 * Parses an app's operations, which are ordered by end time.
 * @throws CoveyError `invalid`
 */
export const parseOperations = (key: string, value: string): PastOperation[] =>
  parseHistory(key, value).operations;

/** @throws CoveyError `invalid` */
export function parseHistory(key: string, value: string): StoredHistory {
  try {
    return stored.parse(JSON.parse(value));
  } catch (cause) {
    throw new CoveyError('invalid', `Cannot parse the history in the Consul key ${key}.`, {
      cause,
      hint: `Run \`docker exec covey-consul consul kv delete ${key}\` on a node. This discards the app's history, and the next operation starts a new one.`,
    });
  }
}

export function formatOperations(
  operations: readonly PastOperation[],
  pages: readonly string[] = [],
): string {
  return JSON.stringify({ operations, ...(pages.length > 0 && { pages }) });
}

/**
 * Returns the history with one more operation. An event can be retried under the same ID. Its
 * attempts are merged into one entry with the first start time and the last end time.
 */
export function withOperation(history: readonly PastOperation[], finished: PastOperation): PastOperation[] {
  const isSame = (each: PastOperation) =>
    each.id === finished.id && each.operation === finished.operation && each.outcome !== 'done';
  const startedAt = Math.min(finished.begun, ...history.filter(isSame).map((each) => each.begun));
  const others = history.filter((each) => !isSame(each));
  return applyLimits([
    ...(isUnderLock(finished) ? others.map(clearPending) : others),
    { ...truncateTexts(finished), begun: startedAt },
  ]);
}

/**
 * Whether an operation succeeded under the app's lock. Such an operation starts only after all
 * earlier ones are cleaned up, so none of them is still pending.
 */
const isUnderLock = ({ operation, outcome, light }: PastOperation): boolean =>
  outcome === 'done' &&
  !light &&
  !isCron(operation) &&
  operation !== maintenanceOperation(true) &&
  operation !== maintenanceOperation(false);

export const clearPending = (operation: PastOperation): PastOperation => ({ ...operation, pending: false });

export const maintenanceOperation = (on: boolean): string => `maintenance ${on ? 'on' : 'off'}`;

/** Returns the history name of a cron job's run. */
export const cronOperation = (name: string): string => `cron ${name}`;

export const isCron = (operation: string): boolean => operation.startsWith('cron ');

/** The result of a recovery, in which another node undid or finished an interrupted operation. */
export interface RecoveredOperation {
  id: string;
  coordinator: string;
  committed: boolean;
  /** Null if an older version wrote the journal. */
  draft: OperationDraft | null;
  /** The operation kind from the journal, used if there is no draft. */
  operation: string;
  endedBy: string;
  /** The time of the recovery, in unix milliseconds. */
  at: number;
  /** Notes for the user about the undo, each a sentence without its final period. */
  remarks?: readonly string[];
}

/** Returns the history after a recovery. An entry written by the coordinator is only updated. */
export function withRecoveredOperation(
  history: readonly PastOperation[],
  recovered: RecoveredOperation,
): PastOperation[] {
  const { id, coordinator, committed, endedBy, at, remarks = [] } = recovered;
  const withRemarks = (message: string) =>
    remarks.length === 0 ? message : joinSentences([message, ...remarks]);
  const pendingIndex = history.findLastIndex((each) => each.id === id && each.pending);
  if (pendingIndex !== -1) {
    return history.map((each, index) => {
      if (index !== pendingIndex) return each;
      const { error, ...rest } = each;
      const updated = { ...rest, pending: false, endedBy };
      if (committed) return { ...updated, outcome: 'done' };
      return truncateTexts({
        ...updated,
        ...(error && { error: { ...error, message: withRemarks(error.message) } }),
      });
    });
  }
  const draft = recovered.draft ?? { operation: recovered.operation, by: '', begun: at };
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
 * Estimates how long requests will be held, in milliseconds, from the last successful operation
 * that held any. A move is compared with a move if possible. Returns undefined without such data.
 */
export function expectedHold(history: readonly PastOperation[], isMove: boolean): number | undefined {
  const measured = history.filter(({ held, outcome }) => held !== undefined && outcome === 'done');
  const wasMove = ({ from, to }: PastOperation) => from?.master !== to?.master;
  return (measured.findLast((each) => wasMove(each) === isMove) ?? measured.at(-1))?.held;
}

/** The number of recent starts from which `usualStartupMs` takes the slowest. */
const RECENT_STARTS = 5;

/** Returns how long the app needs to start, or 0 if that is unknown. Version 0.3.0 stored only `held`. */
export function usualStartupMs(history: readonly PastOperation[]): number {
  const times = history.flatMap(({ outcome, startup, held }) =>
    outcome === 'done' ? (startup ?? held ?? []) : [],
  );
  return Math.max(0, ...times.slice(-RECENT_STARTS));
}

/** Returns the newest `limit` operations, oldest first. */
export function newestOperations<T extends Pick<PastOperation, 'ended'>>(
  all: readonly T[],
  limit: number,
): T[] {
  // The sort is stable, so an app's operations with the same end time stay in order.
  return all.toSorted((a, b) => a.ended - b.ended).slice(-limit);
}

/**
 * Returns the histories to delete: those of apps without a record, except the newest 50. `index` is
 * Consul's index of the history.
 */
export function outdatedHistories<T extends { app: string; index: number }>(
  histories: readonly T[],
  apps: ReadonlySet<string>,
): T[] {
  return histories
    .filter(({ app }) => !apps.has(app))
    .toSorted((a, b) => b.index - a.index)
    .slice(MAX_DESTROYED_HISTORIES);
}

/** The size limit of the differences in one entry. */
const MAX_CHANGES_CHARS = 3_000;
const MAX_ITEM_CHARS = 200;

/** Returns the differences with as many of their items as an entry may store. */
export function shortenChanges(changes: readonly SettingChange[], limit = 50): SettingChange[] {
  const shorten = (items: readonly string[]) => [
    ...items
      .slice(0, limit)
      .map((item) => (item.length > MAX_ITEM_CHARS ? `${item.slice(0, MAX_ITEM_CHARS)}…` : item)),
    ...(items.length > limit ? [`(${items.length - limit} more)`] : []),
  ];
  const short = changes.map(({ key, added, removed, changed }) => ({
    key,
    added: shorten(added),
    removed: shorten(removed),
    changed: shorten(changed),
  }));
  const fits = JSON.stringify(short).length <= MAX_CHANGES_CHARS;
  return fits || limit === 0 ? short : shortenChanges(changes, Math.floor(limit / 2));
}

function truncateTexts(operation: PastOperation): PastOperation {
  const { error, output } = operation;
  if (output !== undefined && output.length > MAX_MESSAGE_CHARS)
    return truncateTexts({ ...operation, output: `…${output.slice(1 - MAX_MESSAGE_CHARS)}` });
  if (error === undefined) return operation;
  const [, cause = error.message, undo = ''] = UNDO_REPORT.exec(error.message) ?? [];
  const message = truncateMessage(cause, MAX_MESSAGE_CHARS) + truncateMessage(undo, MAX_UNDO_REPORT_CHARS);
  return { ...operation, error: { ...error, message } };
}

function truncateMessage(text: string, limit: number): string {
  const message = shortenOutput(text, limit);
  if (message.length <= limit) return message;
  return `${message.slice(0, limit - MESSAGE_TAIL_CHARS - 1)}…${message.slice(-MESSAGE_TAIL_CHARS)}`;
}

function applyLimits(all: readonly PastOperation[]): PastOperation[] {
  const operations = all.filter(({ light }) => !light);
  const droppedPassive = new Set(operations.filter(isPassive).slice(0, -MAX_PASSIVE_OPERATIONS));
  const newest = operations.filter((each) => !droppedPassive.has(each)).slice(-MAX_OPERATIONS);
  const lightEntries = all.filter(({ light }) => light).slice(-MAX_LIGHT_ENTRIES);
  const retained = new Set([...lightEntries, ...newest]);
  const inOrder = () => all.filter((each) => retained.has(each));
  // If the history is too large, the light entries are dropped first, and the oldest of each kind.
  for (const each of retained) {
    if (Buffer.byteLength(formatOperations(inOrder())) <= MAX_HISTORY_BYTES) break;
    retained.delete(each);
  }
  return inOrder();
}

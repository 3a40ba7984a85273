import { z } from 'zod';
import { maintenanceOperation, type PastOperation, parseOperations } from '../../../app/history.ts';
import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../../../app/keys.ts';
import type { KvEntry } from '../../../consul/kv.ts';
import { readJson } from '../../../lib/json.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { type ClusterEvent, createClusterEvent } from './cluster-event.ts';

type Entry = Pick<KvEntry, 'key' | 'value'>;

/**
 * The fields of a journal that describe the operation. The other fields are needed only to finish
 * or undo it.
 */
const journal = z.object({
  operation: z.string(),
  requestId: z.string(),
  coordinator: z.string(),
  draft: z.object({ operation: z.string(), by: z.string(), begun: z.number() }).optional(),
});

interface StartedOperation {
  app: string;
  operation: string;
  id: string;
  coordinator: string;
  by: string;
  begun: number;
}

/**
 * Returns the events for the operations that started between two reads of the journal keys in
 * Consul.
 */
export function diffStartedOperations(
  before: readonly Entry[],
  after: readonly Entry[],
  at: number,
): ClusterEvent[] {
  const were = new Set(before.flatMap(readJournal).map(keyOf));
  return after
    .flatMap(readJournal)
    .filter((each) => !were.has(keyOf(each)))
    .map((each) => operationStartedEvent(each, each.begun || at));
}

export function operationStartedEvent(
  { app, operation, id, by, coordinator }: Omit<StartedOperation, 'begun'>,
  at: number,
): ClusterEvent {
  const text = `Operation "${operation}" of ${app} started on ${coordinator}${requestedBy(by)}.`;
  return createClusterEvent('operation.started', { at, app, node: coordinator }, text, { operation, id, by });
}

const keyOf = ({ app, id }: StartedOperation): string => `${app} ${id}`;

const requestedBy = (by: string): string => (by === '' ? '' : `, requested by ${by}`);

/**
 * These operations follow a move or a failover, which has its own event. The history omits them
 * too.
 */
const UNREPORTED_OPERATIONS = ['leave', 'recover', 'follow'];

export const isReportedOperation = (operation: string): boolean => !UNREPORTED_OPERATIONS.includes(operation);

/** Returns nothing for an unreadable journal. `covey status` and the next operation report it. */
function readJournal({ key, value }: Entry): StartedOperation[] {
  const parsed = readJson(value, journal);
  if (parsed === undefined) return [];
  const { operation, requestId, coordinator, draft } = parsed;
  const app = key.slice(JOURNAL_PREFIX.length);
  const summary = draft ?? { operation, by: '', begun: 0 };
  return isReportedOperation(summary.operation) ? [{ app, id: requestId, coordinator, ...summary }] : [];
}

/**
 * Returns the events for the operations that finished or were recovered between two reads of the
 * history keys in Consul.
 */
export function diffFinishedOperations(
  before: readonly Entry[],
  after: readonly Entry[],
  at: number,
): ClusterEvent[] {
  const were = new Map(before.map((entry) => [entry.key, entry]));
  return after.flatMap((entry) => {
    const old = were.get(entry.key);
    if (old?.value === entry.value) return [];
    const previous = new Map((old ? readHistory(old) : []).map((each) => [identityOf(each), each]));
    const app = entry.key.slice(OPERATIONS_PREFIX.length);
    return readHistory(entry).flatMap((each) => historyEvents(app, previous.get(identityOf(each)), each, at));
  });
}

/** Omits maintenance, which has its own events, and calls that are not operations. */
function readHistory({ key, value }: Entry): PastOperation[] {
  try {
    return parseOperations(key, value).filter(
      ({ operation, light }) =>
        !light && operation !== maintenanceOperation(true) && operation !== maintenanceOperation(false),
    );
  } catch {
    return []; // `covey app history` reports an unreadable history
  }
}

/**
 * Includes the end time, because an operation can run again under the same ID, as those from Consul
 * events do.
 */
const identityOf = ({ operation, id, ended: endedAt }: PastOperation): string =>
  `${operation} ${id} ${endedAt}`;

function historyEvents(
  app: string,
  before: PastOperation | undefined,
  past: PastOperation,
  at: number,
): ClusterEvent[] {
  const { operation, id, by, coordinator: node, begun: startedAt, error, outcome } = past;
  if (before !== undefined) {
    if (!before.pending || past.pending) return [];
    const text = `The interrupted operation "${operation}" of ${app} was ${outcome === 'done' ? 'completed' : 'undone'}.`;
    const origin = { at, app, node: past.endedBy ?? node };
    return [createClusterEvent('operation.settled', origin, text, { operation, id, outcome })];
  }
  const finished = { app, operation, id, by, coordinator: node, outcome, elapsedMs: past.ended - startedAt };
  return [operationFinishedEvent({ ...finished, error: error?.message }, past.ended)];
}

interface FinishedOperation extends Omit<StartedOperation, 'begun'> {
  outcome: PastOperation['outcome'];
  elapsedMs: number;
  error?: string | undefined;
}

export function operationFinishedEvent(finished: FinishedOperation, at: number): ClusterEvent {
  const { app, operation, id, by, coordinator: node, outcome, error = '' } = finished;
  const origin = { at, app, node };
  const details = { operation, id, by, elapsedMs: `${finished.elapsedMs}` };
  const subject = `Operation "${operation}" of ${app}`;
  if (outcome === 'done')
    return createClusterEvent('operation.done', origin, `${subject} succeeded.`, details);
  const text = outcome === 'cancelled' ? 'was cancelled.' : `failed: ${singleLine(error)}`;
  return createClusterEvent(`operation.${outcome}`, origin, `${subject} ${text}`, { ...details, error });
}

import { z } from 'zod';
import { maintenanceOperation, type PastOperation, parseOperations } from '../app/history.ts';
import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../app/keys.ts';
import type { KvEntry } from '../consul/kv.ts';
import { readJson } from '../lib/json.ts';
import { singleLine } from '../lib/output-block.ts';
import { type Occurrence, occurred } from './occurrence.ts';

type Entry = Pick<KvEntry, 'key' | 'value'>;

/** What a journal tells of an operation as a whole; the rest is for who ends it. */
const journal = z.object({
  operation: z.string(),
  requestId: z.string(),
  coordinator: z.string(),
  draft: z.object({ operation: z.string(), by: z.string(), begun: z.number() }).optional(),
});

interface Begun {
  app: string;
  operation: string;
  id: string;
  coordinator: string;
  by: string;
  begun: number;
}

/** The operations that have begun between two looks at Consul's keys of journals. */
export function beginnings(before: readonly Entry[], after: readonly Entry[], at: number): Occurrence[] {
  const were = new Set(before.flatMap(readJournal).map(keyOf));
  return after
    .flatMap(readJournal)
    .filter((each) => !were.has(keyOf(each)))
    .map((each) => started(each, each.begun || at));
}

export function started(
  { app, operation, id, by, coordinator }: Omit<Begun, 'begun'>,
  at: number,
): Occurrence {
  const text = `Operation "${operation}" of ${app} started on ${coordinator}${asked(by)}.`;
  return occurred('operation.started', { at, app, node: coordinator }, text, { operation, id, by });
}

const keyOf = ({ app, id }: Begun): string => `${app} ${id}`;

const asked = (by: string): string => (by === '' ? '' : `, requested by ${by}`);

/** As in the history: they follow a move or a takeover, which is told. */
const UNTOLD = ['leave', 'recover', 'follow'];

export const isTold = (operation: string): boolean => !UNTOLD.includes(operation);

/** None where it cannot be read: `covey status` and the next operation tell that. */
function readJournal({ key, value }: Entry): Begun[] {
  const read = readJson(value, journal);
  if (read === undefined) return [];
  const { operation, requestId, coordinator, draft } = read;
  const app = key.slice(JOURNAL_PREFIX.length);
  const about = draft ?? { operation, by: '', begun: 0 };
  return isTold(about.operation) ? [{ app, id: requestId, coordinator, ...about }] : [];
}

/** What has ended, or was settled, between two looks at Consul's keys of past operations. */
export function endings(before: readonly Entry[], after: readonly Entry[], at: number): Occurrence[] {
  const were = new Map(before.map((entry) => [entry.key, entry]));
  return after.flatMap((entry) => {
    const old = were.get(entry.key);
    if (old?.value === entry.value) return [];
    const known = new Map((old ? read(old) : []).map((each) => [identityOf(each), each]));
    const app = entry.key.slice(OPERATIONS_PREFIX.length);
    return read(entry).flatMap((each) => changeOf(app, known.get(identityOf(each)), each, at));
  });
}

/** Maintenance is told as such. */
function read({ key, value }: Entry): PastOperation[] {
  try {
    return parseOperations(key, value).filter(
      ({ operation }) =>
        operation !== maintenanceOperation(true) && operation !== maintenanceOperation(false),
    );
  } catch {
    return []; // covey history says that it cannot be read
  }
}

/** One that is asked for again by the same id, as events are, ends again. */
const identityOf = ({ operation, id, ended }: PastOperation): string => `${operation} ${id} ${ended}`;

function changeOf(
  app: string,
  before: PastOperation | undefined,
  past: PastOperation,
  at: number,
): Occurrence[] {
  const { operation, id, by, coordinator: node, begun, error, outcome } = past;
  if (before !== undefined) {
    if (!before.pending || past.pending) return [];
    const text = `The interrupted operation "${operation}" of ${app} was ${outcome === 'done' ? 'completed' : 'undone'}.`;
    const about = { at, app, node: past.endedBy ?? node };
    return [occurred('operation.settled', about, text, { operation, id, outcome })];
  }
  const end = { app, operation, id, by, coordinator: node, outcome, elapsedMs: past.ended - begun };
  return [ended({ ...end, error: error?.message }, past.ended)];
}

interface End extends Omit<Begun, 'begun'> {
  outcome: PastOperation['outcome'];
  elapsedMs: number;
  error?: string | undefined;
}

export function ended(end: End, at: number): Occurrence {
  const { app, operation, id, by, coordinator: node, outcome, error = '' } = end;
  const about = { at, app, node };
  const details = { operation, id, by, elapsedMs: `${end.elapsedMs}` };
  const subject = `Operation "${operation}" of ${app}`;
  if (outcome === 'done') return occurred('operation.done', about, `${subject} succeeded.`, details);
  const text = outcome === 'cancelled' ? 'was cancelled.' : `failed: ${singleLine(error)}`;
  return occurred(`operation.${outcome}`, about, `${subject} ${text}`, { ...details, error });
}

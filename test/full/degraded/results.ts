import { KILLED_WORK_HINT } from '../../../src/lib/out-of-memory.ts';
import type { Activity } from './activities.ts';
import type { Condition } from './conditions.ts';
import type { WriteReport } from './writer.ts';

/** One condition during one activity. */
export interface Cell {
  name: string;
  condition: Condition;
  activity: Activity;
}

/** The result of one app in one cell. */
export interface AppResult {
  app: string;
  covey: WriteReport;
  compose: WriteReport;
  /** The services that started, except the starts that the operation requires. */
  restarts: string[];
  composeRestarts: number;
  lostRows: number;
  failovers: number;
  operationError: string | undefined;
}

const seconds = (ms: number) => (ms / 1_000).toFixed(1);

const isKilled = ({ operationError = '' }: AppResult) => operationError.includes(KILLED_WORK_HINT);

/** Returns the targets that the app has missed. */
export function missedTargets({ condition, activity }: Cell, result: AppResult): string[] {
  // A failover restarts the app, loses the writes since the last replication, and fails the requests that
  // reach the old master. The others must wait for the new one.
  if (condition.mayFailOver && result.failovers > 0)
    return result.covey.failures.length >= result.covey.acknowledged.length ? ['failed requests'] : [];
  const waitLimitMs = activity.holdsRequests ? Infinity : (condition.waitLimitMs ?? Infinity);
  return Object.entries({
    restarts: result.restarts.length > 0,
    'failed requests': result.covey.failures.length > result.compose.failures.length,
    wait: result.covey.longestWaitMs > waitLimitMs,
    'lost rows': result.lostRows > 0,
    failover: result.failovers > 0,
    operation: result.operationError !== undefined && !(condition.mayKillWork && isKilled(result)),
  }).flatMap(([target, isMissed]) => (isMissed ? [target] : []));
}

const tableRow = (cells: readonly (string | number)[]) => `| ${cells.join(' | ')} |\n`;

const COLUMNS = [
  ...['Condition', 'App', 'Restarts (Compose)', 'Failed requests (Compose)', 'Longest wait in s (Compose)'],
  ...['Lost rows', 'Failovers', 'Missed targets'],
];
export const TABLE_HEAD = tableRow(COLUMNS) + tableRow(COLUMNS.map(() => '---'));

/** Returns a row of the Markdown table. */
export function formatResult(cell: Cell, result: AppResult): string {
  const { covey, compose } = result;
  return tableRow([
    isKilled(result) ? `${cell.name}, which the OOM killer ended` : cell.name,
    result.app,
    `${result.restarts.length} (${result.composeRestarts})`,
    `${covey.failures.length} of ${covey.failures.length + covey.acknowledged.length} (${compose.failures.length})`,
    `${seconds(covey.longestWaitMs)} (${seconds(compose.longestWaitMs)})`,
    result.lostRows,
    result.failovers,
    missedTargets(cell, result).join(', ') || 'none',
  ]);
}

/** Returns the details that the table omits. */
export const formatEvidence = ({ app, restarts, operationError, covey }: AppResult): string =>
  [
    `== ${app}`,
    `Restarts: ${restarts}`,
    operationError ?? 'The operation succeeded.',
    ...covey.failures,
  ].join('\n');

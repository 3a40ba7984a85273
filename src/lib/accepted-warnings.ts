import { createHash } from 'node:crypto';
import { type Problem, problemKey } from './problem.ts';
import type { WarningReason } from './warnings.ts';

/** Bounds the size of an app's record. Further warnings are repeated. */
export const MAX_ACCEPTED_WARNINGS = 100;

export const WARNING_ID = /^[0-9a-f]{12}$/;

/**
 * Like all warnings of the kind `compose`, these describe the project or its settings. The others
 * describe what one operation does, so they are never accepted for later operations.
 */
const LASTING_REASONS: ReadonlySet<string> = new Set<WarningReason>([
  'secret-unset',
  'secret-source-unset',
  'secret-unused',
  'secret-not-received',
  'variable-visible',
  'data-not-replicated',
  'directory-shared',
  'config-not-stored',
  'volume-driver-unknown',
  'volume-label-ignored',
  'no-replica-node',
  'failover-no-majority',
  'failover-volume-empty',
  'slow-stop',
  'protection-bypassed',
  'protection-without-tls',
]);

/** The effects of these warnings occur when the app changes its node, so each move repeats them. */
const MOVE_REASONS: ReadonlySet<string> = new Set<WarningReason>([
  'data-not-replicated',
  'directory-shared',
  'failover-volume-empty',
  'port-on-master',
]);

const isLasting = ({ kind, reason }: Problem): boolean => kind === 'compose' || LASTING_REASONS.has(reason);

/** The ID includes the message, so a warning about another port or path has to be accepted again. */
const warningId = (warning: Problem): string =>
  createHash('sha256')
    .update(problemKey({ ...warning, app: '' }) + warning.message)
    .digest('hex')
    .slice(0, 12);

/** Returns the IDs to store after a user has deployed an app with these warnings. */
export function acceptWarnings(warnings: readonly Problem[]): string[] {
  return [...new Set(warnings.filter(isLasting).map(warningId))].slice(0, MAX_ACCEPTED_WARNINGS);
}

/** Separates the warnings that a user has accepted from those that an operation has to show. */
export function splitAcceptedWarnings(
  warnings: readonly Problem[],
  acceptedIds: readonly string[],
  { isMove = false }: { isMove?: boolean } = {},
): { accepted: Problem[]; open: Problem[] } {
  const isAccepted = (warning: Problem) =>
    acceptedIds.includes(warningId(warning)) && !(isMove && MOVE_REASONS.has(warning.reason));
  return { accepted: warnings.filter(isAccepted), open: warnings.filter((warning) => !isAccepted(warning)) };
}

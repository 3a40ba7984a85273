import type { Plan__Output as Plan } from '../../generated/covey/v1/Plan.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';

/** Whether the step starts containers whose logs are saved if the operation is undone. */
export const isContainerStartStep = (stepId: string): boolean => /^(start|beside|restart)@/.test(stepId);

/** The error of an operation that was undone after it had started containers. */
export class FailedStartError extends CoveyError {}

/** Adds the command that shows the saved logs to the error of an operation that was undone. */
export function withFailedLogsHint(thrown: unknown, { app }: Pick<Plan, 'app'>): unknown {
  const error = asCoveyError(thrown);
  if (error.code !== 'failed' && error.code !== 'timeout') return thrown;
  const pointer = `Run \`covey logs ${app} --previous --failed\` to see the logs of the failed containers.`;
  const hint = error.hint ? `${error.hint} ${pointer}` : pointer;
  return new FailedStartError(error.code, error.message, { cause: error, hint });
}

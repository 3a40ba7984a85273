import type { Plan__Output as Plan } from '../../generated/covey/v1/Plan.ts';
import { CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { hasReason, readWarnings } from '../../lib/warnings.ts';
import { FailedStartError } from '../containers/failed-start-hint.ts';

const hasWarning = (plan: Plan, reason: 'stays-stopped' | 'app-stops'): boolean =>
  readWarnings(plan).some((warning) => hasReason(warning, reason));

export const stopsRunningApp = (plan: Plan): boolean => hasWarning(plan, 'app-stops');

/** @throws CoveyError `refused` if the peer has ignored `no_start`, as version 0.3.0 does */
export function assertPlanStartsNothing(plan: Plan): void {
  const isKnown = hasWarning(plan, 'stays-stopped') || stopsRunningApp(plan);
  if (isKnown && !plan.steps.some(({ id }) => id.startsWith('health@'))) return;
  throw new CoveyError(
    'refused',
    `The peer would start ${plan.app}, because it is too old for \`--no-start\`.`,
    {
      hint: 'Nothing was changed. Finish the upgrade of the cluster, and run the command again.',
    },
  );
}

/** Mentions `--no-start` in the error of a new app whose containers have failed. */
export function withSetupHint(thrown: unknown, app: string): unknown {
  if (!(thrown instanceof FailedStartError)) return thrown;
  const advice = `If ${app} needs a setup step before its first start, add \`--no-start\` to this command. Then run \`covey run ${shellQuote(app)} SERVICE -- COMMAND\` for the setup, and \`covey start ${shellQuote(app)}\`.`;
  return new CoveyError(thrown.code, thrown.message, { cause: thrown, hint: `${thrown.hint} ${advice}` });
}

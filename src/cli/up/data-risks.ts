import type { Plan__Output as Plan } from '../../generated/covey/v1/Plan.ts';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import { hasReason, readWarnings, type WarningReason } from '../../lib/warnings.ts';

/** The warnings about data that a deploy drops or no longer replicates. */
const DATA_LOSS_REASONS: readonly WarningReason[] = [
  'volume-removed',
  'volume-not-moved',
  'anonymous-volume-reset',
  'slave-removed',
  'unprotected-writes',
];

/** Returns the warnings that `dataRisksOf` includes. */
export const dataLossWarningsOf = (plan: Pick<Plan, 'warnings' | 'warningDetails'>): Problem[] =>
  readWarnings(plan).filter((warning) => DATA_LOSS_REASONS.some((reason) => hasReason(warning, reason)));

/** Returns a sentence for each way in which a plan drops an app's data or ends its protection. */
export function dataRisksOf(
  plan: Pick<Plan, 'warnings' | 'warningDetails' | 'summary'>,
  stored: Pick<SettingsReply, 'paths' | 'volumes'>,
): string[] {
  const wasProtected = ({ path, volume }: { path: string; volume: string }) =>
    stored.volumes.includes(volume) || stored.paths.some((each) => each.path === path && each.use === 'data');
  const exposed = (plan.summary?.paths ?? []).filter(
    (path) => wasProtected(path) && !['replicated', 'per-node'].includes(path.protection),
  );
  const replaced = (plan.summary?.paths ?? []).filter(
    (path) => path.unprotected && path.protection === 'release' && !exposed.includes(path),
  );
  return [
    ...replaced.map(({ path }) => `${path} is replaced by the copy in the source.`),
    ...exposed.map(({ path }) => `${path} is no longer replicated or backed up.`),
    ...dataLossWarningsOf(plan).map(problemText),
  ];
}

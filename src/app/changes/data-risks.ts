import { type Problem, problemText } from '../../lib/problem.ts';
import { hasReason, type WarningReason } from '../../lib/warnings.ts';

/** The warnings about data that a deploy drops or no longer replicates. */
const DATA_LOSS_REASONS: readonly WarningReason[] = [
  'volume-removed',
  'volume-not-moved',
  'anonymous-volume-reset',
  'slave-removed',
  'unprotected-writes',
];

/** Returns the warnings that `dataRisksOf` includes. */
export const dataLossWarningsOf = (warnings: readonly Problem[]): Problem[] =>
  warnings.filter((warning) => DATA_LOSS_REASONS.some((reason) => hasReason(warning, reason)));

interface PlannedPath {
  path: string;
  volume?: string | undefined;
  protection: string;
  unprotected: boolean;
}

/** Returns a sentence for each way in which a plan drops an app's data or ends its protection. */
export function dataRisksOf(
  { warnings, paths = [] }: { warnings: readonly Problem[]; paths: readonly PlannedPath[] | undefined },
  stored: { paths: readonly { path: string; use: string }[]; volumes: readonly string[] },
): string[] {
  const wasProtected = ({ path, volume = '' }: PlannedPath) =>
    stored.volumes.includes(volume) || stored.paths.some((each) => each.path === path && each.use === 'data');
  const exposed = paths.filter(
    (path) => wasProtected(path) && !['replicated', 'code', 'per-node'].includes(path.protection),
  );
  const replaced = paths.filter(
    (path) => path.unprotected && path.protection === 'release' && !exposed.includes(path),
  );
  return [
    ...replaced.map(({ path }) => `${path} is replaced by the copy in the source.`),
    ...exposed.map(({ path }) => `${path} is no longer replicated or backed up.`),
    ...dataLossWarningsOf(warnings).map(problemText),
  ];
}

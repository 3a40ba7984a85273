import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Step } from '../plan.ts';
import type { DeployInput } from './deploy-input.ts';
import type { PartialDeploy } from './partial.ts';
import { startFirstUnavailableWarning } from './start-first.ts';

/** Warns if a failure of a partial deploy would leave data as it is, or if start-first is not possible. */
export function partialDeployWarnings(
  input: DeployInput,
  partial: PartialDeploy,
  steps: readonly Step[],
): Problem[] {
  const { startFirstObstacle: obstacle } = partial;
  return [
    ...(obstacle === undefined ? [] : [startFirstUnavailableWarning(input, obstacle)]),
    ...keptDataWarnings(input, partial, steps),
  ];
}

function keptDataWarnings(
  { record }: DeployInput,
  { changed, kept, needsHold }: PartialDeploy,
  steps: readonly Step[],
): Problem[] {
  if (changed.length === 0 || record.volumes.length === 0) return [];
  const isHeld = steps.some(
    ({ action }) => action.kind === 'snapshot' && action.kept?.isHeld && !action.kept.direct,
  );
  const used = record.volumes.filter((volume) => kept.some(({ volumes }) => volumes.includes(volume)));
  if (needsHold && (isHeld || used.length === 0)) return [];
  const cause = needsHold ? 'Clients can reach the services that keep running' : 'No requests are held';
  const data = needsHold ? `the data in ${used.join(', ')}` : 'the data';
  const message = `${cause}, so if this deploy fails, covey restores the previous containers and leaves ${data} as it is.`;
  return [createWarning('data-not-restored', { message })];
}

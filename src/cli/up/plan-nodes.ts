import type { Plan__Output as Plan } from '../../generated/covey/v1/Plan.ts';
import { hasReason } from '../../lib/warnings.ts';

/**
 * Returns the nodes on which a deploy's plan puts the app. `slave` is empty if there is none. The
 * master builds the images, and before that, the slave fetches the commit unless it is down.
 */
export function nodesOfPlan({ steps, warningDetails }: Pick<Plan, 'steps' | 'warningDetails'>): {
  master: string;
  slave: string;
} {
  const build = steps.findIndex(({ id }) => id.startsWith('build@'));
  const master = steps[build]?.node ?? '';
  const fetch = steps.find(
    ({ id, node }, index) => index < build && id.startsWith('fetch@') && node !== master,
  );
  const down = warningDetails.find((warning) => hasReason(warning, 'slave-down'));
  return { master, slave: fetch?.node ?? down?.node ?? '' };
}

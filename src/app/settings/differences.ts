import type { Problem } from '../../lib/problem.ts';
import { createWarning, type WarningReason } from '../../lib/warnings.ts';
import type { AppSummary, SummaryDifference } from './summary.ts';

/**
 * Every way in which an app with settings differs from its project under `docker compose up`, with
 * the part of the summary or the warning that reports it. docs/reference/compose.md explains each.
 */
export const COMPOSE_DIFFERENCES = {
  'project-name': 'differences',
  'container-name': 'differences',
  'volume-name': 'differences',
  'network-name': 'differences',
  'proxy-network': 'differences',
  'bridge-mode': 'differences',
  'own-proxy-network': 'differences',
  'shared-network': 'differences',
  'internal-network': 'differences',
  'proxied-requests': 'differences',
  'client-address': 'differences',
  'release-files': 'differences',
  'git-owner': 'differences',
  'covey-files': 'differences',
  'env-file': 'differences',
  'volume-options': 'differences',
  'build-without-git': 'differences',
  'secret-file': 'differences',
  'node-variable': 'differences',
  'finished-task': 'differences',
  'stop-hook': 'differences',
  'log-rotation': 'differences',
  'docker-api': 'differences',
  'tenant-limits': 'differences',
  'data-volume': 'data',
  'release-writes': 'data',
  'published-port': 'ports',
  'host-mode': 'host-network',
  'proxy-label': 'label-not-applied',
  'retained-image': 'image-not-updated',
  'omitted-file': 'file-not-deployed',
  'shell-variable': 'shell-variable-ignored',
} as const satisfies Record<string, 'differences' | 'data' | 'ports' | WarningReason>;

export type DifferenceId = keyof typeof COMPOSE_DIFFERENCES;

const MAX_LISTED_NAMES = 3;

/** Returns a text such as `web`, `db and web` or `a, b, c and 2 more`. */
function listText(names: readonly string[]): string {
  const rest = names.length - MAX_LISTED_NAMES;
  const parts = rest > 1 ? [...names.slice(0, MAX_LISTED_NAMES), `${rest} more`] : names;
  return parts.length < 2 ? parts.join('') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}`;
}

/**
 * Returns a difference, or none if it has no subjects.
 * @param subjects the services, networks, volumes or variables that it affects
 * @param describe returns the message for a list of the subjects
 */
export function differenceFor(
  id: DifferenceId,
  subjects: readonly string[],
  describe: (list: string) => string,
  fix: string,
): SummaryDifference[] {
  const unique = [...new Set(subjects)].sort();
  return unique.length === 0 ? [] : [{ id, subjects: unique, message: describe(listText(unique)), fix }];
}

/**
 * Warns about the differences that the running release does not have, because only the first deploy
 * prints the summary.
 */
export function newDifferenceWarnings(summary: AppSummary, running: AppSummary | undefined): Problem[] {
  if (running === undefined) return [];
  const isReported = ({ id, subjects }: SummaryDifference) =>
    running.differences.some((old) => old.id === id && subjects.every((each) => old.subjects.includes(each)));
  return summary.differences
    .filter((difference) => !isReported(difference))
    .map(({ id, message, fix }) => createWarning('differs-from-compose', { subject: id, message, fix }));
}

// One cluster at a time writes to a repository. A cluster that adopts it stores a later claim than all
// earlier ones, and each cluster looks for a later claim than its own before it writes.
import { randomUUID } from 'node:crypto';
import { CoveyError } from '../../../lib/errors.ts';
import type { ResticSnapshot } from '../restic/restic.ts';

/** Starts the tag `writer:NUMBER:ID`. The ID decides between two clusters that adopt at the same time. */
export const WRITER_TAG_PREFIX = 'writer:';

const NUMBER_DIGITS = 6;

interface WriterSettings {
  url: string;
  /** The cluster's claim. The cluster that has created the repository has none. */
  writer?: string | undefined;
  readOnly?: boolean | undefined;
}

type Tagged = Pick<ResticSnapshot, 'tags'>;

/** Claims sort as text. Returns an empty one if there is none. */
const latestClaimIn = (snapshots: readonly Tagged[]): string =>
  snapshots
    .flatMap(({ tags }) => tags.filter((tag) => tag.startsWith(WRITER_TAG_PREFIX)))
    .toSorted()
    .at(-1) ?? '';

export function nextClaimIn(snapshots: readonly Tagged[]): string {
  const number = Number(latestClaimIn(snapshots).split(':')[1]) || 0;
  return `${WRITER_TAG_PREFIX}${`${number + 1}`.padStart(NUMBER_DIGITS, '0')}:${randomUUID()}`;
}

/** Each backup repeats the claim, because the store may have rejected writes during the adoption. */
export const writerTagsOf = ({ writer }: Pick<WriterSettings, 'writer'>): string[] =>
  writer ? [writer] : [];

const ADOPTION_HINT =
  'Give this cluster its own store with `covey backup store URL`. If the other cluster no longer exists, run `covey backup store --adopt`.';

/**
 * @param snapshots must include those with the cluster's tag. Without any, only the settings are checked.
 * @throws CoveyError `refused` if the cluster may neither create nor delete backups
 */
export function assertWriter(
  { url, writer = '', readOnly }: WriterSettings,
  snapshots: readonly Tagged[] = [],
): void {
  if (readOnly)
    throw new CoveyError('refused', `This cluster only reads ${url}, which belongs to another cluster.`, {
      hint: ADOPTION_HINT,
    });
  if (latestClaimIn(snapshots) > writer)
    throw new CoveyError(
      'refused',
      `Another cluster has adopted ${url}, so this one no longer writes to it.`,
      {
        hint: ADOPTION_HINT,
      },
    );
}

import { type AppRename, currentNameOf } from '../../app/former-names.ts';
import type { ResticSnapshot } from './restic/restic.ts';

/**
 * Starts each tag that records a rename, as `renamed:TIME/FROM/TO`. With these tags, a new cluster
 * assigns the backups to their apps without Consul's data.
 */
export const RENAME_TAG_PREFIX = 'renamed:';

const RENAME_TAG = new RegExp(`^${RENAME_TAG_PREFIX}(\\d+)/([^/]+)/([^/]+)$`);

/** Returns the tags for a new backup of an app: those of the renames that led to its name. */
export function renameTagsOf(app: string, renames: readonly AppRename[]): string[] {
  const tags = renames
    .filter(({ to, at }) => currentNameOf(to, at, renames) === app)
    .map(
      ({ from, to, at }) => `${RENAME_TAG_PREFIX}${at}/${encodeURIComponent(from)}/${encodeURIComponent(to)}`,
    );
  return [...new Set(tags)];
}

/** Returns the renames that the snapshots with the tag `clusterTag` record. */
export function renamesInTags(
  snapshots: readonly Pick<ResticSnapshot, 'tags'>[],
  clusterTag: string,
): AppRename[] {
  const all = new Set(snapshots.flatMap(({ tags }) => (tags.includes(clusterTag) ? tags : [])));
  return [...all].flatMap((tag) => {
    const [, at, from, to] = RENAME_TAG.exec(tag) ?? [];
    if (from === undefined || to === undefined) return [];
    return { from: decodeURIComponent(from), to: decodeURIComponent(to), at: Number(at) };
  });
}

/** Adds the renames that only the tags record. A tag lacks `since`, so the recorded rename is preferred. */
export function withRenamesInTags(
  recorded: readonly AppRename[],
  snapshots: readonly Pick<ResticSnapshot, 'tags'>[],
  clusterTag: string,
): AppRename[] {
  const isRecorded = ({ from, at }: AppRename) =>
    recorded.some((each) => each.from === from && each.at === at);
  return [...recorded, ...renamesInTags(snapshots, clusterTag).filter((each) => !isRecorded(each))];
}

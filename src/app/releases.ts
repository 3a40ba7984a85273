import { basename } from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { withStoredRoutes } from './entrances/record-routes.ts';
import { type ImageOrigins, originsSchema } from './origins.ts';
import { type AppRecord, deployDirectory, recordSchema } from './record.ts';
import { isSameSettings } from './settings/settings.ts';

const pastRelease = z.object({
  /** The record as it was committed. */
  record: recordSchema,
  /**
   * The image IDs by image name and by service, and the node that has the images. Version 0.1.0
   * stored them only by name.
   */
  images: z.object({
    node: z.string(),
    ids: z.record(z.string(), z.string()),
    services: z.record(z.string(), z.string()).optional(),
    /** Absent in releases of older versions. */
    origins: originsSchema.optional(),
    /** The CPU architecture of the node that ran them. Version 0.2.0 stored none. */
    architecture: z.string().optional(),
  }),
  /**
   * When the release was replaced (unix ms), and its volumes' snapshots from that time. Null for
   * the current release.
   */
  ended: z.object({ at: z.number(), snapshots: z.record(z.string(), z.string()) }).nullable(),
  /** Set if a later release replaced this one, although the next listed one looks like a move. */
  replaced: z.literal(true).optional(),
});

export type PastRelease = z.output<typeof pastRelease>;

const stored = z.object({ releases: z.array(pastRelease) });

/** The limit includes the current release. */
const MAX_RELEASES = 10;

/** A Consul transaction is limited to 512 kB in base64, and also contains the record twice. */
const MAX_RELEASES_BYTES = 128 * 1024;

/**
 * Parses an app's releases, oldest first, with the current one last.
 * @throws CoveyError `invalid`
 */
export function parseReleases(key: string, value: string): PastRelease[] {
  try {
    return stored.parse(JSON.parse(value)).releases;
  } catch (cause) {
    throw new CoveyError('invalid', `Cannot parse the list of releases in the Consul key ${key}.`, {
      cause,
      hint: 'Save a copy of the key, then delete it in Consul. The next deploy starts a new list: earlier releases can no longer be rolled back to, and their snapshots can be purged.',
    });
  }
}

export function formatReleases(releases: readonly PastRelease[]): string {
  return JSON.stringify({ releases });
}

interface Change {
  /**
   * The release that has run until now, if any. Its `images` apply only if it is not yet listed.
   */
  leaving: { record: AppRecord; images: PastRelease['images']; ended: PastRelease['ended'] } | undefined;
  arriving: { record: AppRecord; images: PastRelease['images'] };
}

/** Returns the releases after a commit: at most 10, and no more than fit into Consul. */
export function withRelease(all: readonly PastRelease[], { leaving, arriving }: Change): PastRelease[] {
  const others = all.filter(
    ({ record }) => ![leaving?.record.deploy_id, arriving.record.deploy_id].includes(record.deploy_id),
  );
  const listed = all.find(({ record }) => record.deploy_id === leaving?.record.deploy_id);
  // A release from the original handler has no commit to roll back to. One that is replaced during
  // an import has never run, and a rollback to it would restore incomplete data.
  const retainsLeaving =
    leaving?.record.deploy_id !== undefined &&
    leaving.record.deploy_id !== arriving.record.deploy_id &&
    leaving.record.commit !== undefined &&
    !leaving.record.importing;
  let past = retainedReleases([
    ...others,
    ...(retainsLeaving ? [{ ...leaving, images: listed?.images ?? leaving.images }] : []),
  ]);
  let present: PastRelease = { ...arriving, ended: null };
  const isTooLarge = () => Buffer.byteLength(formatReleases([...past, present])) > MAX_RELEASES_BYTES;
  // A rollback describes the routes again, so they are worth less than a release.
  if (isTooLarge()) [past, present] = [past.map(withoutRoutes), withoutRoutes(present)];
  while (isTooLarge()) {
    if (past.length === 0) return [];
    past = withoutLeastUseful(past);
  }
  return [...past, present];
}

const withoutRoutes = (release: PastRelease): PastRelease => ({
  ...release,
  record: withStoredRoutes(release.record, undefined),
});

/** Returns the past releases that are retained when one more is added. */
export function retainedReleases(all: readonly PastRelease[]): readonly PastRelease[] {
  return all.length < MAX_RELEASES ? all : retainedReleases(withoutLeastUseful(all));
}

/** Drops the least useful release: the oldest one that only moved, or else the oldest one. */
function withoutLeastUseful(all: readonly PastRelease[]): PastRelease[] {
  const at = Math.max(
    all.findIndex((_, index) => releaseMovedTo(all, index) !== undefined),
    0,
  );
  const remaining = all.toSpliced(at, 1);
  // The preceding release did not move, even if its new successor makes it look that way.
  const before = remaining[at - 1];
  return before && releaseMovedTo(remaining, at - 1) !== undefined
    ? remaining.with(at - 1, { ...before, replaced: true })
    : remaining;
}

/**
 * Returns the node that the release at index `at` moved to, if the next release has the same commit
 * and settings, and another master.
 */
export function releaseMovedTo(all: readonly PastRelease[], at: number): string | undefined {
  const [release, next] = [all[at], all[at + 1]];
  if (release === undefined || next === undefined || release.replaced) return undefined;
  const { commit, master, settings } = next.record;
  const isSame = release.record.commit === commit && isSameSettings(release.record.settings, settings);
  return isSame && release.record.master !== master ? master : undefined;
}

/**
 * Returns the release to roll back to: the one whose ID starts with `to`, or the previous release
 * if `to` is empty.
 * @throws CoveyError `not-found`, `invalid` (several match), or `refused` (it is the current one)
 */
export function findRelease(
  app: string,
  all: readonly PastRelease[],
  { current, to }: { current: string | undefined; to: string },
): PastRelease {
  const hint = `Run \`covey app releases ${app}\` to list the releases.`;
  if (to === '') {
    const present = all.findIndex(({ record }) => record.deploy_id === current);
    let before = (present === -1 ? all.length : present) - 1;
    while (releaseMovedTo(all, before) !== undefined) before -= 1;
    const last = all[before];
    if (last) return last;
    throw new CoveyError('not-found', `${app} has no previous release.`, {
      hint: 'Deploy the commit that you want instead. The list of releases starts with the first deploy by this version of covey.',
    });
  }
  const found = all.filter(({ record }) => record.deploy_id?.startsWith(to));
  const exact = found.find(({ record }) => record.deploy_id === to);
  const [release, second] = exact ? [exact] : found;
  if (release === undefined)
    throw new CoveyError('not-found', `No release of ${app} has a deploy ID that starts with "${to}".`, {
      hint,
    });
  if (second !== undefined)
    throw new CoveyError('invalid', `Several releases of ${app} have a deploy ID that starts with "${to}".`, {
      hint,
    });
  if (release.record.deploy_id === current)
    throw new CoveyError('refused', `Release ${current} is already the current release of ${app}.`, { hint });
  return release;
}

/** Returns all image IDs of a release. After a start-first deploy, one name may have several. */
export function releaseImageIds({ ids, services = {} }: PastRelease['images']): string[] {
  return [...new Set([...Object.values(ids), ...Object.values(services)])];
}

/**
 * Returns the origins of the given images. An image reused from a past release retains its origins.
 */
export function mergeImageOrigins(
  ids: readonly string[],
  fresh: ImageOrigins,
  releases: readonly PastRelease[],
): ImageOrigins {
  const origins = Object.assign({}, ...releases.map(({ images }) => images.origins ?? {}), fresh);
  return Object.fromEntries(ids.flatMap((id) => (origins[id] ? [[id, origins[id]]] : [])));
}

export function snapshotsOfReleases(all: readonly PastRelease[]): string[] {
  return all.flatMap(({ ended }) => Object.values(ended?.snapshots ?? {}));
}

/**
 * Returns the directory names of the releases that a rollback can use without git. One directory
 * per commit is enough, the newest, and the current commit has its own already.
 */
export function pastReleaseDirectories(
  name: string,
  records: readonly AppRecord[],
  currentCommit: string | undefined,
): string[] {
  const directories = new Map<string, string>();
  for (const record of records)
    if (record.commit && record.commit !== currentCommit)
      directories.set(record.commit, basename(deployDirectory('/', name, record)));
  return [...directories.values()];
}

import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { type Origins, originsSchema } from './origins.ts';
import { type AppRecord, recordSchema } from './record.ts';

const pastRelease = z.object({
  /** As it was committed. */
  record: recordSchema,
  /** Its images' ids by name and service, and who has them. Version 0.1.0 kept names only. */
  images: z.object({
    node: z.string(),
    ids: z.record(z.string(), z.string()),
    services: z.record(z.string(), z.string()).optional(),
    /** Not there in releases of older versions. */
    origins: originsSchema.optional(),
    /** The CPU architecture of the node that ran them. Version 0.2.0 stored none. */
    architecture: z.string().optional(),
  }),
  /** When another release followed (unix ms), and its volumes' snapshots then. Null: it runs. */
  ended: z.object({ at: z.number(), snapshots: z.record(z.string(), z.string()) }).nullable(),
  /** A later release took its place, though the next one listed looks like a move of it. */
  replaced: z.literal(true).optional(),
});

export type PastRelease = z.output<typeof pastRelease>;

const stored = z.object({ releases: z.array(pastRelease) });

/** How many releases are kept, the present one included. */
const MOST = 10;

/** Consul takes 512 kB in base64 in a transaction, and the record is in it twice more. */
const MOST_BYTES = 128 * 1024;

/** The releases of an app, oldest first, the present one last. @throws CoveyError `invalid` */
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
  /** What runs until now, or undefined. Its `images` count where the release was never kept. */
  leaving: { record: AppRecord; images: PastRelease['images']; ended: PastRelease['ended'] } | undefined;
  arriving: { record: AppRecord; images: PastRelease['images'] };
}

/** The releases after a commit: no more than 10, and no more than fit into Consul. */
export function withRelease(all: readonly PastRelease[], { leaving, arriving }: Change): PastRelease[] {
  const others = all.filter(
    ({ record }) => ![leaving?.record.deploy_id, arriving.record.deploy_id].includes(record.deploy_id),
  );
  const known = all.find(({ record }) => record.deploy_id === leaving?.record.deploy_id);
  // What the original deployed has no commit that one could go back to.
  const left =
    leaving?.record.deploy_id !== undefined &&
    leaving.record.deploy_id !== arriving.record.deploy_id &&
    leaving.record.commit !== undefined;
  let past = keptAfter([
    ...others,
    ...(left ? [{ ...leaving, images: known?.images ?? leaving.images }] : []),
  ]);
  const present = { ...arriving, ended: null };
  while (Buffer.byteLength(formatReleases([...past, present])) > MOST_BYTES) {
    if (past.length === 0) return [];
    past = withoutLeast(past);
  }
  return [...past, present];
}

/** The releases that are left when one more comes: what of the old ones is worth keeping. */
export function keptAfter(all: readonly PastRelease[]): readonly PastRelease[] {
  return all.length < MOST ? all : keptAfter(withoutLeast(all));
}

/** Without the one that is missed least: the oldest that only moved, else the oldest. */
function withoutLeast(all: readonly PastRelease[]): PastRelease[] {
  const at = Math.max(
    all.findIndex((_, index) => movedTo(all, index) !== undefined),
    0,
  );
  const left = all.toSpliced(at, 1);
  // None before the first that moved has moved, whatever follows it now.
  const before = left[at - 1];
  return before && movedTo(left, at - 1) !== undefined
    ? left.with(at - 1, { ...before, replaced: true })
    : left;
}

/** Where the release at `at` moved: the next one has its commit and another master. */
export function movedTo(all: readonly PastRelease[], at: number): string | undefined {
  const [release, next] = [all[at], all[at + 1]];
  if (release === undefined || next === undefined || release.replaced) return undefined;
  const { commit, master } = next.record;
  return release.record.commit === commit && release.record.master !== master ? master : undefined;
}

/**
 * The release to go back to: the one whose id begins with `to`, or the last one before the present
 * one.
 * @throws CoveyError `not-found`, `invalid` (several), `refused` (the present one)
 */
export function findRelease(
  app: string,
  all: readonly PastRelease[],
  { current, to }: { current: string | undefined; to: string },
): PastRelease {
  const hint = `Run \`covey releases ${app}\` to list the releases.`;
  if (to === '') {
    const present = all.findIndex(({ record }) => record.deploy_id === current);
    let before = (present === -1 ? all.length : present) - 1;
    while (movedTo(all, before) !== undefined) before -= 1;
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

/** Ids of all images of a release. After a start-first swap one name may have several. */
export function idsOf({ ids, services = {} }: PastRelease['images']): string[] {
  return [...new Set([...Object.values(ids), ...Object.values(services)])];
}

/** What images came from: those that a release has again are the same as before. */
export function originsOf(ids: readonly string[], fresh: Origins, releases: readonly PastRelease[]): Origins {
  const known = Object.assign({}, ...releases.map(({ images }) => images.origins ?? {}), fresh);
  return Object.fromEntries(ids.flatMap((id) => (known[id] ? [[id, known[id]]] : [])));
}

export function snapshotsOfReleases(all: readonly PastRelease[]): string[] {
  return all.flatMap(({ ended }) => Object.values(ended?.snapshots ?? {}));
}

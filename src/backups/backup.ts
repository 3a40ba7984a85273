import { parseMoment } from '../app/moment.ts';
import { parseRetention } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { surplus } from '../volumes/retention.ts';
import { FROM_BACKUP, formatSnapshotName } from '../volumes/snapshot-name.ts';
import type { Kept } from './restic.ts';
import { clusterTag, type StoreSettings } from './store.ts';

/** A backup of one app, as restic has noted it. */
export interface AppBackup {
  app: string;
  id: string;
  /** Of its data, in unix milliseconds. */
  at: number;
  /** That has sent it. */
  node: string;
  bytes?: number | undefined;
  /** Full names of the volumes in it. */
  volumes: string[];
}

/** Tags begin so that name an image which a backup of an app needs. */
export const IMAGE = 'image:';

/** The cluster's backups of apps among restic's snapshots. */
export function backupsOf(kept: readonly Kept[], settings: Pick<StoreSettings, 'cluster'>): AppBackup[] {
  const own = clusterTag(settings);
  return kept.flatMap(({ id, at, host: node, tags, paths, bytes }) => {
    // Peers of older versions take the first one, whatever follows.
    const app = tags.find((tag) => tag !== own && !tag.startsWith(IMAGE));
    if (app === undefined || !tags.includes(own)) return [];
    const volumes = paths.flatMap((path) => /\/volumes\/([^/]+)$/.exec(path)?.[1] ?? []);
    return [{ app, id, at, node, bytes, volumes }];
  });
}

/** Those of a moment or before, as `--at` says it; empty: all. @throws CoveyError `invalid` */
export function backupsUntil<T extends Pick<AppBackup, 'at'>>(all: readonly T[], at: string): T[] {
  const until = at === '' ? Number.POSITIVE_INFINITY : parseMoment(at, Date.now()) / 1_000;
  return all.filter((each) => each.at <= until);
}

/** Why this node's clock can't tell the age of backups of these volumes; null: it can. */
export type Doubt = (volumes: readonly string[]) => string | null;

/**
 * Ids of those that a pattern has no place for; the newest always has one, and that of the time
 * `proven`.
 * @throws CoveyError `refused` where some would go by a clock that is in `doubt`
 */
export function tooOld(
  all: readonly Pick<AppBackup, 'id' | 'at'>[],
  { keep, proven, doubt }: { keep: string; proven?: number | undefined; doubt: string | null },
): string[] {
  const about = { volume: '', kind: 'plain', mark: null, subvolume: { readonly: true } } as const;
  const candidates = all.map(({ id, at }) => ({ ...about, name: id, at: at * 1_000 }));
  const isProtected = (id: string) => all.some((each) => each.id === id && each.at === proven);
  const ids = surplus(candidates, { ages: parseRetention(keep), now: Date.now(), isProtected });
  if (ids.length === 0 || doubt === null) return ids;
  throw new CoveyError(
    'refused',
    joinSentences([`This node cannot determine the age of the backups: ${doubt}`]),
    {
      hint: 'See docs/guides/retention.md, "Clocks".',
    },
  );
}

/** What its volumes are called on a node to which it has come back. */
export const snapshotsOf = ({ volumes, at }: Pick<AppBackup, 'volumes' | 'at'>): string[] =>
  volumes.map((volume) => formatSnapshotName(volume, at * 1_000, FROM_BACKUP));

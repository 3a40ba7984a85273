import { z } from 'zod';
import { readJson } from '../lib/json.ts';
import type { Follow } from './follow.ts';
import { namedAppSource, nameInAddress, projectOf } from './identity.ts';
import type { AppRecord } from './record.ts';
import type { PastRelease } from './releases.ts';

/** The current and the new name of an app. */
export interface NameChange {
  from: string;
  to: string;
}

/**
 * Returns the new name of a volume or a snapshot. A name that does not start with the app's compose
 * project is fixed in the compose file, and stays.
 */
export function renamedVolume({ from, to }: NameChange, name: string): string {
  const prefix = `${projectOf(from)}_`;
  return name.startsWith(prefix) ? `${projectOf(to)}_${name.slice(prefix.length)}` : name;
}

const withRenamedVolumes = <T extends { volume: string }>(rename: NameChange, entries: readonly T[]): T[] =>
  entries.map((entry) => ({ ...entry, volume: renamedVolume(rename, entry.volume) }));

/** Returns the new repository address. Only the address of `covey up` contains the app's name. */
const renamedAddress = ({ from, to }: NameChange, repo: string): string =>
  nameInAddress(repo) === from ? namedAppSource(to).repo : repo;

/**
 * Returns a record with the app's new address and volume names. Its containers and routes stay as
 * they ran, because each release derives them from the compose file again.
 */
export function renamedRecord(rename: NameChange, record: AppRecord): AppRecord {
  const renameAll = (names: readonly string[]) => names.map((name) => renamedVolume(rename, name));
  const { outside, earlier_data: earlier, conversions } = record;
  return {
    ...record,
    repo_url: renamedAddress(rename, record.repo_url),
    volumes: renameAll(record.volumes),
    ...(record.code_volumes && { code_volumes: renameAll(record.code_volumes) }),
    ...(earlier && { earlier_data: withRenamedVolumes(rename, earlier) }),
    ...(conversions && { conversions: withRenamedVolumes(rename, conversions) }),
    ...(outside && {
      outside: {
        ...outside,
        volumes: renameAll(outside.volumes),
        ...(outside.caches && { caches: renameAll(outside.caches) }),
      },
    }),
  };
}

/** Whether two records of one app were committed without a rename between them. */
export const isUnderSameName = (one: AppRecord, other: AppRecord): boolean =>
  (one.former_names?.length ?? 0) === (other.former_names?.length ?? 0);

/** Returns an earlier release with the names by which a rollback finds its images and snapshots. */
export function renamedRelease(rename: NameChange, release: PastRelease): PastRelease {
  const { record, images, ended } = release;
  // Compose names a built image `PROJECT-SERVICE`, and its version 1 `PROJECT_SERVICE`.
  const builtPrefix = new RegExp(`^${projectOf(rename.from)}[-_]`);
  const renamedIds = Object.entries(images.ids).map(([name, id]) => [
    name.replace(builtPrefix, `${projectOf(rename.to)}-`),
    id,
  ]);
  const snapshots = Object.entries(ended?.snapshots ?? {}).map((names) =>
    names.map((name) => renamedVolume(rename, name)),
  );
  return {
    ...release,
    record: renamedRecord(rename, record),
    // A pulled image may only look like a built one, so the old names stay too.
    images: { ...images, ids: { ...images.ids, ...Object.fromEntries(renamedIds) } },
    ended: ended && { ...ended, snapshots: Object.fromEntries(snapshots) },
  };
}

/** Returns the record of a preview after its original was renamed. The preview keeps its name. */
export function previewOfRenamed(rename: NameChange, preview: AppRecord): AppRecord {
  return {
    ...preview,
    repo_url: renamedAddress(rename, preview.repo_url),
    trial: preview.trial && { ...preview.trial, of: rename.to },
  };
}

/** Returns the follow settings with the name that the webhook's URL and secret were made for. */
export function followOfRenamed({ from }: NameChange, follow: Follow): Follow {
  const { webhook } = follow;
  return webhook ? { ...follow, webhook: { ...webhook, app: webhook.app ?? from } } : follow;
}

const damagedVolumesSchema = z.looseObject({ damage: z.array(z.looseObject({ volume: z.string() })) });

/** Returns the value of `covey/failover-tests/APP` with the new names of the damaged volumes. */
export function failoverTestOfRenamed(rename: NameChange, value: string): string {
  const state = readJson(value, damagedVolumesSchema);
  return state ? JSON.stringify({ ...state, damage: withRenamedVolumes(rename, state.damage) }) : value;
}

/**
 * Returns the app that a webhook's URL refers to. A renamed app keeps its URL, until a new app with
 * the old name gets a webhook.
 */
export function appOfWebhookName(name: string, follows: ReadonlyMap<string, Follow>): string {
  if (follows.get(name)?.webhook) return name;
  return [...follows].find(([, { webhook }]) => webhook?.app === name)?.[0] ?? name;
}

import { z } from 'zod';
import { type AppRename, appRenameSchema, renamesOf } from '../../app/former-names.ts';
import { APP_PREFIX, FORMER_NAMES_PREFIX, parseKeyValue } from '../../app/keys.ts';
import type { AppLifetime } from '../../app/lifetime.ts';
import { recordSchema } from '../../app/record.ts';
import type { Kv } from '../../consul/kv.ts';
import { type AppBackup, appBackupsOf } from './backup.ts';
import { withRenamesInTags } from './rename-tags.ts';
import type { Restic, ResticSnapshot } from './restic/restic.ts';
import { clusterTag, type OpenBackupStore } from './store/store.ts';

interface RenameOptions {
  /**
   * Omits unreadable renames instead of failing. Some backups may then be assigned to the wrong app,
   * so the result must not be used to list, restore or expire backups.
   */
  skipUnreadable?: boolean;
}

/** Returns the backups of all apps, oldest first, and the renames by which they were assigned. */
export async function listStoredBackups(
  { kv, restic }: { kv: Pick<Kv, 'list'>; restic: Pick<Restic, 'list'> },
  { settings, repository }: OpenBackupStore,
  signal: AbortSignal,
  options: RenameOptions = {},
): Promise<{ backups: AppBackup[]; renames: AppRename[]; snapshots: ResticSnapshot[] }> {
  const tag = clusterTag(settings);
  const snapshots = await restic.list(repository, signal, tag);
  const recorded = await loadRenames(kv, signal, options);
  return {
    backups: appBackupsOf(snapshots, settings, recorded),
    renames: withRenamesInTags(recorded, snapshots, tag),
    snapshots,
  };
}

/**
 * Returns the renames of existing and destroyed apps.
 * @throws CoveyError `invalid` if one is unreadable, because its backups could otherwise be restored
 * or expired for the app that has reused the name
 */
export async function loadRenames(
  kv: Pick<Kv, 'list'>,
  signal: AbortSignal,
  { skipUnreadable = false }: RenameOptions = {},
): Promise<AppRename[]> {
  const options = { signal, consistent: true };
  // The records are read first, because a destroy moves the renames from there to the other keys.
  const records = await kv.list(APP_PREFIX, options);
  const retained = await kv.list(FORMER_NAMES_PREFIX, options);
  const read = (parse: () => AppRename[]): AppRename[] => {
    try {
      return parse();
    } catch (thrown) {
      if (skipUnreadable) return []; // the retention that follows each backup reports the key
      throw thrown;
    }
  };
  return [
    ...records.flatMap((entry) =>
      read(() => renamesOf(entry.key.slice(APP_PREFIX.length), formerNamesIn(entry))),
    ),
    ...retained.flatMap(({ key, value }) =>
      read(() => parseKeyValue(key, value, z.array(appRenameSchema), hintFor(key))),
    ),
  ];
}

const formerNamesSchema = recordSchema.pick({ former_names: true, created_at: true, continues: true });

/** Reads only the fields of a record that describe its renames, so that a fault in another field has no effect. */
export function formerNamesIn({ key, value }: { key: string; value: string }): AppLifetime {
  if (!value.includes('"former_names"')) return {};
  return parseKeyValue(key, value, formerNamesSchema, hintFor(key));
}

const hintFor = (key: string): string =>
  `Correct the key ${key} in Consul. covey needs its former names to assign backups to apps.`;

import { currentNameOf, formerNamesEntries } from '../../app/former-names.ts';
import { APP_PREFIX, FOLLOW_PREFIX, MAINTENANCE_PREFIX } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import type { ClusterData } from './contents/cluster-data.ts';
import { formerNamesIn, loadRenames } from './stored-backups.ts';

const PER_APP_PREFIXES = [APP_PREFIX, FOLLOW_PREFIX, MAINTENANCE_PREFIX];

/**
 * Adapts a backup of Consul's data to renames. The keys and secrets of an app that was renamed since
 * get its current name. A missing app's former names become an entry of their own, because its record
 * is not restored and its backups may all have a former name.
 */
export async function withCurrentAppNames(
  kv: Pick<Kv, 'list'>,
  { entries, secrets, at }: ClusterData & { at: number },
  signal: AbortSignal,
): Promise<ClusterData> {
  const renames = await loadRenames(kv, signal);
  const currentName = (app: string) => currentNameOf(app, at, renames);
  const currentKey = (key: string) => {
    const prefix = PER_APP_PREFIXES.find((each) => key.startsWith(each));
    return prefix === undefined ? key : `${prefix}${currentName(key.slice(prefix.length))}`;
  };
  const existing = new Set((await kv.list(APP_PREFIX, { signal, consistent: true })).map(({ key }) => key));
  const formerNames = entries
    .filter(({ key }) => key.startsWith(APP_PREFIX) && !existing.has(currentKey(key)))
    .flatMap((entry) => formerNamesEntries(entry.key.slice(APP_PREFIX.length), formerNamesIn(entry)));
  return {
    entries: [...entries.map(({ key, value }) => ({ key: currentKey(key), value })), ...formerNames],
    secrets: secrets.map(({ place, value }) => ({ place: { ...place, app: currentName(place.app) }, value })),
  };
}

import { formatSize } from '../../lib/bytes.ts';
import { compareVersions, type Database, type DataLocation } from './description.ts';
import { dataLocationsOf, isMountedForData, isSameLocation, isSameStorage } from './locations.ts';
import { findMysqlProblem } from './mysql.ts';

/** A database that has data. */
type StoredDatabase = Database & { data: NonNullable<Database['data']> };

/** Work on a database's data, without which the next release must not start. */
export interface DatabaseConversion {
  /** `dump` copies the data into a new major version. `reindex` rebuilds the indexes that sort text. */
  method: 'dump' | 'reindex';
  before: StoredDatabase;
  after: Database;
  /** The location of the converted data. It is in the same storage as before. */
  target: DataLocation;
}

/** A change of a database's image that covey cannot make work. */
export interface DatabaseProblem {
  service: string;
  message: string;
  fix: string;
  /** The data may be unaffected, so the deploy can continue. */
  isWarning?: boolean;
}

interface DatabaseChanges {
  conversions: DatabaseConversion[];
  problems: DatabaseProblem[];
}

/** The new tables can be larger than the old ones, and index builds need temporary files. */
const SPACE_FACTOR = 1.25;
/** The WAL of the new server, and its empty databases. */
const SPACE_OVERHEAD_BYTES = 300 * 1024 ** 2;

const hasData = (database: Database): database is StoredDatabase => database.data !== undefined;
const isPostgres = ({ product }: Database): boolean => product === 'PostgreSQL';

/**
 * Compares the databases of the running release with those of the next one. A service that gets another
 * volume starts with other data on purpose, and is ignored.
 */
export function findDatabaseChanges(
  running: readonly Database[],
  next: readonly Database[],
): DatabaseChanges {
  const changes: DatabaseChanges = { conversions: [], problems: [] };
  const seen: DataLocation[] = [];
  for (const before of running.filter(hasData)) {
    const { location } = before.data;
    const users = next.filter(
      (each) => isPostgres(each) === isPostgres(before) && isMountedForData(each, location),
    );
    const after = users.find(({ service }) => service === before.service) ?? users[0];
    if (after === undefined || seen.some((each) => isSameLocation(each, location))) continue;
    seen.push(location);
    const change = isPostgres(before) ? comparePostgres(before, after) : findMysqlProblem(before, after);
    if (change === undefined) continue;
    if ('method' in change) changes.conversions.push(change);
    else changes.problems.push({ service: after.service, ...change });
  }
  return changes;
}

type Change = DatabaseConversion | Omit<DatabaseProblem, 'service'> | undefined;

function comparePostgres(before: StoredDatabase, after: Database): Change {
  const { location, version } = before.data;
  // The user has converted the data into another directory.
  if (after.data?.version === after.version && !isSameLocation(location, after.data.location))
    return undefined;
  const target = dataLocationsOf(after).find((each) => isSameStorage(each, location));
  const order = compareVersions(version, after.version);
  if (order === 0) return isSameLocation(location, target) ? compareCollations(before, after) : undefined;
  const mismatch = describeMismatch(before, after);
  if (order > 0)
    return {
      message: `${mismatch} PostgreSQL cannot be downgraded.`,
      fix: `Use an image of version ${version}. To undo an upgrade together with the writes since then, roll back without \`--code-only\`.`,
    };
  if (after.upgradesItself) return undefined;
  if (target === undefined)
    return {
      message: `${mismatch} Its data directory ${after.directory} would be in another volume, so it would start empty.`,
      fix: `Mount ${location.source} at ${after.directory}.`,
    };
  const obstacle = findObstacle(before, after);
  if (obstacle) return { message: `${mismatch} ${obstacle.message}`, fix: obstacle.fix };
  return { method: 'dump', before, after, target };
}

function findObstacle({ version, data }: StoredDatabase, { service }: Database) {
  const manually = `Dump the data, give ${service} a new volume, and restore the dump into it.`;
  if (version !== data.version)
    return {
      message: `A conversion needs the old server too, but the current release has version ${version}.`,
      fix: `Deploy an image of version ${data.version} first.`,
    };
  if (data.isStandby)
    return {
      message: 'The server is a standby, whose data must come from its primary.',
      fix: `Give ${service} a new volume, and copy the upgraded primary into it.`,
    };
  if (data.hasTablespaces) return { message: 'covey cannot convert tablespaces.', fix: manually };
  const needed = SPACE_FACTOR * data.bytes + SPACE_OVERHEAD_BYTES;
  if (needed <= data.freeBytes) return undefined;
  return {
    message: `The conversion needs ${formatSize(needed)} of free space, and only ${formatSize(data.freeBytes)} are free.`,
    fix: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.',
  };
}

function compareCollations(before: StoredDatabase, after: Database): Change {
  const differs = (key: 'libc' | 'icu') => before[key] && after[key] && before[key] !== after[key];
  if (differs('libc')) return { method: 'reindex', before, after, target: before.data.location };
  if (!differs('icu')) return undefined;
  return {
    isWarning: true,
    message: `The image of service ${after.service} changes from ICU ${before.icu} to ${after.icu}. Indexes with an ICU collation can then return wrong results. The default collations do not use ICU.`,
    fix: 'If a database uses ICU collations, run `REINDEX DATABASE` in it after the deploy.',
  };
}

/** Returns a sentence that states why the next image cannot use the data as it is. */
export function describeMismatch(before: StoredDatabase, after: Database): string {
  const { service, image, version, libc, isEstimate } = after;
  const named = isEstimate ? `${image}, which is not pulled yet,` : image;
  if (before.data.version !== version)
    return `Service ${service} has data of PostgreSQL ${before.data.version}, but ${named} has version ${version}.`;
  return `Service ${service} has indexes that are sorted by the rules of ${before.libc}, but ${named} has ${libc}. They could return wrong results.`;
}

/** Returns the work of a conversion, as the title of a step. */
export const conversionTitleOf = ({ method, before, after }: DatabaseConversion): string =>
  method === 'dump'
    ? `convert the data of ${after.service} from PostgreSQL ${before.version} to ${after.version}`
    : `rebuild the text indexes of ${after.service}`;

import type { Database } from '../../databases/description.ts';
import { arePathsNested } from './mount-paths.ts';

/** The data directories of well-known database images, by repository. */
const DATA_DIRECTORIES: readonly (readonly [repository: RegExp, directory: string])[] = [
  [/^(mysql|mariadb|percona|mysql\/mysql-server)$/, '/var/lib/mysql'],
  [/^mongo$/, '/data/db'],
  [/^(redis|valkey\/valkey)$/, '/data'],
  [/^rabbitmq$/, '/var/lib/rabbitmq'],
  [/^couchdb$/, '/opt/couchdb/data'],
  [/^cassandra$/, '/var/lib/cassandra'],
  [/^clickhouse\/clickhouse-server$/, '/var/lib/clickhouse'],
];

const POSTGRES = /^(postgres|postgis\/postgis|pgvector\/pgvector)$/;

/** From this version on, PostgreSQL's image stores its data in a subdirectory per version. */
const POSTGRES_VERSIONED_LAYOUT = 18;

function parseImageName(image: string): { repository: string; tag: string } {
  const name = image.replace(/@.*$/, '').replace(/^(docker\.io\/)?(library\/)?/, '');
  const [repository = '', tag = ''] = name.split(':');
  return { repository, tag };
}

/** Returns the database server in a well-known image, if its tag names the version. */
export function databaseOfImageName(image: string): Pick<Database, 'product' | 'version'> | undefined {
  const { repository, tag } = parseImageName(image);
  if (POSTGRES.test(repository)) {
    const [, version] = /pg(\d+)/.exec(tag) ?? /^(9\.\d|\d+)/.exec(tag) ?? [];
    return version === undefined ? undefined : { product: 'PostgreSQL', version };
  }
  const [version] = /^\d+\.\d+(\.\d+)?/.exec(tag) ?? [];
  if (version === undefined || !['mariadb', 'mysql'].includes(repository)) return undefined;
  return { product: repository === 'mysql' ? 'MySQL' : 'MariaDB', version };
}

function dataDirectoryOf(image: string): string | undefined {
  const { repository } = parseImageName(image);
  if (!POSTGRES.test(repository)) return DATA_DIRECTORIES.find(([known]) => known.test(repository))?.[1];
  const version = Number(databaseOfImageName(image)?.version);
  return version < POSTGRES_VERSIONED_LAYOUT ? '/var/lib/postgresql/data' : '/var/lib/postgresql';
}

/**
 * Returns the data directory of a well-known database image, unless one of the service's mount
 * targets is at, above or below it.
 */
export function unmountedDataDirectory(image: string, targets: readonly string[]): string | undefined {
  const directory = dataDirectoryOf(image);
  return directory === undefined || targets.some((target) => arePathsNested(target, directory))
    ? undefined
    : directory;
}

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

function dataDirectoryOf(image: string): string | undefined {
  const name = image.replace(/@.*$/, '').replace(/^(docker\.io\/)?(library\/)?/, '');
  const [repository = '', tag = ''] = name.split(':');
  if (!POSTGRES.test(repository)) return DATA_DIRECTORIES.find(([known]) => known.test(repository))?.[1];
  const version = Number(/(?:^|pg)(\d+)/.exec(tag.slice(Math.max(tag.indexOf('pg'), 0)))?.[1] ?? Number.NaN);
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

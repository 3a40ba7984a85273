import type { Database } from '../../../../src/app/databases/description.ts';
import { postgresDirectoryOf } from '../../../../src/app/databases/locations.ts';

export const VOLUME = 'foomaster12345_data';

export const mount = (target: string, source = VOLUME) =>
  ({ type: 'volume', source, subpath: '', target }) as const;

/** Returns a service with an official image of PostgreSQL and the classic mount, without data. */
export const postgres = (version: string, more: Partial<Database> = {}): Database => ({
  service: 'db',
  image: `postgres:${version}`,
  product: 'PostgreSQL',
  version,
  isEstimate: false,
  upgradesItself: false,
  libc: 'glibc 2.36',
  icu: '72',
  directory: postgresDirectoryOf(version),
  mounts: [mount('/var/lib/postgresql/data')],
  ...more,
});

/** Adds 1 GB of data that the server has written itself. */
export const withData = (
  database: Database,
  more: Partial<NonNullable<Database['data']>> = {},
): Database => ({
  ...database,
  data: {
    location: { type: 'volume', source: VOLUME, subpath: '' },
    version: database.version,
    bytes: 1e9,
    freeBytes: 1e10,
    hasTablespaces: false,
    isStandby: false,
    ...more,
  },
});

import { describe, expect, it } from 'vitest';
import { findDatabaseChanges } from '../../../../src/app/databases/changes.ts';
import type { Database } from '../../../../src/app/databases/description.ts';
import { databaseOfImageName } from '../../../../src/app/settings/data/known-images.ts';
import { mount, postgres, VOLUME, withData } from './cases.ts';

/** Returns the conversions as `METHOD SUBPATH`, and the problems as their texts. */
function outcomeOf(before: Database, after: Database): string {
  const { conversions, problems } = findDatabaseChanges([before], [after]);
  return [
    ...conversions.map(({ method, target }) => `${method} /${target.subpath}`),
    ...problems.map(
      ({ isWarning, message, fix }) => `${isWarning ? 'warning' : 'refused'}: ${message} ${fix}`,
    ),
  ].join('\n');
}

const HOME = '/var/lib/postgresql';
const old = withData(postgres('15'));

describe('a new image of PostgreSQL', () => {
  it.each<[string, Database, Database, RegExp]>([
    ['a newer major version', old, postgres('17'), /^dump \/$/],
    ['a version after 9.6', withData(postgres('9.6')), postgres('10'), /^dump \/$/],
    ['a renamed service', old, postgres('17', { service: 'sql' }), /^dump \/$/],
    ['version 18 and the old mount', old, postgres('18'), /^dump \/18\/docker$/],
    ['version 18 and the new mount', old, postgres('18', { mounts: [mount(HOME)] }), /^dump \/18\/docker$/],
    ['another PGDATA', old, postgres('17', { directory: `${HOME}/data/new` }), /^dump \/new$/],
    ['the same version', old, postgres('15'), /^$/],
    ['a new volume', old, postgres('17', { mounts: [mount(`${HOME}/data`, 'new'), mount('/old')] }), /^$/],
    ['data that was converted by hand', withData(postgres('15'), { version: '17' }), postgres('17'), /^$/],
    ['its own upgrade', old, postgres('17', { upgradesItself: true }), /^$/],
    ['another glibc', old, postgres('15', { libc: 'glibc 2.41' }), /^reindex \/$/],
    ['musl', old, postgres('15', { libc: 'musl' }), /^reindex \/$/],
    ['an unknown C library', old, postgres('15', { libc: undefined, icu: undefined }), /^$/],
    ['another ICU', old, postgres('15', { icu: '76' }), /^warning.*REINDEX/],
    ['an older version', old, postgres('14'), /^refused.*downgraded/],
    ['too little space', withData(old, { freeBytes: 1.2e9 }), postgres('17'), /^refused.*free space/],
    ['tablespaces', withData(old, { hasTablespaces: true }), postgres('17'), /^refused.*tablespaces/],
    ['a standby', withData(old, { isStandby: true }), postgres('17'), /^refused.*standby/],
    ['no image for the data', withData(old, { version: '13' }), postgres('17'), /^refused.*version 13 first/],
    [
      "a mount that the image's own volume hides",
      old,
      postgres('17', { mounts: [mount(HOME), mount(`${HOME}/data`, 'generated')] }),
      new RegExp(`^refused.*start empty.*Mount ${VOLUME}`),
    ],
  ])('is handled if it comes with %s', (_case, before, after, expected) => {
    expect(outcomeOf(before, after)).toMatch(expected);
  });
});

describe('a new image of MariaDB or MySQL', () => {
  const server = (text: string, upgradesItself = false): Database => {
    const [product, version = ''] = text.split(' ');
    const directory = '/var/lib/mysql';
    return postgres(version, {
      product: product as 'MySQL',
      directory,
      mounts: [mount(directory)],
      upgradesItself,
    });
  };

  it.each<[string, string, RegExp]>([
    ['MariaDB 10.11.6', 'MariaDB 10.11.2', /^$/],
    ['MariaDB 10.6.4', 'MariaDB 10.11.2', /^refused.*MARIADB_AUTO_UPGRADE/],
    ['MariaDB 11.4.2', 'MariaDB 10.11.2', /^refused.*downgrade/],
    ['MySQL 5.7.44', 'MariaDB 10.11.2', /^refused.*MARIADB_AUTO_UPGRADE/],
    ['MySQL 8.0.40', 'MariaDB 11.4.2', /^refused.*not compatible/],
    ['MariaDB 10.11.2', 'MySQL 8.4.3', /^refused.*not compatible/],
    ['MySQL 5.6.51', 'MySQL 5.7.44', /^warning.*mysql_upgrade/],
    ['MySQL 5.7.44', 'MySQL 8.0.40', /^$/],
    ['MySQL 5.7.44', 'MySQL 8.4.3', /^refused.*MySQL 8.0 first/],
    ['MySQL 8.0.40', 'MySQL 9.1.0', /^refused.*MySQL 8.4 first/],
    ['MySQL 8.4.3', 'MySQL 9.1.0', /^$/],
    ['MySQL 8.4.3', 'MySQL 8.0.40', /^refused.*downgrade/],
    ['MySQL 8.0.40', 'MySQL 8.0.33', /^refused.*downgrade/],
    ['MySQL 8.0.40', 'MySQL 8.0.35', /^$/],
    ['MySQL 8.0.30', 'MySQL 8.0', /^$/],
  ])('is checked from %s to %s', (before, after, expected) => {
    expect(outcomeOf(withData(server(before)), server(after))).toMatch(expected);
  });

  it('is accepted if it runs its upgrade step', () => {
    expect(outcomeOf(withData(server('MariaDB 10.6.4')), server('MariaDB 11.8.2', true))).toBe('');
  });
});

it.each([
  ['postgres:17.2-alpine', '17'],
  ['docker.io/library/postgres:9.6', '9.6'],
  ['postgis/postgis:16-3.4', '16'],
  ['pgvector/pgvector:0.8.0-pg17', '17'],
  ['mariadb:11.4-noble', '11.4'],
  ['postgres:latest', undefined],
  ['example/app:17', undefined],
])('the name %s gives the version %s', (name, version) => {
  expect(databaseOfImageName(name)?.version).toBe(version);
});

import { expect, it } from 'vitest';
import { tryDescribeRelease } from '../../../../src/app/definition/describe.ts';
import { appSummarySchema, SUMMARY_KEY } from '../../../../src/app/settings/summary.ts';

type Environment = Record<string, string>;

const data = [{ type: 'volume', source: 'data', target: '/var/lib/data' }];
const modelOf = (environment: Environment, volumes = data) => ({
  services: { db: { image: 'db', environment, volumes } },
  volumes: { data: {} },
  [SUMMARY_KEY]: appSummarySchema.parse({}),
});

/** Returns a model in which the variable `CHOSEN` sets `name`. */
const modelWithVariable = (name: string, value: string) => ({
  ...modelOf({ [name]: value }),
  [SUMMARY_KEY]: appSummarySchema.parse({ databaseVariables: [{ service: 'db', name, variable: 'CHOSEN' }] }),
});

function warningsOf(before: unknown, config: unknown, isOld = false) {
  const source = {
    config,
    before,
    redactBefore: (text: string) => text.replace('stored', 'hidden'),
    isOld,
    project: 'shop',
    commit: '',
    driver: 'ours',
    hasUpdateScript: false,
  };
  return tryDescribeRelease(source).warnings.filter(({ reason }) => reason === 'variables-differ');
}

it.each(['POSTGRES_PASSWORD', 'MYSQL_ROOT_PASSWORD', 'MARIADB_USER', 'MONGO_INITDB_ROOT_PASSWORD'])(
  'warns that an existing database ignores a changed %s, without quoting a value',
  (name) => {
    const warnings = warningsOf(modelOf({ [name]: 'horse-1' }), modelOf({ [name]: 'horse-2' }));
    expect(warnings).toMatchObject([{ subject: 'db', message: expect.stringContaining(name) }]);
    expect(JSON.stringify(warnings)).not.toContain('horse');
  },
);

const [first, second] = [modelOf({ POSTGRES_PASSWORD: 'a' }), modelOf({ POSTGRES_PASSWORD: 'b' })];

it.each<[string, unknown, unknown, boolean?]>([
  ['a first deploy', undefined, second],
  ['an unchanged password', first, first],
  ['another variable', modelOf({ TZ: 'UTC' }), modelOf({ TZ: 'CET' })],
  [
    'a service without a volume',
    modelOf({ POSTGRES_PASSWORD: 'a' }, []),
    modelOf({ POSTGRES_PASSWORD: 'b' }, []),
  ],
  ['a rollback', first, second, true],
  ['an app without settings', first, { ...second, [SUMMARY_KEY]: undefined }],
])('does not warn for %s', (_, before, config, isOld) => {
  expect(warningsOf(before, config, isOld)).toEqual([]);
});

it.each([
  ['POSTGRES_DB', 'old-db', '`--env CHOSEN=old-db`'],
  ['MYSQL_DATABASE', 'old db', "`--env 'CHOSEN=old db'`"],
  ['POSTGRES_USER', 'stored', '`--env CHOSEN=EARLIER_VALUE`'],
  ['POSTGRES_PASSWORD', 'default', '`--env CHOSEN=EARLIER_VALUE`'],
  ['POSTGRES_DB', '', 'Deploy the earlier values again.'],
])('suggests how to keep %s=%s, and quotes no password or stored value', (name, value, fix) => {
  expect(warningsOf(modelOf({ [name]: value }), modelWithVariable(name, 'new'))).toMatchObject([
    { fix: expect.stringContaining(fix) },
  ]);
});

it('warns about the server, but not about a client that has the same variable', () => {
  const projectOf = (server: string, client: string) => ({
    ...modelOf({}),
    services: {
      db: { image: 'postgres:17', environment: { POSTGRES_DB: server }, volumes: data },
      web: { image: 'shop:postgres', environment: { POSTGRES_DB: client }, volumes: data },
    },
  });
  expect(warningsOf(projectOf('a', 'a'), projectOf('b', 'b'))).toMatchObject([{ subject: 'db' }]);
  expect(warningsOf(projectOf('a', 'b'), projectOf('a', 'a'))).toEqual([]);
});

it('warns about a new PGDATA only if the data was converted to the layout of PostgreSQL 18', () => {
  const classic = { type: 'volume', source: 'data', target: '/var/lib/postgresql/data' };
  const home = { ...classic, target: '/var/lib/postgresql' };
  const next = modelOf({ PGDATA: classic.target }, [classic]);
  expect(warningsOf(modelOf({}, [classic]), next)).toEqual([]);
  expect(warningsOf(modelOf({}, [classic, home]), next)).toMatchObject([
    { fix: expect.stringContaining('--env db:PGDATA=/var/lib/postgresql/data/MAJOR/docker') },
  ]);
});

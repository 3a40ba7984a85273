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

function warningsOf(before: unknown, config: unknown, isOld = false) {
  const source = {
    config,
    before,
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

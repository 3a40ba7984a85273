import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { rollbackQuestion } from '../../../../src/cli/apps/rollback.ts';
import { rolledBackSettingWarnings } from '../../../../src/handlers/releases/rollback-changes.ts';
import { createAppVariables } from '../../../../src/handlers/secrets/variable-versions.ts';
import { generatedHaproxy } from '../../../support/routed-app.ts';

const versions: Record<string, Record<string, string>> = {
  current: { PASSWORD: 'rotated-4711', SAME: 'x', NEW: 'y' },
  earlier: { PASSWORD: 'leaked-4711', SAME: 'x', OLD: 'z' },
};
const vault = {
  find: async ({ name }: { name: string }) => versions[name.replace('.variables-', '')],
  open: async (_id: unknown, values: Record<string, string>) => {
    const variables = Object.entries(values).map(([name, value]) => ({ name, value, file: '.env' }));
    return Buffer.from(JSON.stringify({ format: 1, key: 'AAAA', variables }));
  },
};
const variables = createAppVariables({ vault } as unknown as Parameters<typeof createAppVariables>[0]);

const recordWith = (fields: object) =>
  parseRecord('shop', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', ...fields }));
const warningsOf = (current: object, next: object) =>
  rolledBackSettingWarnings(
    variables,
    { name: 'shop', record: recordWith(current) },
    recordWith(next),
    new AbortController().signal,
  );
const messagesOf = async (current: object, next: object) =>
  (await warningsOf(current, next)).map(({ message }) => message);
const withVersion = (version: string) => ({ settings: { variables: { version, names: [] } } });
const job = {
  name: 'mail',
  schedule: '0 * * * *',
  timezone: 'UTC',
  service: 'web',
  command: ['send', 'token'],
};

it('names each variable that changes, and none of the values', async () => {
  expect(await messagesOf(withVersion('current'), withVersion('earlier'))).toEqual([
    'The rollback removes variable NEW.',
    'The rollback adds variable OLD.',
    'The rollback changes variable PASSWORD to its earlier value.',
  ]);
});

it('still warns about the variables if the current ones are lost', async () => {
  expect(await messagesOf(withVersion('lost'), withVersion('earlier'))).toEqual([
    expect.stringContaining('cannot be compared'),
  ]);
});

it.each<[object, object, string]>([
  [{ domains: [{ host: 'a.example', path: '/api' }] }, {}, 'removes domain a.example/api'],
  [
    { domains: [{ host: 'a.example', service: 'web', port: 80 }] },
    { domains: [{ host: 'a.example' }] },
    'changes domain a.example from web:80 to the default',
  ],
  [{ unpublished: [5432] }, {}, 'removes `--unpublish` of port 5432'],
  [
    { paths: [{ path: './db', use: 'data' }] },
    { paths: [{ path: './db', use: 'cache' }] },
    'changes data path ./db from data to cache',
  ],
  [{}, { files: ['a.yml'] }, 'adds compose file a.yml'],
  [{ files: ['a', 'b'] }, { files: ['b', 'a'] }, 'changes the order of the compose files from a, b to b, a'],
  [{ profiles: ['mail'] }, {}, 'removes profile mail'],
  [{ path: 'app' }, {}, 'changes the project directory from app to .'],
  [
    { source: { kind: 'git', repo: 'https://h/shop', branch: 'main' } },
    { source: { kind: 'upload', commit: 'c' } },
    'changes the source from https://h/shop#main to an uploaded directory',
  ],
  [{ of_a_later_version: 1 }, {}, 'removes setting of_a_later_version'],
])('reports the change of the settings %j to %j', async (current, next, effect) => {
  expect(await messagesOf({ settings: current }, { settings: next })).toEqual([`The rollback ${effect}.`]);
});

it.each<[object, object, string]>([
  [{ domains: ['a.example'] }, {}, 'removes domain a.example'],
  [{ settings: {} }, { settings: {}, haproxy: generatedHaproxy('shop', 25) }, 'adds port 25'],
  [
    { cron: [job] },
    { cron: [{ ...job, schedule: '1 * * * *' }] },
    'changes cron job mail to its earlier value',
  ],
  [
    { schedules: [{ volume: 'db', retention: '1h:1y' }] },
    {},
    'removes schedule of volume db (retention 1h:1y)',
  ],
])('reports the change of the release %j to %j', async (current, next, effect) => {
  expect(await messagesOf(current, next)).toEqual([`The rollback ${effect}.`]);
});

it('reports nothing for another upload with the same settings', async () => {
  const upload = (commit: string) => ({ settings: { source: { kind: 'upload', commit } } });
  expect(await messagesOf(upload('a'), upload('b'))).toEqual([]);
});

it('names the changed settings in the confirmation question', async () => {
  const warningDetails = await warningsOf(
    { ...withVersion('current'), domains: ['a.example'] },
    withVersion('earlier'),
  );
  expect(rollbackQuestion({ warningDetails } as Parameters<typeof rollbackQuestion>[0])).toBe(
    'Roll back the app, which also changes variable NEW, variable OLD, variable PASSWORD, domain a.example?',
  );
  expect(rollbackQuestion({ warningDetails: [] })).toBe('Roll back the app?');
});

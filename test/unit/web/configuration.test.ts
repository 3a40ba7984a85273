import { expect, test } from 'vitest';
import { entranceMessageOf } from '../../../src/app/entrances/messages.ts';
import { parseImportLocation } from '../../../src/cli/import/location.ts';
import { upCommand } from '../../../src/cli/up/up.ts';
import { domainRowsOf } from '../../../web/domains/addresses.ts';
import { appNameError, vacantAppName } from '../../../web/new-app/app-name.ts';
import {
  composeChanges,
  defaultVariableEdit,
  EMPTY_DRAFT,
  NO_SLAVE,
  newAppCall,
} from '../../../web/new-app/draft.ts';
import { EMPTY_IMPORT, importCommandOf } from '../../../web/new-app/import-command.ts';
import { parseDotenv } from '../../../web/variables/dotenv.ts';
import { entrance } from '../../support/entrance.ts';

test.each([
  ['\uFEFF# note\r\n\r\nexport A = b c # note\r\n', 'b c'],
  ['A=', ''],
  ['A=b#c=d', 'b#c=d'],
  ['A=1\nA=2', '2'],
  ['A=a$$b', 'a$b'],
  ["A='$b\\n\nc' # note", '$b\\n\nc'],
  ['A="b\\n\\"\\$c"', 'b\n"$c'],
])('the .env text %j sets A to %j', (text, value) => {
  expect(parseDotenv(text)).toEqual({ edits: [{ name: 'A', action: 'set', value }] });
});

test.each(['hunter2', 'B="hunter2', 'B=$hunter2', 'B!=hunter2', 'COVEY_INTERNAL_B=hunter2', 'B="a"hunter2'])(
  'rejects the .env line %j without quoting it',
  (line) => {
    expect(parseDotenv(`A=1\n${line}`)).toEqual({
      edits: [],
      error: expect.stringMatching(/^Line 2: (?!.*hunter2)/),
    });
  },
);

test('a pasted .env has the same size limit as one that `covey up` reads', () => {
  expect(parseDotenv('#'.repeat(512 * 1024))).toEqual({ edits: [] });
  expect(parseDotenv('#'.repeat(512 * 1024 + 1)).error).toContain('512 KiB');
});

test.each(['covey', 'con-sul'])('the form rejects the reserved app name %s', (name) => {
  expect(appNameError(name, [])).toContain('reserved');
});

test('a new app never gets the name or the compose project of another app', () => {
  const apps = [{ name: 'shop' }, { name: 'shop2' }];
  expect(vacantAppName('shop', apps)).toBe('shop-3');
  expect(appNameError('sh-op', apps)).toContain('already exists');
});

test.each([
  ['DB_PASSWORD', 'generate'],
  ['SMTP_PASSWORD', 'set'],
  ['ADMIN_PASSWORD', 'set'],
  ['TITLE', 'set'],
])('the default for the missing variable %s is %s', (name, action) => {
  expect(defaultVariableEdit(name).action).toBe(action);
});

test('editing the compose file drops only the answers about its removed parts', () => {
  const draft = {
    ...EMPTY_DRAFT,
    variables: ['A', 'AB'].map(defaultVariableEdit),
    paths: { '/a': 'host', '/b': 'data' } as const,
  };
  const { variables, paths } = composeChanges(draft, '$AB /b:/c');
  expect([variables, paths]).toEqual([[defaultVariableEdit('AB')], { '/b': 'data' }]);
});

test('the command for a new app parses, and contains no value', () => {
  const draft = {
    ...EMPTY_DRAFT,
    repo: 'git@example.com:a',
    branch: 'b',
    domain: 'a.example',
    upstream: 'web:80',
    env: 'KEY=hunter2',
    paths: { '/a': 'host' } as const,
    slave: NO_SLAVE,
    failover: false,
  };
  const { command = [] } = newAppCall('git', draft, { name: 'a', master: 'n1', slave: 'n2' }) ?? {};
  const up = upCommand();
  expect(up.parseOptions([...command])).toEqual({ operands: ['up', draft.repo], unknown: [] });
  expect(up.opts()).toEqual({
    name: 'a',
    branch: 'b',
    domain: ['a.example=web:80'],
    env: ['KEY'],
    hostPath: ['/a'],
    master: 'n1',
    slave: false,
    failover: false,
  });
});

test.each([
  ['me@old', 'me@old'],
  ['me@old:2222', 'ssh://me@old:2222'],
])('the import command for %s connects to %s', (server, destination) => {
  const [, , location = ''] = importCommandOf({ ...EMPTY_IMPORT, server, directory: '/srv/a b' });
  expect(parseImportLocation(location)).toEqual({ destination, directory: '/srv/a b' });
});

test("a row has the scheme and the port of its entrance's URL", () => {
  const urls = ['https://a.example/api', 'https://a.example/api/*', 'http://b.example:81'];
  const entrances = [
    entrance({ name: 'a.example/api' }),
    entrance({ name: 'b.example' }),
    entrance({ kind: 'path', name: 'b.example/admin' }),
    entrance({ kind: 'port', name: '22' }),
  ].map(entranceMessageOf);
  const routes = { sites: [], ports: [], dns: [], isPartial: false, entrances };
  expect(domainRowsOf(urls, { domains: ['a.example/api=api:3000'], routes })).toMatchObject([
    { address: 'a.example/api', host: 'a.example', isStored: true },
    { url: 'http://b.example:81', host: 'b.example', isStored: false },
    { url: 'http://b.example:81/admin', isStored: false },
  ]);
});

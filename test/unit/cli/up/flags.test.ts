import { expect, it } from 'vitest';
import { STAND_IN_VALUE, standInsFor } from '../../../../src/cli/up/local-variables.ts';
import { selectProject } from '../../../../src/cli/up/project-directory.ts';
import { routeAndPathChangesOf } from '../../../../src/cli/up/request.ts';
import { parseAssignment } from '../../../../src/cli/up/variable-arguments.ts';

const stored = { path: 'deploy', files: ['prod.yaml'], profiles: ['mail'] };

it.each([
  [{}, stored],
  [{ path: './deploy/' }, stored],
  [{ profile: [''] }, { ...stored, profiles: [] }],
  [{ file: ['a.yaml'] }, { ...stored, files: ['a.yaml'] }],
  [{ path: '.' }, { path: '', files: [], profiles: ['mail'] }],
])('the flags %j change only their part of the stored project', (flags, expected) => {
  expect(selectProject(flags, stored)).toEqual(expected);
});

it.each([
  [{ file: ['docker/compose.yml'] }, 'docker', ['compose.yml']],
  [{ file: ['./docker/a.yml', 'docker/b.yml', 'c.yml'] }, 'docker', ['a.yml', 'b.yml', '../c.yml']],
  [{ file: ['a.yml', 'docker/b.yml'] }, '', ['a.yml', 'docker/b.yml']],
  [{ file: ['docker/compose.yml'], path: '.' }, '', ['docker/compose.yml']],
  [{ file: ['../compose.yml'] }, '', ['../compose.yml']],
])('the flags %j select the project directory "%s"', (flags, path, files) => {
  expect(selectProject(flags, undefined)).toEqual({ path, files, profiles: [] });
});

it.each([
  [{ data: ['./a'], cache: ['./a'] }, './a is specified twice, as "data" and as "cache".'],
  [{ publish: [22], unpublish: [22] }, 'Port 22 cannot be both opened and closed.'],
])('the contradictory flags %j are rejected', (flags, message) => {
  expect(() => routeAndPathChangesOf(flags)).toThrow(message);
});

it('a value may contain "=", and an invalid argument is not quoted in the error', () => {
  expect(parseAssignment('URL=a=b')).toEqual({ name: 'URL', value: 'a=b' });
  expect(parseAssignment('web:URL=a:b')).toEqual({ name: 'web:URL', value: 'a:b' });
  expect(() => parseAssignment('hunter 2!')).toThrow(
    /^An argument is not a valid NAME, NAME=VALUE or SERVICE:NAME=VALUE\.$/,
  );
});

const password = { name: 'PASSWORD', file: '.env' };
const nothing = { known: [], files: [], generate: [] };

it.each([
  ['a clone without .env', [password], nothing, [{ ...password, value: STAND_IN_VALUE }], true],
  ['a variable that was removed from .env', [password], { ...nothing, files: ['.env'] }, [], false],
  [
    'a generated variable',
    [],
    { ...nothing, generate: ['KEY'] },
    [{ name: 'KEY', file: '', value: STAND_IN_VALUE }],
    false,
  ],
  [
    'a variable that was set by name and is also in .env',
    [{ name: 'PASSWORD', file: '' }],
    { known: [{ ...password, value: 'local' }], files: ['.env'], generate: [] },
    [{ name: 'PASSWORD', file: '', value: 'local' }],
    true,
  ],
])('stand-ins for %s', (_, names, local, standIns, isIncomplete) => {
  expect(standInsFor(names, local)).toEqual({ standIns, isIncomplete });
});

import { expect, test } from 'vitest';
import { assertDockerAccess } from '../../../../src/cli/import/discover/containers.ts';
import { findHostProject } from '../../../../src/cli/import/discover/project.ts';
import { parseImportLocation } from '../../../../src/cli/import/location.ts';
import type { RemoteHost } from '../../../../src/cli/import/remote.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { hostContainer } from './host-fixtures.ts';

test.each([
  ['me@old:/srv/shop/', 'me@old', '/srv/shop'],
  ['old:shop', 'old', 'shop'],
  ['old:~/my shop', 'old', 'my shop'],
  ['old:~', 'old', '.'],
  ['me@[fd00::1]:/srv/a:b', 'me@fd00::1', '/srv/a:b'],
  ['ssh://me@old:2222/srv/shop', 'ssh://me@old:2222', '/srv/shop'],
  ['ssh://me@old:2222:/srv/shop', 'ssh://me@old:2222', '/srv/shop'],
  ['ssh://old/~/shop', 'ssh://old', 'shop'],
])('the location %s is parsed', (text, destination, directory) => {
  expect(parseImportLocation(text)).toEqual({ destination, directory });
});

test.each(['', 'old', 'me@old:', '/srv/shop', 'ssh://old', 'https://old/shop', 'old:2222:/srv', 'old:/a\nb'])(
  'the location %j is rejected',
  (text) => {
    expect(() => parseImportLocation(text)).toThrow('does not name a host and a directory');
  },
);

function composeContainer(project: string, labels: Record<string, string>, isRunning = true) {
  const all = { project, oneoff: 'False', ...labels };
  const entries = Object.entries(all).map(([key, value]) => [`com.docker.compose.${key}`, value]);
  return hostContainer('web', { labels: Object.fromEntries(entries), isRunning });
}

const inDirectory = (project: string, directory: string, isRunning = true) =>
  composeContainer(project, { 'project.working_dir': directory }, isRunning);
const SEARCH = { host: 'old', directory: '/srv/shop', realPaths: new Map([['/link/shop', '/srv/shop']]) };

test.each([
  ['its directory', [inDirectory('a', '/srv/shop'), inDirectory('b', '/srv/shop2')], { name: 'a', path: '' }],
  ['a subdirectory', [inDirectory('a', '/srv/shop/deploy')], { root: '/srv/shop', path: 'deploy' }],
  [
    'its directory before a subdirectory',
    [inDirectory('a', '/srv/shop/x'), inDirectory('b', '/srv/shop')],
    { name: 'b' },
  ],
  ['a symbolic link', [inDirectory('a', '/link/shop')], { root: '/link/shop' }],
  [
    'running containers',
    [inDirectory('a', '/srv/shop', false), inDirectory('b', '/srv/shop')],
    { name: 'b' },
  ],
  [
    'its name if Compose set no directory label',
    [composeContainer('shop', {})],
    { root: '/srv/shop', files: [] },
  ],
])('a project is found by %s', (_, containers, expected) => {
  expect(findHostProject(containers, SEARCH)).toMatchObject(expected);
});

test('the relative file names of Compose 1 are resolved', () => {
  const container = composeContainer('shop', {
    'project.working_dir': '/srv/shop',
    'project.config_files': 'a.yml,/srv/shop/b.yml',
    'project.environment_file': '../prod.env',
  });
  expect(findHostProject([container], SEARCH)).toMatchObject({
    files: ['/srv/shop/a.yml', '/srv/shop/b.yml'],
    envFiles: ['/srv/prod.env'],
  });
});

test('a one-off container or a namesake in another directory is not the project', () => {
  const oneOff = composeContainer('shop', { 'project.working_dir': '/srv/shop', oneoff: 'True' });
  expect(findHostProject([oneOff, inDirectory('shop', '/opt/shop')], SEARCH)).toBeUndefined();
});

test('two projects in one directory require --project', () => {
  const containers = [inDirectory('a', '/srv/shop'), inDirectory('b', '/srv/shop')];
  expect(() => findHostProject(containers, SEARCH)).toThrow('several compose projects: a, b');
  expect(findHostProject(containers, { ...SEARCH, name: 'b' })?.name).toBe('b');
});

test.each([
  [
    'permission denied while trying to connect to the Docker daemon socket',
    'denied',
    'has no access to Docker',
  ],
  ['sh: 1: docker: not found', 'unavailable', 'Docker is not available on me@old'],
])('the Docker error "%s" is explained', async (output, code, message) => {
  const run: RemoteHost['run'] = () => Promise.reject(new CoveyError('failed', output));
  const checking = assertDockerAccess({ name: 'me@old', run }, new AbortController().signal);
  await expect(checking).rejects.toMatchObject({ code, message: expect.stringContaining(message) });
});

import { expect, it } from 'vitest';
import { parseProjectModel } from '../../../src/app/compose/model.ts';
import { mountedPaths, writableReleaseWarnings } from '../../../src/app/outside-resources.ts';
import { aWarning } from '../../support/warnings.ts';

const releaseDir = '/deploy/shop-1';
const mount = (source: string, more: object = {}) => ({ type: 'bind', source, target: '/data', ...more });
const config = (volume: object, more: object = {}) =>
  parseProjectModel({ services: { web: { volumes: [volume], ...more } } });

it('warns about a service that can write to its release directory', () => {
  expect(
    writableReleaseWarnings(config(mount(`${releaseDir}/data/db`)), { releaseDir, files: new Set() }),
  ).toEqual([
    aWarning('release-directory-writable', {
      subject: 'web:/data',
      message: expect.stringContaining('can write to ./data/db of the repository'),
      fix: expect.stringContaining('at that path'),
    }),
  ]);
});

it.each<[string, object, object?, (string | null)?]>([
  ['mounts a directory read-only', mount(`${releaseDir}/conf`, { read_only: true })],
  ['mounts a regular file', mount(`${releaseDir}/settings.yml`)],
  ['mounts a host directory', mount('/srv/data')],
  ['mounts a directory whose name only starts like that of the release', mount('/deploy/shop-10/data')],
  ['mounts a volume', { type: 'volume', source: 'data', target: '/data' }],
  ['has 0 replicas', mount(`${releaseDir}/data`), { deploy: { replicas: 0 } }],
  ['is checked without a release directory', mount(`${releaseDir}/data`), {}, null],
])('does not warn about a service that %s', (_, volume, more = {}, directory = releaseDir) => {
  const options = { releaseDir: directory ?? undefined, files: new Set([`${releaseDir}/settings.yml`]) };
  expect(writableReleaseWarnings(config(volume, more), options)).toEqual([]);
});

it('suggests a volume at a subdirectory if the whole repository is mounted', () => {
  expect(writableReleaseWarnings(config(mount(releaseDir)), { releaseDir, files: new Set() })).toEqual([
    aWarning('release-directory-writable', {
      message: expect.stringContaining('the whole repository'),
      fix: expect.stringContaining('at the subdirectory'),
    }),
  ]);
});

it('mountedPaths returns the bind mounts, or nothing for an invalid configuration', () => {
  const volumes = [mount('/srv/a'), { type: 'volume', source: 'data' }, mount('/srv/b')];
  expect(mountedPaths({ services: { web: { volumes }, db: {} } })).toEqual(['/srv/a', '/srv/b']);
  expect(mountedPaths({ services: 1 })).toEqual([]);
});

import { expect, it } from 'vitest';
import { composeSchema } from '../../../src/app/definition/compose.ts';
import { mountedPaths, ownFolderWarnings } from '../../../src/app/outside.ts';
import { aWarning } from '../../support/warnings.ts';

const folder = '/deploy/shop-1';
const mount = (source: string, more: object = {}) => ({ type: 'bind', source, target: '/data', ...more });
const config = (volume: object, more: object = {}) =>
  composeSchema.parse({ services: { web: { volumes: [volume], ...more } } });

it('a service that can write into the folder of its release is told what becomes of that', () => {
  expect(ownFolderWarnings(config(mount(`${folder}/data/db`)), { folder, files: new Set() })).toEqual([
    aWarning('release-directory-writable', {
      subject: 'web:/data',
      message: expect.stringContaining('can write to ./data/db of the repository'),
      fix: expect.stringContaining('at that path'),
    }),
  ]);
});

it.each<[string, object, object?, (string | null)?]>([
  ['mounts a folder only to read it', mount(`${folder}/conf`, { read_only: true })],
  ['mounts a plain file', mount(`${folder}/settings.yml`)],
  ['mounts a folder of the machine', mount('/srv/data')],
  ['mounts a folder whose name only begins as that of the release', mount('/deploy/shop-10/data')],
  ['mounts a volume', { type: 'volume', source: 'data', target: '/data' }],
  ['does not run', mount(`${folder}/data`), { deploy: { replicas: 0 } }],
  ['is in no folder that is known', mount(`${folder}/data`), {}, null],
])('nothing is said of one that %s', (_, volume, more = {}, where = folder) => {
  const about = { folder: where ?? undefined, files: new Set([`${folder}/settings.yml`]) };
  expect(ownFolderWarnings(config(volume, more), about)).toEqual([]);
});

it('where all of the repository is mounted no volume is to hide it', () => {
  expect(ownFolderWarnings(config(mount(folder)), { folder, files: new Set() })).toEqual([
    aWarning('release-directory-writable', {
      message: expect.stringContaining('the whole repository'),
      fix: expect.stringContaining('at the subdirectory'),
    }),
  ]);
});

it('what services mount of the machine is told, and nothing of what is not understood', () => {
  const volumes = [mount('/srv/a'), { type: 'volume', source: 'data' }, mount('/srv/b')];
  expect(mountedPaths({ services: { web: { volumes }, db: {} } })).toEqual(['/srv/a', '/srv/b']);
  expect(mountedPaths({ services: 1 })).toEqual([]);
});

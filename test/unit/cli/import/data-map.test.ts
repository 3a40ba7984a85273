import { expect, test } from 'vitest';
import type { HostMount } from '../../../../src/cli/import/discover/containers.ts';
import {
  additionalDataPaths,
  type DataMapInput,
  mapData,
  otherWriterProblems,
} from '../../../../src/cli/import/plan/data-map.ts';
import { selectExcludedPaths } from '../../../../src/cli/import/plan/download.ts';
import { bindMount, hostContainer, volumeMount } from './host-fixtures.ts';

const ANONYMOUS = 'a'.repeat(64);
const NOTHING = { copies: [], left: [], writableInSource: [], problems: [] };

const listed = (path: string, protection: string, target = '/data') => ({
  path,
  mounts: [`web:${target}`],
  protection,
  unprotected: protection === 'external',
  ...(['replicated', 'cache'].includes(protection) && { volume: `volume of ${path}` }),
});

const inputOf = (
  mounts: HostMount[],
  paths: DataMapInput['paths'],
  accepted: string[] = [],
): DataMapInput => ({
  root: '/srv/shop',
  containers: [hostContainer('web', { mounts })],
  paths,
  accepted,
});

test.each([
  ['a named volume', volumeMount('shop_db', '/data'), listed('db', 'replicated'), '/volumes/shop_db'],
  [
    'an anonymous volume',
    volumeMount(ANONYMOUS, '/data'),
    listed('web:/data', 'replicated'),
    `/volumes/${ANONYMOUS}`,
  ],
  ['a relative path', bindMount('/srv/shop/db', '/data'), listed('./db', 'replicated'), '/srv/shop/db'],
  ['an absolute path', bindMount('/mnt/db', '/data'), listed('/mnt/db', 'replicated'), '/mnt/db'],
])('%s is copied into its volume', (_, mount, path, hostPath) => {
  const copies = [{ path: path.path, hostPath, volume: path.volume, exclude: [] }];
  expect(mapData(inputOf([mount], [path]))).toEqual({ ...NOTHING, copies });
});

test('a data directory inside mounted code is copied, and the code is uploaded again after the stop', () => {
  const paths = [listed('.', 'release', '/app'), listed('./uploads', 'replicated', '/app/uploads')];
  expect(mapData(inputOf([bindMount('/srv/shop', '/app')], paths))).toMatchObject({
    copies: [{ hostPath: '/srv/shop/uploads' }],
    writableInSource: ['.'],
    problems: [],
  });
});

test('a nested volume is excluded from the copy of its parent', () => {
  const paths = [listed('./db', 'replicated'), listed('./db/tmp', 'cache', '/data/tmp')];
  expect(mapData(inputOf([bindMount('/srv/shop/db', '/data')], paths)).copies).toMatchObject([
    { exclude: ['tmp'] },
  ]);
});

test.each([
  [
    'a file outside the source',
    bindMount('/etc/shop.yml', '/data', false),
    [listed('/etc/shop.yml', 'host')],
    '/etc/shop.yml',
  ],
  ['a directory in /tmp', bindMount('/tmp/db', '/data'), [listed('/tmp/db', 'host')], '/tmp/db'],
  ['a volume that the compose file no longer has', volumeMount('shop_old', '/data'), [], 'shop_old'],
  [
    'a directory that the compose file no longer has',
    bindMount('/srv/shop/old', '/data'),
    [],
    '/srv/shop/old',
  ],
  [
    'a plugin volume',
    { ...volumeMount('ebs', '/data'), isAttachedOnDemand: true },
    [listed('db', 'replicated')],
    'db',
  ],
])('%s is left behind only with --leave', (_, mount, paths, name) => {
  expect(mapData(inputOf([mount], paths))).toEqual({
    ...NOTHING,
    problems: [expect.stringContaining(`\`--leave ${name}\``)],
  });
  expect(mapData(inputOf([mount], paths, [name]))).toEqual({
    ...NOTHING,
    left: [{ path: name, hostPath: mount.source }],
  });
});

test('system paths and read-only files of the source need no decision', () => {
  const mounts = [
    bindMount('/var/run/docker.sock', '/var/run/docker.sock'),
    bindMount('/etc/localtime', '/etc/localtime', false),
    bindMount('/srv/shop/token', '/run/secrets/token', false),
  ];
  expect(mapData(inputOf(mounts, []))).toEqual(NOTHING);
});

test('replicas with separate data are not merged into one volume', () => {
  const containers = ['a', 'b'].map((name) => hostContainer('web', { mounts: [volumeMount(name, '/data')] }));
  const { copies, problems } = mapData({ ...inputOf([], [listed('web:/data', 'replicated')]), containers });
  expect({ copies, problems }).toEqual({
    copies: [],
    problems: [expect.stringContaining('/volumes/a and /volumes/b')],
  });
});

test('a volume without a container is copied if the app has it, and is listed otherwise', () => {
  const unmounted = new Map([
    ['db', '/volumes/db'],
    ['old', '/volumes/old'],
  ]);
  expect(mapData({ ...inputOf([], [listed('db', 'replicated')]), unmounted })).toMatchObject({
    copies: [{ hostPath: '/volumes/db' }],
    left: [{ path: 'old' }],
  });
});

test('external volumes and the volumes of an image become data', () => {
  const mounts = [volumeMount('shared', '/data'), volumeMount(ANONYMOUS, '/state')];
  const paths = [listed('files', 'external')];
  expect(additionalDataPaths(inputOf(mounts, paths), ['web'])).toEqual(['files', 'web:/state']);
  expect(additionalDataPaths(inputOf(mounts, paths, ['files', 'web:/state']), ['web'])).toEqual([]);
});

test('another running container is a problem only if it can write to the data', () => {
  const copies = [{ path: 'db', hostPath: '/volumes/db', volume: 'shop_db', exclude: [] }];
  const neighbors = [
    hostContainer('writer', { mounts: [volumeMount('db', '/data')] }),
    hostContainer('reader', { mounts: [bindMount('/volumes/db', '/data', false)] }),
    hostContainer('stopped', { mounts: [volumeMount('db', '/data')], isRunning: false }),
  ];
  expect(otherWriterProblems(copies, neighbors)).toEqual([expect.stringContaining('shop-writer-1')]);
});

test('the download omits data directories, except for a file that is mounted on its own', () => {
  const listings = new Map([
    ['pg', []],
    ['src', ['main.py']],
    ['data', ['app.yml', 'blobs']],
    ['docs', ['a.pdf']],
  ]);
  const mounts = ['pg', 'src', 'data', 'data/app.yml', 'docs'].map((path) => ({
    path,
    targets: [`/srv/${path}`],
    isWritable: path !== 'docs',
  }));
  expect(selectExcludedPaths({ mounts, listings, unneeded: ['dumps'], needed: [] })).toEqual([
    'pg',
    'data/blobs',
    'dumps',
  ]);
});

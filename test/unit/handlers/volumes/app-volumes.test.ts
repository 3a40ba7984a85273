import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import {
  assertVolumesNotShared,
  fullSnapshotName,
  resolveAppVolumes,
  resolveReplaceableVolumes,
} from '../../../../src/handlers/volumes/app-volumes.ts';

const app = (name: string, overrides: object) => ({
  name,
  index: 1,
  record: parseRecord(name, JSON.stringify({ repo_url: 'u', branch: 'b', master: 'n1', ...overrides })),
});
const shop = app('shop', { volumes: ['data', 'shop_db'] });
const writes = (use: string) => ({ outside: { external: [{ name: 'data', use }] } });

it.each<[string, object, boolean]>([
  ['owns it', { volumes: ['data'] }, true],
  ['writes to it', writes('shared'), true],
  ['only reads it', writes('read'), false],
  ['has a volume of that name on another node', { volumes: ['data'], master: 'n2' }, false],
])(
  'replacing a volume is refused only if it has another writer; another app %s: %#',
  (_, overrides, isRefused) => {
    const records = { readable: [shop, app('blog', overrides)], unreadable: [] };
    const replace = (volume: string) => () => assertVolumesNotShared(shop, [volume], records);
    if (isRefused) expect(replace('data')).toThrow(/data is also used by blog/);
    else expect(replace('data')).not.toThrow();
    expect(replace('shop_db')).not.toThrow();
  },
);

it.each([
  ['db@2026-03-01T09:00:00.000000', 'shop_db@2026-03-01T09:00:00.000000'],
  ['shop_db@2026-03-01T09:00:00.000000', 'shop_db@2026-03-01T09:00:00.000000'],
  ['data@2026-03-01T09:00:00.000000', 'data@2026-03-01T09:00:00.000000'],
  ['other@2026-03-01T09:00:00.000000', 'other@2026-03-01T09:00:00.000000'],
  ['', ''],
])('the full name of the snapshot "%s" is "%s"', (typed, full) => {
  expect(fullSnapshotName('shop', ['data', 'shop_data', 'shop_db'], typed)).toBe(full);
});

const balanced = {
  nodes: ['n1', 'n2', 'n3'],
  services: ['db'],
  hosts: [],
  volumes: ['shop_data'],
  quorum: ['db'],
};
const schedules = [{ volume: 'shop_data', replicate: 'off' }];
const existing = (volumes: string[]) => app('shop', { volumes, balanced, schedules });

it.each<[string, string[], string[]]>([
  ['selected by default in an app without other volumes', [], []],
  ['selected by its short name', ['shop_files'], ['data']],
  ['selected by its full name', ['shop_files'], ['shop_files', 'shop_data']],
])('the volume of a quorum service cannot be replaced: %s', (_, volumes, requested) => {
  expect(() => resolveReplaceableVolumes(existing(volumes), requested)).toThrow(
    expect.objectContaining({
      code: 'refused',
      message:
        'Cannot replace volume shop_data on a single node: the members of db replicate its data themselves.',
    }),
  );
});

it('the other volumes of an app with a quorum service can be replaced', () => {
  expect(resolveReplaceableVolumes(existing(['shop_files']), [])).toEqual(['shop_files']);
});

it('a per-node volume can be selected for snapshots, reading and copying, but cannot be replaced', () => {
  const agent = app('shop', { balanced: { ...balanced, quorum: undefined }, schedules });
  for (const each of [agent, existing([])]) expect(resolveAppVolumes(each, ['data'])).toEqual(['shop_data']);
  expect(() => resolveReplaceableVolumes(agent, [])).toThrow(
    'Cannot replace volume shop_data of shop: each node of the app has its own copy.',
  );
});

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { SummaryPath } from '../../../../src/app/settings/summary.ts';
import { omitExceptNeeded, selectUploadPaths } from '../../../../src/cli/up/upload-selection.ts';

const dataPath = (name: string): SummaryPath => ({
  path: `./${name}`,
  mounts: [],
  protection: 'replicated',
  unprotected: false,
  volume: `shop_${name}`,
  seed: `app/${name}`,
});

it('uploads only the data directories that fill a new volume', () => {
  const web = { build: { context: '/src/app' }, volumes: [{ type: 'bind', source: '/src/app/a.conf' }] };
  const selection = selectUploadPaths({
    root: '/src',
    settings: { path: 'app', files: [], paths: [{ path: './unmounted', use: 'data' }] },
    config: { services: { web } },
    paths: [dataPath('old'), dataPath('new'), { ...dataPath('tmp'), protection: 'cache', seed: undefined }],
    app: { volumes: ['shop_old'], paths: [] },
  });
  expect(selection).toEqual({
    defining: [],
    omitted: ['app/old', 'app/tmp', 'app/unmounted'],
    data: ['app/new'],
    required: ['app', 'app/Dockerfile', 'app/a.conf'],
    mounted: ['app/a.conf'],
    writable: [],
    inVolumes: [{ directory: 'app/old', volume: 'shop_old', mounts: [] }],
  });
});

it('compares the directory that a named volume is bound to with that volume', () => {
  const { inVolumes } = selectUploadPaths({
    root: '/src',
    settings: { path: 'app', files: [], paths: [] },
    config: {},
    paths: [
      { ...dataPath('settings'), path: 'bound' },
      { ...dataPath('plain'), path: 'plain', seed: undefined },
    ],
    app: { volumes: ['shop_settings', 'shop_plain'], paths: [] },
  });
  expect(inVolumes).toEqual([{ directory: 'app/settings', volume: 'shop_settings', mounts: [] }]);
});

it('keeps a file that is mounted on its own from an omitted directory', async () => {
  const root = await mkdtemp(join(tmpdir(), 'covey-selection-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await mkdir(join(root, 'data'));
  for (const name of ['config.yml', 'app.db']) await writeFile(join(root, 'data', name), '');
  const needed = { required: ['data/config.yml'], data: [] };
  expect(await omitExceptNeeded(root, ['data', 'logs'], needed)).toEqual(['data/app.db', 'logs']);
});

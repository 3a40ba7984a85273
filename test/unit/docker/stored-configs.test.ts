import { mkdir, mkdtemp, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseProjectModel } from '../../../src/app/compose/model.ts';
import { applySettings } from '../../../src/app/settings/apply.ts';
import { generatedVolumeKey } from '../../../src/app/settings/data/mount-paths.ts';
import { appSettingsSchema } from '../../../src/app/settings/settings.ts';
import { summaryOf } from '../../../src/app/settings/summary.ts';
import { writePinnedModel } from '../../../src/docker/compose/release-files.ts';
import { linkDataFiles, prepareMountedFiles } from '../../../src/docker/data-file-links.ts';
import { updateStoredConfigs } from '../../../src/docker/stored-configs.ts';

const KEY = generatedVolumeKey('configs.users');
let dir: string;
let file: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-configs-'));
  file = join(dir, `shop_${KEY}`, 'configs.users');
  await mkdir(join(dir, `shop_${KEY}`));
});
afterEach(() => rm(dir, { recursive: true }));

function modelWith(content: string, { settings = {}, web = {}, owner = '', data = ['configs.users'] } = {}) {
  const source = {
    services: {
      web: { image: 'web', configs: [{ source: 'users', target: '/users.yml', mode: 0o640 }], ...web },
    },
    configs: { users: { content } },
    'x-covey': { data },
  };
  const context = {
    app: 'shop',
    project: 'shop',
    root: dir,
    driver: 'ours',
    mounts: new Map(),
    ...(owner && { owner }),
  };
  return parseProjectModel(
    applySettings(source, {
      ...context,
      settings: appSettingsSchema.parse({ stores_configs: true, ...settings }),
    }),
  );
}

/** Prepares the start of a release with this content, and returns the reasons of the warnings. */
async function start(content: string): Promise<unknown[]> {
  const model = modelWith(content);
  await writePinnedModel(dir, 'shop', model);
  await linkDataFiles(dir, (volume) => join(dir, volume));
  await prepareMountedFiles(dir, (volume) => join(dir, volume));
  return (await updateStoredConfigs(dir, async () => model)).map(({ reason }) => reason);
}

describe('a config that is set to be data', () => {
  it('is mounted from a replicated volume, and its content stays in the container', () => {
    const model = modelWith('a');
    expect(summaryOf(model)?.paths).toMatchObject([
      { path: 'configs.users', mounts: ['web:/users.yml'], protection: 'replicated' },
    ]);
    expect(model.services.web?.configs).toMatchObject([{ target: '/.covey/configs/users' }]);
    expect(model.services.web?.volumes?.[0]).toMatchObject({
      source: `${dir}/.git/covey-volumes/${KEY}/configs.users`,
      target: '/users.yml',
    });
  });

  it.each([
    ['of a tenant', { owner: 'ann' }, ['config-not-stored']],
    ['on several nodes', { web: { labels: { 'covey.nodes': 'all' } } }, ['config-not-stored']],
    ['in a cluster with older nodes', { settings: { stores_configs: undefined } }, ['config-not-stored']],
    ['that no service uses', { web: { configs: [] } }, ['setting-unused']],
    ['by another name', { data: ['configs.user'] }, ['setting-unused']],
  ])('%s is not stored, with a warning', (_, options, reasons) => {
    const summary = summaryOf(modelWith('a', options));
    expect([summary?.paths, summary?.warnings?.map(({ reason }) => reason)]).toEqual([[], reasons]);
  });
});

describe('the file of a stored config', () => {
  it('follows each release in place while it is not edited', async () => {
    await start('a longer one');
    const { ino, mode } = await stat(file);
    expect(mode & 0o777).toBe(0o640);
    for (const content of ['short', '', 'a longer one']) {
      expect(await start(content)).toEqual([]);
      expect([await readFile(file, 'utf8'), (await stat(file)).ino]).toEqual([content, ino]);
    }
  });

  it('keeps an edit, and warns once about each new content', async () => {
    await start('a');
    await writeFile(file, 'edited');
    expect([await start('a'), await start('b'), await start('b')]).toEqual([[], ['config-edited'], []]);
    expect(await readFile(file, 'utf8')).toBe('edited');
  });

  it('follows again once the user has applied the new content', async () => {
    await start('a');
    await writeFile(file, 'edited');
    await start('b');
    await writeFile(file, 'b');
    expect([await start('c'), await readFile(file, 'utf8')]).toEqual([[], 'c']);
  });

  it('is not written through a link', async () => {
    await start('a');
    await writeFile(join(dir, 'other'), '');
    await rm(file);
    await symlink(join(dir, 'other'), file);
    await expect(updateStoredConfigs(dir, async () => modelWith('b'))).rejects.toThrow(/ELOOP/);
    expect(await readFile(join(dir, 'other'), 'utf8')).toBe('');
  });
});

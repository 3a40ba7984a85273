// Tries the example of every setting on each of its surfaces.
import { existsSync, readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { describe, expect, test } from 'vitest';
import { APP_SETTINGS_PAGE, withAppSettingsTable } from '../../../../docs/generate/app-settings-page.ts';
import { root } from '../../../../docs/generate/root.ts';
import {
  applySettingChanges,
  declaredChanges,
  parseSettingChanges,
  releaseStateOf,
  settingFieldsOf,
  withDeclared,
} from '../../../../src/app/description/apply.ts';
import {
  concealSettings,
  settingChangesOf,
  storedSettingsOf,
} from '../../../../src/app/description/describe.ts';
import { SETTING_ROWS } from '../../../../src/app/description/table.ts';
import { formatRecord, parseRecord } from '../../../../src/app/record.ts';
import { changeSettings } from '../../../../src/app/settings/change.ts';
import { parseCoveyExtension } from '../../../../src/app/settings/extension.ts';
import { clusterFileSchema } from '../../../../src/cli/cluster-file/schema.ts';
import { settingsFieldOf } from '../../../../src/cli/up/request.ts';
import { upCommand } from '../../../../src/cli/up/up.ts';
import { appStateOf, loadKeySettings } from '../../../../src/cluster/app-state.ts';
import { describeHandler } from '../../../../src/handlers/up/describe-handlers.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const caller = { name: 'anna', role: 'admin' } as const;
const context = { caller, tenant: undefined, isClusterTooSmall: false, now: 1 };

function recordOf(name: string) {
  const source = { upload: '', repo: `https://git.example.com/${name}`, branch: 'stable' };
  const settings = changeSettings(undefined, { source, addDomains: [`${name}.example.org`] });
  const placed = { master: 'n2', slave: 'n3', commit: 'a'.repeat(40), deployed_by: caller, created_at: 1 };
  const served = { domains: [`${name}.example.org`], ct: { db: `${name}-db-1` } };
  const named = { repo_url: `covey://apps/${name}`, branch: 'covey-up' };
  return releaseStateOf(name, {
    ...placed,
    ...served,
    ...named,
    settings,
    protection_goal: { replica: true, failover: true },
  }).record;
}

const others = ['postgres', 'redis', 'mail'].map((name) => ({ name, record: recordOf(name) }));
const shop = appStateOf({ name: 'shop', record: recordOf('shop') }, others);

async function describeInCluster({ record, keys }: typeof shop) {
  const kv = fakeKv();
  for (const each of [...others, { name: 'shop', record }])
    kv.write(`app/${each.name}`, formatRecord(each.record));
  for (const [prefix, value] of Object.entries(keys)) if (value) kv.write(`${prefix}shop`, value);
  const deps = { kv, vault: { list: async () => new Map() } };
  const { apps } = await describeHandler(deps)({ app: 'shop', compare: [] }, { signal, caller });
  return { kv, rows: apps[0].rows };
}

describe.each(SETTING_ROWS)('$key', (row) => {
  const { key, example, guide, compose, flag, write, lifetime } = row;
  const given = { [key]: load(example) };

  test('has a guide, a key in a cluster file, and its flag', () => {
    expect(existsSync(`${root}docs/guides/${guide}.md`)).toBe(true);
    expect(clusterFileSchema.parse({ apps: { shop: given } }).apps.shop).toHaveProperty([key]);
    expect(upCommand().options.map(({ flags }) => flags)).toContain(flag?.[0] ?? '--set <key=value>');
  });

  test('can be written in x-covey, unless it selects the compose file or its env files', () => {
    expect(parseCoveyExtension(given).problems).toHaveLength(compose ? 0 : 1);
    expect(compose === undefined).toBe(['source', 'branch', 'path', 'files', 'env-files'].includes(key));
  });

  if (!write) return;
  const change = () =>
    applySettingChanges(shop, parseSettingChanges(settingsFieldOf([`${key}=${example}`])), context);

  test('is changed by the CLI and the API, and is read back as the same change', async () => {
    const changed = await change();
    const stored = { [key]: storedSettingsOf(changed)[key] };
    expect(stored[key]).not.toEqual(storedSettingsOf(shop)[key]);
    const again = await applySettingChanges(shop, parseSettingChanges(JSON.stringify(stored)), context);
    expect(storedSettingsOf(again)).toEqual(storedSettingsOf(changed));
    expect(await applySettingChanges(changed, stored, context)).toBe(changed);
  });

  if (compose === 'first-deploy' || key === 'variables' || key === 'env-files') return;

  test('appears in the history, and in `app show` and the web UI, where it can be changed', async () => {
    const changed = await change();
    expect(settingChangesOf(shop, changed).map((each) => each.key)).toContain(key);
    const shown = (await describeInCluster(changed)).rows.find((each) => each.key === key);
    expect(shown).toMatchObject({ isChangeable: true, items: expect.arrayContaining([expect.any(String)]) });
    const resent = await applySettingChanges(changed, parseSettingChanges(`${key}: ${shown.value}`), context);
    expect(settingChangesOf(changed, resent)).toEqual([]);
  });

  test('comes back from a backup', async () => {
    const changed = await change();
    const saved = parseRecord('shop', formatRecord(changed.record));
    const ownKeys = await loadKeySettings((await describeInCluster(changed)).kv, changed, signal);
    const release = lifetime === 'release' ? { settings: saved.settings, domains: saved.domains } : {};
    const restored = { ...shop, record: { ...shop.record, ...release, ...settingFieldsOf(saved) } };
    const complete = await applySettingChanges(restored, ownKeys, context);
    expect(storedSettingsOf(complete)[key]).toEqual(storedSettingsOf(changed)[key]);
  });
});

test('the reference lists every setting', () => {
  const page = readFileSync(`${root}${APP_SETTINGS_PAGE}`, 'utf8');
  expect(page, 'Run `npm run docs`').toBe(withAppSettingsTable(page));
});

test('no difference and no concealed description has a secret', async () => {
  const secret = 'hunter2-hunter2';
  const changes = {
    variables: { KEY: secret },
    'env-files': { '.env': { A: secret } },
    protect: [{ password: secret }],
  };
  const changed = await applySettingChanges(shop, changes, context);
  const concealed = concealSettings(storedSettingsOf(changed));
  expect(JSON.stringify([concealed, settingChangesOf(shop, changed)])).not.toMatch(/hunter2|scrypt/);
  expect(storedSettingsOf(await applySettingChanges(changed, concealed, context))).toEqual(
    storedSettingsOf(changed),
  );
});

test('a deploy stores only what x-covey has changed, and leaves the changes of commands', async () => {
  async function deploy(state: typeof shop, links: string[]) {
    const declared = await withDeclared(state, { links });
    return await applySettingChanges(declared, declaredChanges(state.record.declared, declared), context);
  }
  const linksOf = ({ record }: typeof shop) => record.links.map(({ app }) => app);
  const first = await deploy(shop, ['postgres:5432']);
  const edited = await applySettingChanges(first, { links: ['postgres:5432', 'mail:25'] }, context);
  expect(linksOf(await deploy(edited, ['postgres:5432']))).toEqual(['postgres', 'mail']);
  expect(linksOf(await deploy(edited, ['redis:6379']))).toEqual(['mail', 'redis']);
});

test('the rules of x-covey are not repeated among the stored settings', async () => {
  const protect = [{ password: 'a long password' }, { site: '/admin' }, { site: '/hook', public: true }];
  const declared = await withDeclared(shop, { protect });
  const deployed = await applySettingChanges(declared, declaredChanges(undefined, declared), context);
  expect([deployed.record.protection?.length, storedSettingsOf(deployed).protect]).toEqual([3, undefined]);
});

test("a tenant cannot link to another owner's app", async () => {
  const linking = applySettingChanges(shop, { links: ['postgres:5432'] }, { ...context, tenant: 'agency' });
  await expect(linking).rejects.toMatchObject({ code: 'not-found' });
});

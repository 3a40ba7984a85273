import { expect, it } from 'vitest';
import { deployDirectory } from '../../../../../src/app/record.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { imageVolumesAction } from '../../../../../src/handlers/apps/deploy/prepare-images.ts';
import type { PlacedDeploy } from '../../../../../src/handlers/apps/deploy/stages.ts';

const settingsOf = (version: string) => appSettingsSchema.parse({ variables: { version, names: [] } });
const ids = { postgres: 'sha256:running' };
const old = { commit: 'running', master: 'n1', deploy_id: 'first', settings: settingsOf('v1') };

it.each<[string, { commit: string; master?: string; newest?: boolean }, object | undefined]>([
  ['reuses the running images for the running commit', { commit: 'running' }, ids],
  ['pulls the images of another commit', { commit: 'other' }, undefined],
  ['pulls the images if the newest are requested', { commit: 'running', newest: true }, undefined],
  ['pulls the images on another node', { commit: 'running', master: 'n2' }, undefined],
])('a deploy with changed variables %s', (_, spec, reuse) => {
  const deploy = {
    operation: { dryRun: false },
    spec: { master: 'n1', ...spec },
    fetch: { folder: '/deploy/shop-second', project: 'shop' },
    settings: settingsOf('v2'),
    old,
    releases: [{ record: old, images: { node: 'n1', ids } }],
  } as unknown as PlacedDeploy;
  const action = imageVolumesAction(deploy);
  expect([action?.kind, action?.reuse]).toEqual(['image-volumes', reuse]);
});

it.each<[string, object, object | undefined]>([
  [
    'applies the policies and keeps the builds',
    { refresh: true },
    { refresh: true, unchanged: { db: 'id' } },
  ],
  ['keeps all images without a source', {}, undefined],
  ['keeps all images if the app moves', { refresh: true, master: 'n2' }, undefined],
  ['applies the policies and builds another commit', { commit: 'other' }, { refresh: true }],
])('a deploy with the same settings %s', (_, more, policy) => {
  const spec = { master: 'n1', commit: 'running', ...more };
  const deploy = {
    operation: { dryRun: false },
    spec,
    commit: spec.commit,
    fetch: { folder: '/deploy/shop-second', project: 'shop' },
    settings: old.settings,
    old,
    live: ['n1', 'n2'],
    releases: [{ record: old, images: { node: 'n1', ids, services: { db: 'id' } } }],
  } as unknown as PlacedDeploy;
  expect(imageVolumesAction(deploy)?.policy).toEqual(policy && { running: ids, ...policy });
});

it.each([
  ['`covey up` has never run', true, undefined],
  ['a preview or a restore has run elsewhere', false, true],
])('a new app from %s', (_, refresh, hasRunElsewhere) => {
  const deploy = {
    operation: { dryRun: false },
    spec: { master: 'n1', commit: 'first', refresh },
    commit: 'first',
    fetch: { folder: '/deploy/shop-first', project: 'shop' },
    settings: settingsOf('v1'),
    releases: [],
  } as unknown as PlacedDeploy;
  expect(imageVolumesAction(deploy)?.policy).toEqual({ running: {}, refresh: true, hasRunElsewhere });
});

it.each([
  [
    'n1',
    { unchanged: { db: 'id' }, before: deployDirectory('/deploy', 'shop', { ...old, deploy_date: '' }) },
  ],
  ['n2', {}],
])(
  'a deploy with changed variables on %s compares its builds only with a release on that node',
  (master, policy) => {
    const deploy = {
      operation: { app: 'shop', dryRun: false },
      spec: { master, commit: 'running' },
      commit: 'running',
      fetch: { folder: '/deploy/shop@second', project: 'shop' },
      settings: settingsOf('v2'),
      old,
      releases: [{ record: old, images: { node: 'n1', ids, services: { db: 'id' } } }],
    } as unknown as PlacedDeploy;
    expect(imageVolumesAction(deploy)?.policy).toEqual({ running: ids, refresh: false, ...policy });
  },
);

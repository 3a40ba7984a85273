import { expect, it } from 'vitest';
import { formerVolumesOf } from '../../../../src/app/former-volumes.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { volumeKeyOf } from '../../../../src/app/settings/data/whole-mounts.ts';
import { actionSchema } from '../../../../src/engine/actions/table.ts';
import { planRestore } from '../../../../src/engine/planner/restore.ts';
import { volumesAt, withNestedChoices } from '../../../../src/handlers/volumes/history/former-choices.ts';
import { assertSnapshotName, formatSnapshotName } from '../../../../src/volumes/snapshot-name.ts';

const MERGED_AT = Date.UTC(2026, 2, 1, 10);
const [BEFORE, AFTER] = [(MERGED_AT - 60_000) * 1000, (MERGED_AT + 60_000) * 1000];
const volumeOf = (path: string, isCode = false) => `shop_${volumeKeyOf({ path, isCode })}`;
const CODE = volumeOf('./app', true);
const [DATA, MEDIA, THUMBS, DB] = ['./data', './data/media', './data/media/thumbs', './app/db.json'].map(
  (path) => volumeOf(path),
) as [string, string, string, string];

const paths = [
  { path: './data/media/thumbs', use: 'data' },
  { path: './data', use: 'data' },
  { path: './data/media', use: 'data' },
  { path: './data/tmp', use: 'cache' },
  { path: './app/db.json', use: 'data', file: 'sqlite' },
];
const record = {
  repo_url: 'https://h/shop',
  branch: 'main',
  master: 'n1',
  slave: 'n2',
  deploy_id: 'id',
  volumes: [CODE, DATA],
  code_volumes: [CODE],
  settings: { whole_mounts: true, paths },
  conversions: [{ volume: DATA, deploy_id: 'id', merged_at: MERGED_AT }],
};
const app = { name: 'shop', index: 5, record: parseRecord('shop', JSON.stringify(record)) };
const snapshots = [
  ...[DATA, MEDIA, THUMBS, DB].map((volume) => formatSnapshotName(volume, BEFORE)),
  ...[CODE, DATA].map((volume) => formatSnapshotName(volume, AFTER)),
];
const available = { snapshots, unfinished: [] };
const choice = (volume: string, at: number) => ({
  volume,
  snapshot: assertSnapshotName(formatSnapshotName(volume, at)),
});

it('each data path inside another volume has a former volume, the outer ones first', () => {
  expect(formerVolumesOf(app)).toEqual([
    { volume: MEDIA, to: { volume: DATA, part: 'media' }, isFile: false },
    { volume: DB, to: { volume: CODE, part: 'files/db.json' }, isFile: true },
    { volume: THUMBS, to: { volume: DATA, part: 'media/thumbs' }, isFile: false },
  ]);
});

it('a time before the conversion selects the former volumes instead of the volume with code', () => {
  expect(volumesAt(app, [CODE, DATA], available, BEFORE)).toEqual([DB, DATA]);
  expect(volumesAt(app, [CODE, DATA], available, AFTER)).toEqual([CODE, DATA]);
});

it('a volume with code that did not exist yet is left as it is, unless nothing else is selected', () => {
  const withoutDb = { ...available, snapshots: snapshots.filter((name) => !name.startsWith(DB)) };
  expect(volumesAt(app, [CODE, DATA], withoutDb, BEFORE)).toEqual([DATA]);
  expect(volumesAt(app, [CODE], withoutDb, BEFORE)).toEqual([CODE]);
});

it('any other volume without an earlier snapshot stays selected, so that the restore fails instead of skipping it', () => {
  const named = volumeOf('./code');
  expect(volumesAt(app, [named, DATA], available, BEFORE)).toEqual([named, DATA]);
});

it.each([
  ['an outer snapshot from before the merge', choice(DATA, BEFORE), [DATA, MEDIA, THUMBS]],
  ['the snapshot of a former volume', choice(MEDIA, BEFORE), [MEDIA, THUMBS]],
  ['a later snapshot', choice(DATA, AFTER), [DATA]],
])('%s is restored with exactly the nested volumes that it lacks', (_, chosen, expected) => {
  expect(withNestedChoices(app, [chosen], available).map(({ volume }) => volume)).toEqual(expected);
});

it('a restore saves the receiving volumes, merges the former ones, and replicates the result', () => {
  const survey = { volumes: [CODE, DATA], images: {}, running: true, replicas: {}, containers: [] };
  const { steps } = planRestore({
    coordinator: 'n3',
    root: '/deploy',
    project: 'shop',
    inMaintenance: false,
    now: MERGED_AT,
    existing: app,
    survey: { ...survey, holds: true, creates: false },
    choices: [DB, DATA, THUMBS, MEDIA].map((volume) => choice(volume, BEFORE)),
    live: ['n1', 'n2'],
  });
  const actionOf = (kind: string) => steps.find(({ action }) => action.kind === kind)?.action;
  expect(actionOf('snapshot')).toMatchObject({ volumes: [DATA, CODE] });
  expect(actionOf('restore')).toMatchObject({
    merges: [MEDIA, DB, THUMBS].map((volume) => ({ snapshot: formatSnapshotName(volume, BEFORE) })),
  });
  expect(actionOf('restore')).toHaveProperty('snapshots', { [DATA]: formatSnapshotName(DATA, BEFORE) });
  expect(actionOf('promote')).toBeUndefined();
  expect(actionOf('keep')).toMatchObject({ volumes: [CODE, DATA] });
  for (const { action } of steps) expect(actionSchema.parse(action)).toEqual(action);
});

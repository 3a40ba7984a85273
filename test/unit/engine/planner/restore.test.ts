import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { actionSchema } from '../../../../src/engine/actions/table.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import { planRestore, planRestoreToVolume } from '../../../../src/engine/planner/restore.ts';
import { planClone, planSnapshot, type VolumePlanInput } from '../../../../src/engine/planner/snapshot.ts';
import {
  chooseNamedSnapshots,
  chooseNewestSnapshots,
} from '../../../../src/engine/planner/snapshot-choice.ts';
import { createdSnapshotsOf } from '../../../../src/engine/runner.ts';
import { assertSnapshotName, formatSnapshotName } from '../../../../src/volumes/snapshot-name.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';
import { aWarning, warningTexts } from '../../../support/warnings.ts';

const NOW = Date.UTC(2026, 2, 1, 10);
const MINUTE_MS = 60_000;
const app = (more: object = {}) => ({
  name: 'shop_master.ddb14',
  index: 5,
  record: parseRecord(
    'shop_master.ddb14',
    JSON.stringify({
      repo_url: 'https://h/shop',
      branch: 'master',
      master: 'n1',
      slave: 'n2',
      deploy_id: 'id',
      volumes: ['shop_db', 'shop_files'],
      ...more,
    }),
  ),
});
const planInput = (more: object = {}, volumes = ['shop_db', 'shop_files']): VolumePlanInput => ({
  coordinator: 'n3',
  root: '/deploy',
  project: 'shop',
  existing: app(more),
  survey: {
    volumes,
    images: { web: 'sha256:1' },
    running: true,
    replicas: {},
    holds: true,
    containers: [],
    creates: false,
  },
  inMaintenance: false,
});
const at = (minutesAgo: number, volume = 'shop_db') =>
  formatSnapshotName(volume, (NOW - minutesAgo * MINUTE_MS) * 1000);
const choice = (name: string) => ({
  volume: assertSnapshotName(name).volume,
  snapshot: assertSnapshotName(name),
});
const choices = [choice(at(12)), choice(at(90, 'shop_files'))];
const ids = ({ steps }: Plan) => steps.map(({ id }) => id);
const actionOf = ({ steps }: Plan, id: string) => steps.find((step) => step.id === id)?.action;
const restore = (given: VolumePlanInput, live = ['n1', 'n2', 'n3']) =>
  planRestore({ ...given, choices, live, now: NOW });

describe('a restore', () => {
  it('stops the app, saves and replaces the data, starts it, and replicates after the commit', () => {
    const plan = restore(planInput());
    expect(ids(plan)).toEqual([
      'stop@n1',
      'snapshot@n1',
      'restore@n1',
      'start@n1',
      'health@n1',
      'commit@n3',
      'promote@n1',
      'send@n1',
    ]);
    expect(plan.steps.filter(({ afterCommit }) => afterCommit).map(({ id }) => id)).toEqual([
      'promote@n1',
      'send@n1',
    ]);
    expect(actionOf(plan, 'snapshot@n1')).toEqual({
      kind: 'snapshot',
      volumes: ['shop_db', 'shop_files'],
      label: 'before-restore',
      project: 'shop',
    });
    expect(actionOf(plan, 'restore@n1')).toEqual({
      kind: 'restore',
      project: 'shop',
      snapshots: { shop_db: at(12), shop_files: at(90, 'shop_files') },
      kept: {},
      from: 'snapshot@n1',
      present: ['shop_db', 'shop_files'],
    });
    expect(actionOf(plan, 'stop@n1')).toMatchObject({
      folder: '/deploy/shop_master.ddb14-id',
      running: true,
    });
    expect(actionOf(plan, 'send@n1')).toMatchObject({ to: 'n2', from: 'promote@n1' });
    expect(plan.restores).toEqual([at(12), at(90, 'shop_files')]);
    for (const { action } of plan.steps) expect(actionSchema.parse(action)).toEqual(action);
  });

  it('is refused for a snapshot from before other volumes were merged into its volume', () => {
    const merged = (minutesAgo: number) =>
      planInput({
        conversions: [{ volume: 'shop_files', deploy_id: 'd', merged_at: NOW - minutesAgo * MINUTE_MS }],
      });
    expect(() => restore(merged(60))).toThrow('lacks the nested directories');
    expect(restore(merged(120)).restores).toHaveLength(2);
  });

  it('keeps the container names of an app that Compose 1 created', () => {
    const plan = restore(planInput({ ct: { web: 'shop_web_1' } }));
    for (const id of ['stop@n1', 'start@n1']) expect(actionOf(plan, id)).toMatchObject({ underscores: true });
    for (const { action } of plan.steps) expect(actionSchema.parse(action)).toEqual(action);
  });

  it('warns about the age of each snapshot, and says where the current data is saved', () => {
    expect(warningTexts(restore(planInput()).warnings)).toEqual([
      `Volume shop_db is restored from snapshot ${at(12)}, which is 12 min old.`,
      `Volume shop_files is restored from snapshot ${at(90, 'shop_files')}, which is 90 min old.`,
      'The current data is saved as safety snapshots named VOLUME@TIME@+before-restore. covey never restores them automatically. To get that data back, find the times with `covey snapshot list shop_master.ddb14`, and run `covey snapshot restore shop_master.ddb14 --snapshot shop_db@TIME@+before-restore --snapshot shop_files@TIME@+before-restore`.',
    ]);
  });

  it('of the newest snapshots names the automatic ones, and explains how to choose earlier ones', () => {
    const manual = formatSnapshotName('shop_files', (NOW - 90 * MINUTE_MS) * 1000 - 1);
    const newest = { choices: [choice(at(12)), choice(manual)], usesNewest: true };
    const { warnings } = planRestore({ ...planInput(), ...newest, live: ['n1', 'n2'], now: NOW });
    const fix =
      'A snapshot from after a mistake contains that mistake. To choose an earlier one, run `covey snapshot list shop_master.ddb14`, and restore with `--at TIME` or `--snapshot NAME`.';
    expect(warningTexts(warnings).slice(0, 2)).toEqual([
      `Volume shop_db is restored from snapshot ${at(12)}, which is 12 min old. It is the newest snapshot, and covey took it automatically. ${fix}`,
      `Volume shop_files is restored from snapshot ${manual}, which is 90 min old. It is the newest snapshot. ${fix}`,
    ]);
  });

  it('sends nothing if the slave is down, absent or not replicated to, and warns if it is down', () => {
    const slaveDown = restore(planInput(), ['n1', 'n3']);
    expect(ids(slaveDown)).not.toContain('send@n1');
    expect(slaveDown.warnings.at(-1)).toEqual(aWarning('replica-outdated', { node: 'n2' }));
    for (const more of [
      { slave: null },
      { schedules: ['shop_db', 'shop_files'].map((volume) => ({ volume, replicate: 'off' })) },
    ]) {
      const plan = restore(planInput(more), ['n1', 'n3']);
      expect([ids(plan).at(-1), plan.warnings.length]).toEqual(['promote@n1', 3]);
    }
  });

  it('recreates a missing volume without a safety snapshot', () => {
    const plan = restore(planInput({}, []));
    expect(ids(plan)).not.toContain('snapshot@n1');
    expect(actionOf(plan, 'restore@n1')).toMatchObject({ from: '', present: [] });
  });

  it('to another volume does not stop the app', () => {
    const to = (volumes: string[]) =>
      planRestoreToVolume({
        ...planInput({}, volumes),
        choices,
        choice: choice(at(12)),
        to: 'rescue',
        live: ['n1'],
        now: NOW,
      });
    const fresh = to(['shop_db']);
    expect(ids(fresh)).toEqual(['restore@n1', 'commit@n3']);
    expect(actionOf(fresh, 'restore@n1')).toMatchObject({
      project: '',
      snapshots: { rescue: at(12) },
      present: [],
    });
    expect(fresh.warnings).toEqual([aWarning('volume-restored', { volume: 'rescue', subject: at(12) })]);
    const overwriting = to(['shop_db', 'rescue']);
    expect(ids(overwriting)).toEqual(['snapshot@n1', 'restore@n1', 'commit@n3']);
    expect(overwriting.warnings[1]).toEqual(aWarning('safety-snapshot', { volume: 'rescue' }));
  });
});

describe('a snapshot', () => {
  const plan = (stop: boolean, running = true) => {
    const given = planInput();
    const survey = { ...given.survey, running };
    return planSnapshot({ ...given, survey, volumes: ['shop_db'], stop });
  };

  it('of a running app has no step to undo', () => {
    expect(ids(plan(false))).toEqual(['keep@n1', 'commit@n3']);
  });

  it('stops and restarts the app on request, unless it is stopped already', () => {
    expect(ids(plan(true))).toEqual(['stop@n1', 'keep@n1', 'start@n1', 'health@n1', 'commit@n3']);
    expect(ids(plan(true, false))).toEqual(['keep@n1', 'commit@n3']);
  });

  it('is named in the outcome, as are the safety snapshots of a restore', () => {
    const snapshotResults = new Map([['keep@n1', { snapshots: { shop_db: 'a@1' } }]]);
    expect(createdSnapshotsOf(plan(false), snapshotResults)).toEqual(['a@1']);
    const safetyResults = new Map([['snapshot@n1', { snapshots: { shop_db: 'a@2@+before-restore' } }]]);
    expect(createdSnapshotsOf(restore(planInput()), safetyResults)).toEqual(['a@2@+before-restore']);
  });
});

it('a clone is one step plus the commit', () => {
  const plan = planClone({ ...planInput(), volume: 'shop_db', to: 'trial' });
  expect(ids(plan)).toEqual(['clone@n1', 'commit@n3']);
});

it('undoing a keep or clone step does nothing', () => {
  const { undo } = actionsWith({ dockerConfig: '' } as StepFakes);
  const options = {
    signal: new AbortController().signal,
    report: () => undefined,
    mandate: { app: 'shop', fence: 1, operation: 'o' },
  };
  return Promise.all([
    undo({ kind: 'keep', volumes: ['shop_db'] }, undefined, options),
    undo({ kind: 'clone', volume: 'shop_db', to: 'trial' }, undefined, options),
  ]);
});

describe('choosing snapshots', () => {
  const onMaster = (snapshots: string[], unfinished: string[] = []) => ({
    node: 'n1',
    snapshots,
    unfinished,
  });

  it('by time selects the newest plain snapshot at or before that time', async () => {
    const entry = fc.record({
      at: fc.integer({ min: 0, max: 1_000_000 }),
      label: fc.constantFrom(undefined, 'before-restore'),
      volume: fc.constantFrom('shop_db', 'shop_db2'),
    });
    await fc.assert(
      fc.property(fc.array(entry), fc.option(fc.integer({ min: -1, max: 1_000_001 })), (entries, until) => {
        const names = entries.map(({ at, label, volume }) => formatSnapshotName(volume, at, label));
        const good = entries
          .filter(
            ({ at, label, volume }) => volume === 'shop_db' && !label && (until === null || at <= until),
          )
          .map(({ at }) => at);
        const choose = () => chooseNewestSnapshots(['shop_db'], onMaster(names), until);
        if (good.length === 0) expect(choose).toThrow(/^No live node has a snapshot of volume shop_db/);
        else expect(choose()).toEqual([choice(formatSnapshotName('shop_db', Math.max(...good)))]);
      }),
    );
  });

  it('by time fails with the time and all volumes that have no snapshot', () => {
    expect(() =>
      chooseNewestSnapshots(['shop_db', 'a', 'b'], onMaster([at(1)]), (NOW - MINUTE_MS) * 1000),
    ).toThrow('No live node has a snapshot of volumes a, b from 2026-03-01T09:59:00.000Z or earlier.');
  });

  it.each<[string, string[], object]>([
    [
      'an invalid name',
      ['../x'],
      { code: 'invalid', message: expect.stringContaining('is not a snapshot name') },
    ],
    ['a name that contains a path', ['shop_db@2026/../../x'], { code: 'invalid' }],
    [
      'a snapshot of another app',
      [at(1, 'other_db')],
      {
        code: 'refused',
        message: `Snapshot ${at(1, 'other_db')} does not belong to a replicated volume of the app.`,
      },
    ],
    [
      'a partly received snapshot',
      [at(5)],
      {
        code: 'refused',
        message: `Snapshot ${at(5)} is incomplete: it is still writable, so it was only partly received.`,
      },
    ],
    [
      'a part of an initial transfer',
      [`${at(1)}@+part-257-40`],
      {
        code: 'refused',
        message: `Snapshot ${at(1)}@+part-257-40 is incomplete: it is part of an initial transfer that was interrupted.`,
      },
    ],
    [
      'a snapshot that does not exist',
      [at(9)],
      { code: 'not-found', message: `No live node has snapshot ${at(9)}.` },
    ],
    [
      'two snapshots of one volume',
      [at(1), at(2)],
      { code: 'invalid', message: 'More than one snapshot of volume shop_db was specified.' },
    ],
  ])('by name rejects %s', (_, requested, error) => {
    const all = onMaster([at(1), at(2), at(1, 'other_db')], [at(5)]);
    const choose = async () => chooseNamedSnapshots(requested, all, (volume) => volume.startsWith('shop_'));
    return expect(choose()).rejects.toMatchObject(error);
  });

  it('by name accepts a safety snapshot', () => {
    const name = `${at(1)}@+before-restore`;
    expect(chooseNamedSnapshots([name], onMaster([name]), () => true)).toEqual([choice(name)]);
  });
});

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../src/app/record.ts';
import type { Release } from '../../../src/app/release.ts';
import type { PastRelease } from '../../../src/app/releases.ts';
import { changeSettings } from '../../../src/app/settings/change.ts';
import type { ExistingRecord } from '../../../src/cluster/records.ts';
import type { Action, ActionKind, Plan } from '../../../src/engine/plan.ts';
import { planDeploy } from '../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../src/engine/planner/deploy-input.ts';
import { assertSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import { aWarning, warningTexts } from '../../support/warnings.ts';

const NOW = Date.UTC(2026, 2, 1, 12);
const identity = { repoUrl: 'r', branch: 'b', name: 'shop', project: 'shop' };
const oldSnapshot = (volume: string) => `${volume}@2026-03-01T10:00:00.000000`;

const record = (id: string, volumes: string[], slave: string | null): AppRecord => ({
  ...parseRecord('shop', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', slave })),
  deploy_id: id,
  deploy_date: id === 'old' ? '2026-02-01T100000.000000' : '2026-03-01T100000.000000',
  commit: `${id}56789abcdef`,
  volumes,
});

interface Case {
  /**
   * The volumes of the current release. `target` has the target release's, and `held` the node's.
   */
  present?: string[];
  target?: string[];
  held?: string[];
  /** The volumes for which the target release has a snapshot. */
  kept?: string[];
  slave?: string | null;
  live?: string[];
  codeOnly?: boolean;
  /** Volume -> the snapshot taken when the target release was replaced. */
  ended?: Record<string, string>;
  images?: DeployInput['images'];
}

function input(each: Case = {}): DeployInput & { existing: ExistingRecord } {
  const { present = ['db'], target = ['db'], held = present, kept = ['db'], slave = null } = each;
  const {
    live = ['n1', 'n2', 'n4'],
    codeOnly = false,
    images = { node: 'n1', ids: { web: 'sha256:old' } },
    ended = {},
  } = each;
  const past: PastRelease = {
    record: record('old', target, slave),
    images: { node: 'n1', ids: { web: 'sha256:old' } },
    ended: { at: NOW, snapshots: ended },
  };
  const volume = (full: string) => ({ short: full, full, driver: 'ours', replicated: true, labels: {} });
  return {
    coordinator: 'n4',
    identity,
    releaseDir: '/deploy/shop-next',
    root: '/deploy',
    existing: { name: 'shop', record: record('new', present, slave), index: 5 },
    record: record('next', target, slave),
    release: { commit: 'old56789abcdef', volumes: target.map(volume), warnings: [] as string[] } as Release,
    survey: {
      volumes: held,
      images: { web: 'sha256:new' },
      running: true,
      replicas: {},
      holds: true,
      containers: [],
      creates: false,
    },
    inMaintenance: false,
    additionalSurveys: {},
    releases: [past],
    target: past,
    data: codeOnly
      ? { from: 'volumes' }
      : {
          from: 'snapshots',
          choices: kept
            .filter((full) => target.includes(full))
            .map((full) => ({ volume: full, snapshot: assertSnapshotName(oldSnapshot(full)) })),
        },
    oldSurvey: undefined,
    update: false,
    images,
    insecure: false,
    live,
    now: NOW,
  };
}
const plan = (each?: Case) => planDeploy(input(each));
const ids = ({ steps }: Plan) => steps.map(({ id }) => id);
const actionOf = <K extends ActionKind>({ steps }: Plan, id: `${K}@${string}`) =>
  steps.find((step) => step.id === id)?.action as Extract<Action, { kind: K }> | undefined;

describe('a rollback', () => {
  it('updates one node at a time without holding requests if all sites run on several nodes', () => {
    const one = input({ codeOnly: true });
    const balanced = { nodes: ['n1', 'n2'], services: ['web'], hosts: ['a.example.com'] };
    const at = (record: AppRecord) => ({ ...record, balanced, domains: ['a.example.com'] });
    const all = planDeploy({
      ...one,
      record: at(one.record),
      existing: { ...one.existing, record: at(one.existing.record) },
      additionalSurveys: { n2: { ...one.survey, answers: { http: true, https: true } } },
      survey: { ...one.survey, running: true },
    });
    const steps = ids(all);
    expect(steps.slice(0, steps.indexOf('commit@n4')).filter((id) => id !== 'snapshot@n1')).toEqual([
      ...['build@n1', 'check@n1', 'fetch@n2', 'build@n2'],
      ...['balance-out@n2', 'stop@n2', 'start@n2', 'health@n2', 'balance-in@n2'],
      ...['balance-out@n1', 'stop@n1', 'start@n1', 'health@n1', 'register@n1', 'balance-in@n1'],
    ]);
    expect(steps).toContain('clear@n2');
  });

  it('without data uses start-first, like a deploy', () => {
    const one = input({ present: [], target: [], kept: [] });
    const ct = { web: 'shop-web-1' };
    const web = { service: 'web', name: 'shop-web-1', image: 'web' };
    const containers = [{ ...web, id: 'new-id', spare: true, lasting: true }];
    const all = planDeploy({
      ...one,
      record: { ...one.record, ct },
      existing: { ...one.existing, record: { ...one.existing.record, ct } },
      release: {
        ...one.release,
        containers: ct,
        swap: { services: ['web'], kept: [], changed: [], asked: false },
      },
      survey: { ...one.survey, containers },
    });
    expect(ids(all)).toEqual([
      ...['build@n1', 'check@n1', 'beside@n1', 'health@n1', 'register@n1', 'stand-in@n1'],
      ...['commit@n4', 'acknowledge@n4', 'retire@n1', 'clear@n1', 'prune@n1'],
    ]);
    expect(all.sources?.data).toEqual({ from: '', snapshots: {} });
  });

  it.each([
    [
      "is start-first if the other services run the target's images",
      { node: 'n1', ids: { web: 'sha256:old', db: 'sha256:db' } },
      true,
    ],
    ["is start-first if the target's images no longer exist", null, true],
    [
      "stops the app if another service's image differs",
      { node: 'n1', ids: { web: 'sha256:old', db: 'sha256:before' } },
      false,
    ],
  ])('of the code only %s', (_, images, isStartFirst) => {
    const one = input({ codeOnly: true, kept: [], images });
    const container = (service: string) => {
      const fields = { id: service, service, name: `shop-${service}-1`, image: service };
      return { ...fields, spare: service === 'web', lasting: true };
    };
    const all = planDeploy({
      ...one,
      release: { ...one.release, swap: { services: ['web'], kept: ['db'], changed: [], asked: true } },
      survey: {
        ...one.survey,
        images: { web: 'sha256:new', db: 'sha256:db' },
        containers: [container('web'), container('db')],
      },
    });
    expect(ids(all).includes('beside@n1')).toBe(isStartFirst);
    const build = all.steps.find(({ id }) => id === 'build@n1')?.action;
    if (isStartFirst) expect(build).toMatchObject({ services: ['web'] });
    if (isStartFirst) expect(all.sources?.data).toEqual({ from: 'keep@n1', snapshots: {} });
    else
      expect(warningTexts(all.warnings).join('\n')).toContain('the target release has another image of db');
  });

  it('snapshots the current data, restores code and data, and sends the restored data to the slave', () => {
    const all = plan({ slave: 'n2' });
    expect(ids(all)).toEqual([
      'fetch@n2',
      'build@n1',
      'check@n1',
      'stop@n1',
      'snapshot@n1',
      'snapshot-safety@n1',
      'restore@n1',
      'start@n1',
      'health@n1',
      'register@n1',
      'commit@n4',
      'acknowledge@n4',
      'promote@n1',
      'send@n1',
      'clear@n1',
      'clear@n2',
      'prune@n1',
      'build-ready@n2',
      'prune-ready@n2',
    ]);
    expect(actionOf(all, 'build@n1')).toMatchObject({
      images: { web: 'sha256:new' },
      reuse: { web: 'sha256:old' },
    });
    expect(actionOf(all, 'restore@n1')).toMatchObject({
      snapshots: { db: oldSnapshot('db') },
      from: 'snapshot-safety@n1',
    });
    expect(actionOf(all, 'send@n1')).toMatchObject({ volumes: ['db'], to: 'n2', from: 'promote@n1' });
    expect(actionOf(all, 'prune@n1')?.keep).toEqual(['sha256:old', 'sha256:new']);
    expect(all).toMatchObject({ operation: 'rollback', target: 'old', current: 'new' });
    expect(all.sources).toEqual({ images: 'build@n1', data: { from: 'snapshot@n1', snapshots: {} } });
  });

  it('of the code only snapshots the data, but does not restore it', () => {
    const all = plan({ codeOnly: true, slave: 'n2' });
    expect(ids(all)).toContain('snapshot@n1');
    for (const id of ['restore@n1', 'promote@n1', 'send@n1']) expect(ids(all)).not.toContain(id);
    expect(all.warnings).toContainEqual(
      aWarning('volume-skipped', { message: expect.stringContaining('must be able to read it') }),
    );
    const gone = plan({ codeOnly: true, present: [], target: ['db'], ended: { db: oldSnapshot('db') } });
    expect(gone.warnings).toContainEqual(
      aWarning('volume-starts-empty', {
        volume: 'db',
        fix: expect.stringContaining(`covey snapshot restore shop --snapshot ${oldSnapshot('db')}`),
      }),
    );
  });

  it('rebuilds missing images with a warning', () => {
    const all = plan({ images: null });
    expect(actionOf(all, 'build@n1')?.reuse).toEqual({});
    expect(all.warnings.at(-1)).toEqual(aWarning('images-rebuilt', { node: 'n1' }));
  });

  it('names both releases and the data that is lost', () => {
    expect(
      warningTexts(
        plan({ present: ['db', 'new'], target: ['db', 'odd'], held: ['db', 'new', 'odd'] }).warnings,
      ),
    ).toEqual([
      'shop is rolled back from new56789ab (deployed 2026-03-01T10:00:00Z) to old56789ab (deployed 2026-02-01T10:00:00Z).',
      `Volume db is restored from snapshot ${oldSnapshot('db')}, which is 2 h old. The app loses the writes since 2026-03-01T10:00:00.000Z. The current data is saved in safety snapshots named VOLUME@TIME@+before-rollback. To get it back, run \`covey rollback shop\` again.`,
      'Volume odd is not rolled back with the release: it keeps its current data.',
      'Volume new is not declared by the target release, so it is removed. A snapshot of it stays.',
    ]);
  });

  it('names an upload by its date, because its user does not know its commit', () => {
    const one = input();
    const settings = changeSettings(undefined, {});
    one.existing.record.settings = { ...settings, source: { kind: 'upload', commit: 'new56789abcdef' } };
    expect(warningTexts(planDeploy(one).warnings)[0]).toBe(
      'shop is rolled back from the release of 2026-03-01T10:00:00Z to old56789ab (deployed 2026-02-01T10:00:00Z).',
    );
  });

  it.each([
    ['tags', 'docker.io/library/ghost:6', 'ghost:6', 'ghost:5'],
    ['digests', 'ghost:5', 'ghost:5@sha256:bbbbbbbbbbbb', 'ghost:5@sha256:aaaaaaaaaaaa'],
  ])('names the pulled images that differ by their %s', (_, name, from, to) => {
    const one = input();
    const settings = changeSettings(undefined, { source: { upload: 'a'.repeat(40) } });
    const releaseOf = (base: AppRecord, image: string, id: string) => ({
      record: { ...base, settings },
      ended: null,
      images: {
        node: 'n1',
        ids: { [image]: id, 'mysql:8': 'db', 'shop-job': `job-${id}` },
        services: { web: id, db: 'db', job: `job-${id}` },
        origins: {
          [id]: { [image]: `sha256:${id.repeat(64)}` },
          db: { 'mysql:8': '' },
          [`job-${id}`]: { [`base:${id}`]: '' },
        },
      },
    });
    const [target, current] = [
      releaseOf(one.target.record, 'ghost:5', 'a'),
      releaseOf(one.existing.record, name, 'b'),
    ];
    const existing = { ...one.existing, record: current.record };
    expect(
      warningTexts(planDeploy({ ...one, existing, target, releases: [target, current] }).warnings)[0],
    ).toBe(
      `shop is rolled back from ${from} (deployed 2026-03-01T10:00:00Z) to ${to} (deployed 2026-02-01T10:00:00Z).`,
    );
  });

  it('restores a volume that the current release no longer has', () => {
    const all = plan({ present: [], target: ['db', 'empty'], held: [] });
    expect(actionOf(all, 'restore@n1')?.present).toEqual([]);
    expect(actionOf(all, 'start@n1')?.newVolumes).toEqual(['empty']);
    expect(warningTexts(all.warnings)).toContain(
      `Volume db is restored from snapshot ${oldSnapshot('db')}, which is 2 h old.`,
    );
    expect(warningTexts(all.warnings)).toContain(
      'Volume empty does not exist, so the release starts with an empty one.',
    );
  });

  it('skips a slave that is down, and warns about the consequences', () => {
    const all = plan({ slave: 'n2', live: ['n1', 'n4'] });
    expect(ids(all).filter((id) => id.endsWith('@n2'))).toEqual([]);
    expect(all.warnings.slice(-2)).toEqual([
      aWarning('replica-outdated', { node: 'n2' }),
      aWarning('slave-down', { node: 'n2' }),
    ]);
  });

  it('of an app without volumes takes and restores no snapshots', () => {
    expect(ids(plan({ present: [], target: [], kept: [] }))).toEqual(
      'build@n1 check@n1 stop@n1 start@n1 health@n1 register@n1 commit@n4 acknowledge@n4 clear@n1 prune@n1'.split(
        ' ',
      ),
    );
  });
});

it('every rollback snapshots each volume before it replaces or removes it', async () => {
  const names = fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'd'));
  const cases = fc.record({
    present: names,
    target: names,
    held: names,
    kept: names,
    slave: fc.constantFrom(null, 'n2', 'n3'),
    codeOnly: fc.boolean(),
  });
  await fc.assert(
    fc.property(cases, (each) => {
      const { steps } = plan(each);
      const kept = steps.findIndex(({ action }) => action.kind === 'snapshot');
      const volumes = actionOf({ steps } as Plan, 'snapshot@n1')?.volumes ?? [];
      for (const [at, { action, afterCommit }] of steps.entries()) {
        if (action.kind === 'restore') {
          expect(kept).toBeGreaterThan(steps.findIndex(({ action: other }) => other.kind === 'stop'));
          expect(at).toBeGreaterThan(kept);
          for (const volume of Object.keys(action.snapshots)) expect(volumes).toContain(volume);
          const discarded = Object.keys(action.snapshots).filter((volume) => each.held.includes(volume));
          expect(action.from).toBe(discarded.length > 0 ? 'snapshot-safety@n1' : 'snapshot@n1');
          const saved = actionOf({ steps: steps.slice(0, at) } as Plan, action.from)?.volumes;
          expect(saved).toEqual(expect.arrayContaining(discarded));
        }
        if (action.kind === 'clear') {
          expect(afterCommit).toBe(true);
          for (const volume of action.volumes) expect(volumes).toContain(volume);
        }
      }
      expect(new Set(steps.map(({ id }) => id)).size).toBe(steps.length);
    }),
  );
});

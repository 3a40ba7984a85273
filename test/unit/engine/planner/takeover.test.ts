import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { planDestroy } from '../../../../src/engine/planner/destroy.ts';
import { aWarning } from '../../../support/warnings.ts';
import { type App, actionOf, type Case, full, identity, ids, input, plan, record } from './cases.ts';

describe('a failover', () => {
  const lost: Case = {
    before: { master: 'n1', slave: 'n2', volumes: ['a', 'gone'], urls: ['http://a'] },
    after: { master: 'n2', slave: 'n3', volumes: ['a', 'new'], urls: ['http://a'] },
    live: ['n2', 'n3', 'n4'],
    replicas: ['a', 'gone'],
    coordinator: 'n4',
  };

  it('has no step on the old master, and starts from the replicas', () => {
    const all = plan(lost);
    expect(all.steps.filter(({ node }) => node === 'n1')).toEqual([]);
    expect(ids(all)).toEqual([
      'fetch@n3',
      'build@n2',
      'check@n2',
      'adopt@n2',
      'start@n2',
      'health@n2',
      'register@n2',
      'commit@n4',
      'acknowledge@n4',
      'clear@n2',
      'build-ready@n3',
    ]);
    const [a] = full(['a']);
    expect(actionOf(all, 'adopt@n2')).toMatchObject({
      volumes: [a],
      snapshots: { [`${a}`]: `${a}@then` },
      from: '',
      present: [],
    });
    expect(actionOf(all, 'start@n2')?.newVolumes).toEqual(full(['new']));
  });

  it.each([
    ['the running commit', '0123456789abcdef', false, true],
    ['another commit', 'fedcba', false, undefined],
    ['a commit with update.sh', '0123456789abcdef', true, undefined],
  ])('of %s tolerates unhealthy services only if no new code runs', (_, commit, update, isFailover) => {
    const deploy = input({ ...lost, update });
    const existing = deploy.existing && { ...deploy.existing, record: { ...deploy.existing.record, commit } };
    const all = planDeploy({ ...deploy, existing });
    expect(actionOf(all, 'start@n2')?.isFailover).toBe(isFailover);
    expect(actionOf(all, 'health@n2')?.isFailover).toBe(isFailover);
  });

  it('warns about the age of the replicas, the old master and dropped volumes', () => {
    const [a, gone] = full(['a', 'gone']);
    expect(plan(lost).warnings).toEqual([
      aWarning('failover-data-loss', {
        volume: a,
        node: 'n2',
        subject: `${a}@then`,
        message: expect.stringContaining('is 1 h old'),
      }),
      aWarning('failover-old-master', { node: 'n1' }),
      aWarning('volume-removed', { volume: gone }),
    ]);
  });

  it('warns about non-replicated volumes, which are lost with the old master', () => {
    const [cache] = full(['cache']);
    expect(plan({ ...lost, after: { ...lost.after, local: ['cache'] } }).warnings).toContainEqual(
      aWarning('volume-not-moved', { volume: cache }),
    );
  });

  it('warns if the new master is not the slave', () => {
    const all = plan({
      ...lost,
      before: { ...lost.after, master: 'n1', slave: 'n3' },
      replicas: ['a', 'new'],
    });
    expect(all.warnings).toContainEqual(aWarning('failover-other-replica', { node: 'n3' }));
    expect(plan(lost).warnings).not.toContainEqual(aWarning('failover-other-replica'));
  });

  it('lists the live volumes on the new master, so that they are saved and restored by an undo', () => {
    expect(actionOf(plan({ ...lost, held: full(['a']) }), 'adopt@n2')?.present).toEqual(full(['a']));
  });

  it('of an app without volumes only starts the app on the new master', () => {
    const all = plan({ before: { master: 'n1' }, after: { master: 'n2' }, live: ['n2'], replicas: [] });
    expect(ids(all)).not.toContain('adopt@n2');
    expect(ids(all)).toContain('start@n2');
  });
});

describe('a destroy', () => {
  const surveyOf = (app: App) => ({
    volumes: full(app.volumes),
    images: {},
    running: true,
    replicas: {},
    containers: [],
    holds: true,
    creates: true,
  });
  const destroy = (
    app: App,
    live: string[],
    { lost = false, outside }: { lost?: boolean; outside?: AppRecord['outside'] } = {},
  ) =>
    planDestroy({
      coordinator: 'n4',
      root: '/deploy',
      project: identity.project,
      existing: { name: identity.name, record: { ...record(app, 'old'), outside }, index: 5 },
      live,
      survey: lost ? null : surveyOf(app),
    });
  const app: App = { master: 'n1', slave: 'n2', volumes: ['a'], urls: ['http://a'] };

  it('spares external volumes, even if their names look anonymous', () => {
    const external = [{ name: 'c'.repeat(64), use: 'alone' as const }];
    const cleared = (outside?: AppRecord['outside']) =>
      actionOf(destroy(app, ['n1'], { outside }), 'clear@n1');
    expect(cleared({ volumes: [], external, networks: [], folders: [] })).toMatchObject({
      spared: ['c'.repeat(64)],
      unnamed: true,
    });
    expect(cleared()?.unnamed).toBeUndefined();
  });

  it('warns of each volume that is deleted without a snapshot', () => {
    const outside = { volumes: ['cache', 'shared', 'per-node'], external: [], networks: [], folders: [] };
    const balanced = { nodes: ['n1'], services: ['web'], hosts: [], volumes: ['per-node'] };
    const [hidden = ''] = full(['a']);
    const { warnings } = planDestroy({
      coordinator: 'n4',
      root: '/deploy',
      project: identity.project,
      live: ['n1', 'n2'],
      existing: { name: identity.name, record: { ...record(app, 'old'), outside, balanced }, index: 5 },
      protectedVolumes: ['shared'],
      survey: {
        ...surveyOf(app),
        unnamed: ['db:/data'],
        outsideStore: { [hidden]: { driver: 'local', isPlain: true } },
      },
    });
    expect(warnings).toEqual([
      aWarning('volume-deleted', { volume: 'cache' }),
      aWarning('volume-deleted', { volume: hidden }),
      aWarning('volume-deleted', { subject: 'db:/data' }),
      aWarning('safety-snapshot'),
    ]);
  });

  it('states that the snapshots stay, if the app has replicated volumes', () => {
    const outside = { volumes: [], external: [], networks: [], folders: [] };
    expect(destroy(app, ['n1', 'n2'], { outside }).warnings).toEqual([
      aWarning('safety-snapshot', {
        message: `The snapshots of ${identity.name} stay on the nodes, including the last state of each replicated volume.`,
        fix: `To delete them afterwards, run \`covey snapshot remove ${identity.name} --all\`.`,
      }),
    ]);
    expect(destroy({ ...app, volumes: [] }, ['n1', 'n2'], { outside }).warnings).toEqual([]);
  });

  it('skips a lost master, and warns that it is not cleaned up', () => {
    const all = destroy(app, ['n3', 'n2'], { lost: true });
    expect(ids(all)).toEqual(['commit@n4', 'acknowledge@n4', 'clear@n2', 'clear@n3', 'prune@n2', 'prune@n3']);
    expect(all.warnings).toEqual([aWarning('safety-snapshot'), aWarning('node-not-cleaned', { node: 'n1' })]);
  });

  it('stops the app, deletes the record, then cleans up every live node', () => {
    const all = destroy(app, ['n3', 'n1', 'n2']);
    expect(ids(all)).toEqual([
      'stop@n1',
      'register@n1',
      'commit@n4',
      'acknowledge@n4',
      'clear@n1',
      'clear@n2',
      'clear@n3',
      'prune@n1',
      'prune@n2',
      'prune@n3',
    ]);
    // The record does not list the volumes that are not replicated.
    expect(all.warnings).toEqual([aWarning('volume-deleted'), aWarning('safety-snapshot')]);
    for (const node of ['n1', 'n2', 'n3'] as const) {
      expect(actionOf(all, `clear@${node}`)).toMatchObject({
        everything: true,
        volumes: full(['a']),
        folder: '',
      });
    }
    expect(actionOf(all, 'register@n1')).toMatchObject({ urls: null, before: ['http://a'] });
  });

  it('skips a dead slave with a warning', () => {
    const all = destroy(app, ['n1', 'n4']);
    expect(ids(all).filter((id) => id.startsWith('clear'))).toEqual(['clear@n1', 'clear@n4']);
    expect(all.warnings).toEqual([
      aWarning('volume-deleted'),
      aWarning('safety-snapshot'),
      aWarning('node-not-cleaned', { node: 'n2' }),
    ]);
  });
});

describe('an automatic failover', () => {
  const fence = { kind: 'fence', holder: 'n1', incarnation: 'x', counter: 3, notBefore: 0 } as const;
  const lost: Case = {
    before: { master: 'n1', slave: 'n2', volumes: ['a'], takeover: true },
    after: { master: 'n2', volumes: ['a'], takeover: true },
    live: ['n2', 'n3', 'n4'],
    replicas: ['a'],
    coordinator: 'n2',
    fence,
  };

  it("revokes the old master's lease before it changes the data or starts the app", () => {
    const all = plan(lost);
    expect(ids(all).slice(0, 5)).toEqual(['build@n2', 'check@n2', 'fence@n2', 'adopt@n2', 'start@n2']);
    expect(actionOf(all, 'fence@n2')).toEqual(fence);
  });

  it('pulls only missing images', () => {
    expect(actionOf(plan(lost), 'build@n2')?.missing).toBe(true);
    const { fence: _, ...manual } = lost;
    expect(actionOf(plan(manual), 'build@n2')?.missing).toBeUndefined();
  });
});

describe('a slave', () => {
  const deployed = (takeover: boolean, live?: string[]): Case => ({
    before: { master: 'n1', slave: 'n2', volumes: ['a'] },
    after: { master: 'n1', slave: 'n2', volumes: ['a'], takeover },
    ...(live && { live }),
  });

  it.each([true, false])('gets the images after the commit (automatic failover: %s)', (isAutomatic) => {
    const all = plan(deployed(isAutomatic));
    expect(ids(all).indexOf('build-ready@n2')).toBeGreaterThan(ids(all).indexOf('commit@n4'));
    const { action, title } = all.steps.find(({ id }) => id === 'build-ready@n2') ?? {};
    expect(title).toBe('copy the images from n1');
    expect(action).toMatchObject({ kind: 'build', from: 'build@n1', giver: 'n1' });
    expect(action).not.toHaveProperty('services');
  });

  it('gets no images while it is down', () => {
    expect(ids(plan(deployed(true, ['n1', 'n3', 'n4'])))).not.toContain('build-ready@n2');
  });
});

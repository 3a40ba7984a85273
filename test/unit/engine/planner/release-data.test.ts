import { describe, expect, it } from 'vitest';
import { actionSchema } from '../../../../src/engine/actions/table.ts';
import { actionOf, type Case, full, identity, ids, plan } from './cases.ts';

const data = (master: string) => ({ master, volumes: ['a', 'b'], local: ['cache'] });
const site = (master: string) => ({ ...data(master), caddyfile: 'a.example.com {\n reverse_proxy web\n}' });
const domains = ['a.example.com'];

describe('a move creates the containers on the new master', () => {
  it('after the first copy of the volumes, and before requests are held or the app stops', () => {
    const moving = plan({ before: { ...site('n1'), domains }, after: { ...site('n2'), domains } });
    const all = ids(moving);
    const from = all.indexOf('send-first@n1');
    expect(all.slice(from, from + 6)).toEqual([
      'send-first@n1',
      'create@n2',
      'certificates@n2',
      'hold@n1',
      'drain@n1',
      'stop@n1',
    ]);
    expect(actionOf(moving, 'create@n2')).toEqual({
      kind: 'create',
      folder: `/deploy/${identity.name}-new`,
      project: identity.project,
      volumes: full(['a', 'b']),
      snapshots: {},
      from: 'send-first@n1',
      newVolumes: full(['cache']),
      scripted: false,
    });
    // `start` must find the same containers, and `adopt` replaces the volumes that they mount.
    const { folder, project } = actionOf(moving, 'start@n2') ?? {};
    expect(actionOf(moving, 'create@n2')).toMatchObject({ folder, project });
    expect(actionOf(moving, 'adopt@n2')).toMatchObject({ project, present: [] });
  });

  it('even if the app had no volumes', () => {
    const moving = plan({ before: { master: 'n1' }, after: { master: 'n2', volumes: ['a'] } });
    expect(actionOf(moving, 'create@n2')).toMatchObject({ volumes: [], from: '', newVolumes: full(['a']) });
  });

  it('and marks the step as scripted only if update.sh runs afterwards', () => {
    const moved = { before: data('n1'), after: data('n2') };
    const scripted = (more: Partial<Case>) => actionOf(plan({ ...moved, ...more }), 'create@n2')?.scripted;
    expect([scripted({ update: true }), scripted({ update: true, script: false }), scripted({})]).toEqual([
      true,
      false,
      false,
    ]);
  });
});

it('the step that stops the app names the new master only in a move', () => {
  const stopFor = (master: string) => actionOf(plan({ before: data('n1'), after: data(master) }), 'stop@n1');
  expect(stopFor('n2')).toMatchObject({ kind: 'stop', movesTo: 'n2' });
  expect(stopFor('n1')).toMatchObject({ kind: 'stop' });
  expect(stopFor('n1')).not.toHaveProperty('movesTo');
});

describe('no containers are created in advance', () => {
  it.each<[string, Case]>([
    ['for a new app', { after: data('n1') }],
    ['if the app stays on its master', { before: data('n1'), after: data('n1') }],
    [
      'if the new master is too old or has containers of the app',
      { before: data('n1'), after: data('n2'), creating: false },
    ],
    [
      'if the new master has one of the replicated volumes',
      { before: data('n1'), after: data('n2'), held: full(['b']) },
    ],
    [
      'if the new master has one of the local volumes',
      { before: data('n1'), after: data('n2'), held: full(['cache']) },
    ],
    ['in a failover', { before: data('n1'), after: data('n2'), replicas: ['a', 'b'] }],
  ])('%s', (_, each) => {
    const kinds = plan(each).steps.map(({ action }) => action.kind);
    expect(kinds).not.toContain('create');
    expect(actionOf(plan(each), `adopt@${each.after.master}`)?.project).toBeUndefined();
  });
});

it('the actions of a move are unchanged when read back from a journal', () => {
  const { steps } = plan({ before: data('n1'), after: data('n2') });
  for (const { action } of steps)
    expect(actionSchema.parse(JSON.parse(JSON.stringify(action)))).toEqual(action);
  // An `adopt` action from an older version has no `project` for containers created in advance.
  const adopted = { kind: 'adopt', volumes: [], snapshots: {}, from: '', present: [] };
  expect(actionSchema.parse(adopted)).toEqual(adopted);
});

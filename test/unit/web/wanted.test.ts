import { expect, test } from 'vitest';
import { type Act, firstFields, wantedBy } from '../../../web/wanted.ts';

const app = {
  name: 'shop_main.11111',
  repo: 'https://git.example.com/shop.git',
  branch: 'main',
  master: 'node1',
  slave: 'node2',
  deployId: 'd',
  deployDate: '',
  urls: [],
  volumes: [],

  maintenance: false,
  generation: 1,
  error: '',
  state: 'live',
  balanced: [],
  unreplicated: [],
  owner: '',
  cpus: 0,
  memoryBytes: 0,
  following: null,
  trial: null,
  quorum: [],
  even: false,
};
const of = { repo: app.repo, branch: app.branch };
const first = (act: Act) => wantedBy(act, firstFields(act));

test('who moves to the slave leaves the replica where the app was', () => {
  expect(first({ kind: 'move', app, to: 'node2' })).toEqual({
    method: 'Deploy',
    request: { ...of, master: 'node2', slave: 'node1', sameCommit: true },
    command: ['move', app.name, '--to', 'node2', '--same-commit', '--slave', 'node1'],
  });
  expect(first({ kind: 'move', app, to: 'node3' })?.request).toMatchObject({ slave: 'node2' });
  expect(first({ kind: 'move', app })).toBeUndefined();
  expect(first({ kind: 'move', app, to: 'node1' })).toBeUndefined();
});

test('the slave takes over from a node that is lost, and keeps no replica there', () => {
  expect(first({ kind: 'move', app, isLost: true })).toEqual({
    method: 'Deploy',
    request: { ...of, master: 'node2', slave: '', fromReplica: true },
    command: ['deploy', ...Object.values(of), '--master', 'node2', '--from-replica'],
  });
  expect(first({ kind: 'move', app, to: 'node3', isLost: true })?.request).toMatchObject({ master: 'node3' });
  expect(first({ kind: 'move', app: { ...app, slave: '' }, isLost: true })).toBeUndefined();
});

test('an app is deployed once it is said what and where', () => {
  const fields = { ...firstFields({ kind: 'deploy' }), repo: app.repo, master: 'node1' };
  expect(wantedBy({ kind: 'deploy' }, { ...fields, slave: 'node2' })?.command).toEqual([
    ...['deploy', app.repo, 'main', '--master', 'node1', '--slave', 'node2'],
  ]);
  for (const lacking of [{ repo: '' }, { branch: '' }, { master: '' }, { slave: 'node1' }])
    expect(wantedBy({ kind: 'deploy' }, { ...fields, ...lacking })).toBeUndefined();
});

test('the command says the same as the request', () => {
  const release = { deployId: 'id-1' } as Extract<Act, { kind: 'rollback' }>['release'];
  const back: Act = { kind: 'rollback', app, release };
  expect(first(back)?.request).toEqual({ app: app.name, to: 'id-1' });
  expect(wantedBy(back, { ...firstFields(back), data: 'code' })).toEqual({
    method: 'Rollback',
    request: { app: app.name, to: 'id-1', codeOnly: true },
    command: ['rollback', app.name, '--to', 'id-1', '--code-only'],
  });
  expect(first({ kind: 'maintenance', app: { ...app, maintenance: true } })).toEqual({
    method: 'Maintenance',
    request: { app: app.name, on: false },
    command: ['maintenance', 'off', app.name],
  });
});

test('an app gets the data of the one that is chosen', () => {
  const act: Act = { kind: 'migrate', app };
  expect(first(act)).toBeUndefined();
  expect(wantedBy(act, { ...firstFields(act), source: 'shop_old.22222' })).toEqual({
    method: 'Migrate',
    request: { source: { name: 'shop_old.22222' }, target: { name: app.name } },
    command: ['migrate', 'shop_old.22222', app.name],
  });
});

test('a backup is named by its time', () => {
  const at = Date.UTC(2026, 2, 1, 9);
  expect(first({ kind: 'backup', app, at })?.command).toEqual([
    ...['restore', app.name, '--from-backup', '--at', '2026-03-01T09:00:00.000Z'],
  ]);
});

test('an app follows its branch, or no more', () => {
  expect(first({ kind: 'follow', app })?.command).toEqual(['follow', app.name]);
  const following = {
    by: 'alice',
    notBetween: '',
    commit: '',
    why: '',
    failed: false,
    trials: '',
    reportError: '',
  };
  expect(first({ kind: 'follow', app: { ...app, following } })).toEqual({
    method: 'Follow',
    request: { app: app.name, off: true },
    command: ['follow', app.name, '--off'],
  });
});

import { expect, test } from 'vitest';
import { buildActionCall, initialFields, type UiAction } from '../../../web/operations/actions.ts';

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
  services: [],
  owner: '',
  cpus: 0,
  memoryBytes: 0,
  following: null,
  trial: null,
  quorum: [],
  even: false,
  stopped: null,
  importing: '',
  formerNames: [],
  source: '',
};
const origin = { repo: app.repo, branch: app.branch };
const initialCall = (action: UiAction) => buildActionCall(action, initialFields(action));

test('a move to the slave makes the old master the slave', () => {
  expect(initialCall({ kind: 'move', app, to: 'node2' })).toEqual({
    method: 'Deploy',
    request: { ...origin, master: 'node2', slave: 'node1', sameCommit: true },
    command: ['move', app.name, '--to', 'node2', '--same-commit', '--replica', 'node1'],
  });
  expect(initialCall({ kind: 'move', app, to: 'node3' })?.request).toMatchObject({ slave: 'node2' });
  expect(initialCall({ kind: 'move', app })).toBeUndefined();
  expect(initialCall({ kind: 'move', app, to: 'node1' })).toBeUndefined();
});

test('a move to the current master changes or declines only the slave', () => {
  const action: UiAction = { kind: 'move', app, to: 'node1' };
  const requestFor = (slave: string) => buildActionCall(action, { ...initialFields(action), slave })?.request;
  expect(requestFor('node3')).toEqual({ ...origin, master: 'node1', slave: 'node3', sameCommit: true });
  expect(requestFor('')).toMatchObject({ slave: '', noSlave: true });
});

test('a move of an app that waits for a new replica does not decline the slave', () => {
  const call = initialCall({ kind: 'move', app: { ...app, slave: '' }, to: 'node3' });
  expect(call?.command).toEqual(['move', app.name, '--to', 'node3', '--same-commit']);
});

test('a failover defaults to the slave and places no replica on the lost node', () => {
  expect(initialCall({ kind: 'move', app, isLost: true })).toEqual({
    method: 'Deploy',
    request: { ...origin, master: 'node2', slave: '', fromReplica: true, sameCommit: true },
    command: ['failover', 'now', app.name],
  });
  expect(initialCall({ kind: 'move', app, to: 'node3', isLost: true })?.request).toMatchObject({
    master: 'node3',
  });
  expect(initialCall({ kind: 'move', app: { ...app, slave: '' }, isLost: true })).toBeUndefined();
});

test('the CLI command matches the request for a rollback and for maintenance', () => {
  const release = { deployId: 'id-1' } as Extract<UiAction, { kind: 'rollback' }>['release'];
  const rollback: UiAction = { kind: 'rollback', app, release };
  expect(initialCall(rollback)?.request).toEqual({ app: app.name, to: 'id-1' });
  expect(buildActionCall(rollback, { ...initialFields(rollback), data: 'code' })).toEqual({
    method: 'Rollback',
    request: { app: app.name, to: 'id-1', codeOnly: true },
    command: ['rollback', app.name, '--to', 'id-1', '--code-only'],
  });
  expect(initialCall({ kind: 'maintenance', app: { ...app, maintenance: true } })).toEqual({
    method: 'Maintenance',
    request: { app: app.name, on: false },
    command: ['app', 'maintenance', 'off', app.name],
  });
});

test('a migration requires a source app and copies its data', () => {
  const action: UiAction = { kind: 'migrate', app };
  expect(initialCall(action)).toBeUndefined();
  expect(buildActionCall(action, { ...initialFields(action), source: 'shop_old.22222' })).toEqual({
    method: 'Migrate',
    request: { source: { name: 'shop_old.22222' }, target: { name: app.name } },
    command: ['app', 'migrate', 'shop_old.22222', app.name],
  });
});

test('a restore identifies the backup by its time', () => {
  const at = Date.UTC(2026, 2, 1, 9);
  expect(initialCall({ kind: 'backup', app, at })?.command).toEqual([
    ...['backup', 'restore', app.name, '--at', '2026-03-01T09:00:00.000Z'],
  ]);
});

test('the follow action toggles automatic deploys', () => {
  expect(initialCall({ kind: 'follow', app })?.command).toEqual(['app', 'follow', 'on', app.name]);
  const following = {
    by: 'alice',
    notBetween: '',
    commit: '',
    why: '',
    failed: false,
    trials: '',
    reportError: '',
  };
  expect(initialCall({ kind: 'follow', app: { ...app, following } })).toEqual({
    method: 'Follow',
    request: { app: app.name, off: true },
    command: ['app', 'follow', 'off', app.name],
  });
});

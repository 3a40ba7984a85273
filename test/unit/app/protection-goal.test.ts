import { expect, test } from 'vitest';
import {
  automaticFailoverOf,
  changeProtectionGoal,
  describeFailover,
  protectionGoalOf,
} from '../../../src/app/protection-goal.ts';
import { recordSchema } from '../../../src/app/record.ts';
import { failoverLines } from '../../../src/cli/apps/failover-text.ts';
import { resolvePlacement } from '../../../src/engine/operations/placement.ts';
import { requestedGoal } from '../../../src/handlers/up/requested-settings.ts';

const ON = { replica: true, failover: true };
const takeover = { after: '20s', max_age: '2h' };
const recordWith = (fields: object) =>
  recordSchema.parse({ repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2', volumes: ['data'], ...fields });
const every = (replicate: string) => [{ volume: 'data', replicate }];

test.each([
  [{}, undefined],
  [{ takeover }, takeover],
  [{ takeover, protection_goal: { ...ON, failover: false } }, undefined],
  [
    { takeover, protection_goal: { ...ON, after: '1m' } },
    { after: '1m', max_age: '2h' },
  ],
  [{ protection_goal: ON }, { after: '10s', max_age: '180m' }],
  [
    { protection_goal: ON, schedules: every('30s') },
    { after: '10s', max_age: '15m' },
  ],
])('a record with %j has the automatic failover %j', (fields, expected) => {
  expect(automaticFailoverOf(recordWith(fields))).toEqual(expected);
});

test.each([
  ['small-cluster', { protection_goal: { ...ON, suspended: true } }],
  ['slave-declined', { protection_goal: { ...ON, replica: false }, slave: null }],
  ['replication-off', { protection_goal: ON, schedules: every('off') }],
  ['importing', { protection_goal: ON, importing: { source: 'old' } }],
])('automatic failover is suspended for the reason %s', (suspension, fields) => {
  expect(protectionGoalOf(recordWith(fields))).toMatchObject({ failover: 'manual', suspension });
});

test.each([{ failover: 'yes' }, { rebuild: 'no' }, { after: '9s' }, { after: 'soon' }, { maxAge: 'off' }])(
  'the change %j is invalid',
  (change) => {
    expect(() => changeProtectionGoal({}, { failover: 'on', ...change }, false)).toThrow(
      expect.objectContaining({ code: 'invalid' }),
    );
  },
);

test('Up gives a goal to a new app, and to an existing one only on request', () => {
  const request = { slave: '', noSlave: false, failover: '' };
  expect(requestedGoal(request, undefined, true)).toEqual({ ...ON, suspended: true });
  expect(requestedGoal({ ...request, failover: 'off' }, undefined, false)).toMatchObject({
    replica: true,
    failover: false,
  });
  expect(requestedGoal({ ...request, noSlave: true }, undefined, false)).toMatchObject({ replica: false });
  expect(requestedGoal(request, recordWith({}), false)).toBeUndefined();
  expect(requestedGoal({ ...request, failover: 'on' }, recordWith({}), false)).toMatchObject(ON);
});

test('Up commits durable writes with the deploy, and keeps their mode', () => {
  const request = { slave: '', noSlave: false, failover: '', durable: 'on' };
  const strict = recordWith({ protection_goal: { ...ON, durable: { strict: true, paths: [], except: [] } } });
  expect(requestedGoal(request, undefined, false)?.durable?.strict).toBe(false);
  expect(requestedGoal(request, strict, false)?.durable?.strict).toBe(true);
  expect(requestedGoal({ ...request, durable: 'off' }, strict, false)?.durable).toBeUndefined();
});

test.each([
  [{}, ''],
  [{ protection_goal: ON }, 'n2'],
])('a deploy that names only the master leaves an app with %j the slave %j', (fields, slave) => {
  const existing = { name: 'shop', index: 1, record: recordWith(fields) };
  expect(resolvePlacement({ master: 'n1', slave: '', fromReplica: false }, existing).slave).toBe(slave);
});

test('the summary states the lost writes, the data that stays behind, and the need for a majority', () => {
  const record = recordWith({ protection_goal: ON, schedules: every('30s'), unnamed: ['db:/data'] });
  expect(failoverLines('shop', describeFailover(record)).join('\n')).toMatch(
    /every 30 s.*WITHOUT the data in db:\/data.*majority.*covey failover off shop/s,
  );
});

import { expect, it } from 'vitest';
import { readApp } from '../../../../src/cluster/view.ts';
import { describeRecoveredApp } from '../../../../src/handlers/nodes/recovery/handlers.ts';
import { chooseRecoveryVoters, type Survivor } from '../../../../src/handlers/nodes/recovery/survey.ts';
import { recordOnFirstNode } from '../../../support/records.ts';

const raftPeers = [1, 2, 3].map((number) => `127.0.0.${number}:8300`);
const survivor = (number: number, agent: Partial<Survivor['agent']> = {}): Survivor => ({
  name: `n${number}`,
  address: `127.0.0.${number}`,
  recovery: undefined,
  agent: {
    node: `n${number}`,
    id: `id${number}`,
    server: true,
    responds: true,
    hasLeader: false,
    raftPeers,
    ...agent,
  },
});

it('only survivors with a Raft log become voters', () => {
  const survivors = [
    survivor(1),
    survivor(2, { raftPeers: [] }),
    survivor(4, { server: false, responds: false }),
  ];
  expect(chooseRecoveryVoters('n4', survivors)).toEqual([
    { name: 'n1', id: 'id1', address: '127.0.0.1:8300' },
  ]);
});

it.each([
  ['Consul has a leader according to n2', [survivor(1), survivor(2, { hasLeader: true })]],
  ["A majority of Consul's voters is running", [survivor(1), survivor(2)]],
  ['The Consul server on n2 does not respond', [survivor(1), survivor(2, { responds: false })]],
  ['The peer on n1 has no access', [survivor(1, { id: '' })]],
  ["None of n1 has a copy of Consul's data", [survivor(1, { server: false })]],
  ['n1 cannot reach its own peer', [survivor(2)]],
])('a recovery is rejected with "%s"', (message, survivors) => {
  expect(() => chooseRecoveryVoters('n1', survivors)).toThrow(message);
});

it.each([
  [['n1', 'n2'], 'intact', /^$/],
  [['n1'], 'replica-lost', /new replica/],
  [['n2'], 'needs-failover', /covey failover now shop/],
  [['n3'], 'no-replica', /covey app destroy shop --lost/],
])('with the survivors %j, an app on n1 and n2 is %s', (survivors, state, fix) => {
  const app = readApp('shop', JSON.stringify({ ...recordOnFirstNode('shop'), slave: 'n2' }), 1);
  expect(describeRecoveredApp(app, survivors)).toMatchObject({ state, fix: expect.stringMatching(fix) });
});

it.each([
  [['n1', 'n2'], true, 'Keeps running on n1.'],
  [['n1'], false, 'Keeps running on n1.'],
  [['n1'], true, 'Is down until the recovery'],
])('with the survivors %j and automatic failover %s, the effect is "%s"', (survivors, failover, effect) => {
  const record = { ...recordOnFirstNode('shop'), slave: 'n2', protection_goal: { replica: true, failover } };
  expect(describeRecoveredApp(readApp('shop', JSON.stringify(record), 1), survivors).effect).toContain(
    effect,
  );
});

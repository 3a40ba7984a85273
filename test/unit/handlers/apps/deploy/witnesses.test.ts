import { expect, it } from 'vitest';
import { resolveBalancedNodes } from '../../../../../src/app/definition/balanced.ts';
import type { AppRecord } from '../../../../../src/app/record.ts';
import { admitWitnesses } from '../../../../../src/handlers/apps/deploy/admit.ts';
import { fakeMemory } from '../../../../support/memory.ts';

const memory = fakeMemory({ nodes: [{ name: 'n1' }, { name: 'n2' }, { name: 'w', witness: true }] });
const admit = (master: string, slave: string, old?: object, from: 'volumes' | 'replicas' = 'volumes') =>
  admitWitnesses(
    { memory },
    { master, slave, data: { from } },
    old as AppRecord | undefined,
    memory.members(),
  );

it('a witness is refused as a named master or slave', () => {
  expect(() => admit('w', '')).toThrow('Cannot use w as the master');
  expect(() => admit('n1', 'w')).toThrow('Cannot use w as the replica');
});

it('a slave that has become a witness allows a redeploy and a failover, but no move to it', () => {
  const old = { master: 'n1', slave: 'w' };
  expect(admit('n1', 'w', old)).toHaveLength(3);
  expect(admit('w', '', old, 'replicas')).toHaveLength(3);
  expect(() => admit('w', 'n1', old)).toThrow('witness');
});

it('a witness runs no multi-node services', () => {
  const resolve = (nodes: 'all' | string[]) =>
    resolveBalancedNodes({ nodes, services: ['web'], hosts: [] }, 'n1', admit('n1', ''));
  expect(resolve('all')?.nodes).toEqual(['n1', 'n2']);
  expect(() => resolve(['n2', 'w'])).toThrow('lists w, which is a witness');
});

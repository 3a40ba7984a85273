import { expect, it } from 'vitest';
import type { OperationRequest } from '../../../../src/engine/operations/request.ts';
import { assertOperationSupported } from '../../../../src/engine/operations/unsupported-peers.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeMemory } from '../../../support/memory.ts';

interface Scenario extends Partial<OperationRequest> {
  /** The version and the state of n2, which is the replica node of `shop`. */
  version?: string;
  state?: string;
}

function check({ version = '0.4.0', state = 'alive', ...fields }: Scenario): Promise<void> {
  const entries = [{ key: 'peer', value: JSON.stringify({ version, address: '' }) }];
  const shop = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2' });
  const deps = fakeContext({
    gossip: { states: () => new Map([['n2', { entries }]]), contacts: () => new Map() },
    members: async () => [
      { name: 'n1', state: 'alive' },
      { name: 'n2', state },
    ],
    memory: fakeMemory({ records: { shop } }),
  });
  const request = { app: 'shop', kind: 'deploy', caller: { name: 'anna', role: 'admin' }, ...fields };
  return assertOperationSupported(deps, request as OperationRequest);
}

it.each<[string, Scenario]>([
  ['a deploy', {}],
  ['a deploy of an app on other nodes', { app: 'blog' }],
  ['a rollback', { kind: 'rollback' }],
  ['a deploy of its own app while it is down', { state: 'failed' }],
])('a node that is too old blocks %s', async (_, scenario) => {
  await expect(check(scenario)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('n2 runs 0.4.0'),
    hint: expect.stringContaining('Upgrade to 0.5.0 first'),
  });
});

it.each<[string, Scenario]>([
  ['the node runs the previous release', { version: '0.5.0' }],
  ['the old node has left', { state: 'left' }],
  ['the old node is down and has no part of the app', { state: 'failed', app: 'blog' }],
  ['it is a failover', { isTakeover: true }],
  ['it is a snapshot', { kind: 'snapshot' }],
  ['it starts the app', { kind: 'start' }],
  ['it changes the replica', { kind: 'replica' }],
  ['no user has requested it', { kind: 'recover', caller: undefined }],
])('an operation is allowed if %s', async (_, scenario) => {
  await expect(check(scenario)).resolves.toBeUndefined();
});

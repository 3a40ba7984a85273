// `store` and `client` share a network that an operator has created on two nodes. `client` also joins
// the network that belongs to `store`.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey, must, NODES, record, runOn } from '../../e2e/support.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { useProject } from './use-project.ts';

const NETWORK = 'lab-backend';

function composeWith(service: string, networks: string[]): string {
  return JSON.stringify({
    services: { [service]: { build: '.', init: true, networks: ['default', ...networks] } },
    networks: Object.fromEntries(networks.map((name) => [name, { name, external: true }])),
  });
}

async function nodesOf(app: string) {
  const { master, slave } = (await record(app)) ?? {};
  return { master, slave };
}

async function expectTogether(nodes: object): Promise<void> {
  expect([await nodesOf('store'), await nodesOf('client')]).toEqual([nodes, nodes]);
  await client.covey('exec', 'client', 'web', '--', 'getent', 'hosts', 'db');
}

afterAll(async () => {
  for (const node of NODES) {
    await covey('node1', 'node', 'uncordon', node);
    await runOn(node, ['docker', 'network', 'rm', NETWORK, 'store_default']);
  }
});
const store = useProject('store');
const client = useProject('client');

beforeAll(async () => {
  for (const node of ['node2', 'node3']) await must(node, 'docker', 'network', 'create', NETWORK);
  await store.write({ 'compose.yaml': composeWith('db', [NETWORK]) }, NOTES_TEMPLATE);
  await client.write({ 'compose.yaml': composeWith('web', [NETWORK, 'store_default']) }, NOTES_TEMPLATE);
});

it('places apps that share a network on the same master and replica, which have that network', async () => {
  await store.covey('up', '--yes');
  const nodes = await nodesOf('store');
  expect(Object.values(nodes).toSorted()).toEqual(['node2', 'node3']);
  await client.covey('up', '--yes');
  await expectTogether(nodes);
  const { details } = JSON.parse((await covey('node1', 'status', '--json')).stdout);
  expect(details).not.toContainEqual(expect.objectContaining({ kind: 'placement' }));
});

it('drains them to one node, and moves the owner of a network first', async () => {
  const { master, slave } = await nodesOf('store');
  await store.covey('node', 'drain', `${master}`, '--same-commit', '--yes');
  await expectTogether({ master: slave, slave: master });
});

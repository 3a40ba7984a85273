// `store` and `client` share a network that an operator has created on two nodes. Later, `client` also
// joins the network that belongs to `store`. The tests run in order.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey, eventually, must, NODES, record, runOn } from '../../e2e/support.ts';
import { suggestionIn } from '../../e2e/up/laptop.ts';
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

async function separations(): Promise<{ fix: string }[]> {
  const { details } = JSON.parse((await covey('node1', 'status', '--json')).stdout);
  return details.filter(({ reason }: { reason: string }) => /^(apps-|failover-separates)/.test(reason));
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
  await client.write({ 'compose.yaml': composeWith('web', [NETWORK]) }, NOTES_TEMPLATE);
});

it('places apps that share a network on the same master and replica, which have that network', async () => {
  await store.covey('up', '--yes');
  const nodes = await nodesOf('store');
  expect(Object.values(nodes).toSorted()).toEqual(['node2', 'node3']);
  await client.covey('up', '--yes');
  await expectTogether(nodes);
  expect(await separations()).toEqual([]);
});

it('warns about a move that separates them, and status suggests a command that reunites them', async () => {
  const nodes = await nodesOf('store');
  const output = await client.covey('move', 'client', '--to', `${nodes.slave}`, '--same-commit');
  expect(output).toContain(`cannot share the network ${NETWORK}`);
  const [problem] = await eventually(separations, ({ length }) => length > 0);
  await client.paste(suggestionIn(problem?.fix ?? '', 'covey move'));
  // Neither app owns the network, so either may be the one that moves.
  await expectTogether(await nodesOf('store'));
  await eventually(separations, ({ length }) => length === 0);
});

it('drains them to one node, and moves the owner of a network first', async () => {
  await client.write({ 'compose.yaml': composeWith('web', [NETWORK, 'store_default']) });
  await client.covey('up', '--yes');
  const { master, slave } = await nodesOf('store');
  await store.covey('node', 'drain', `${master}`, '--same-commit', '--yes');
  await expectTogether({ master: slave, slave: master });
});

it('rejects a rename that would take a network from another app', async () => {
  const { all } = await store.attempt('app', 'rename', 'store', 'depot');
  expect(all).toContain('client uses its network store_default');
  expect(await record('depot')).toBeFalsy();
  await expectTogether(await nodesOf('store'));
});

it('status suggests a command that ends the cordon of the drained node', async () => {
  const status = async () => (await store.attempt('status', '--all')).all;
  await store.paste(await eventually(async () => suggestionIn(await status(), 'node uncordon'), Boolean));
  await eventually(status, (text) => !text.includes('uncordon'));
});

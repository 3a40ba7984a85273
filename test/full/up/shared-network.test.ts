import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey, eventually, must, NODES, record, runOn } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

// `store` and `client` share a network that an operator has created. `admin` joins that of `store`.
const NETWORK = 'lab-backend';
const APPS = ['admin', 'client', 'store'];

const composeWith = (service: string, network: string) => `services:
  ${service}:
    build: .
    init: true
    networks: [default, shared]
networks:
  shared: { name: ${network}, external: true }
`;

let laptop: Laptop;

const nodesOf = async (app: string) => {
  const { master, slave } = (await record(app)) ?? {};
  return { master, slave };
};
const separations = async (): Promise<{ fix: string }[]> =>
  JSON.parse((await covey('node1', 'status', '--json')).stdout).details.filter(
    ({ kind }: { kind: string }) => kind === 'placement',
  );
const expectToResolveStore = (app: string, service: string) =>
  must('node1', 'covey', 'exec', app, service, '--', 'getent', 'hosts', 'db');

async function clean(): Promise<void> {
  for (const app of APPS) await removeApp(app);
  for (const node of NODES) await runOn(node, ['docker', 'network', 'rm', NETWORK, 'store_default']);
}

beforeAll(async () => {
  await clean();
  laptop = await createLaptop();
  for (const node of ['node2', 'node3']) await must(node, 'docker', 'network', 'create', NETWORK);
  await laptop.write('store', { 'compose.yaml': composeWith('db', NETWORK) }, NOTES_TEMPLATE);
  await laptop.write('client', { 'compose.yaml': composeWith('web', NETWORK) }, NOTES_TEMPLATE);
  await laptop.write('admin', { 'compose.yaml': composeWith('web', 'store_default') }, NOTES_TEMPLATE);
});
afterAll(async () => {
  for (const node of NODES) await covey('node1', 'uncordon', node);
  await clean();
  await laptop.remove();
});

it('places apps that share a network on the same master and slave, which have that network', async () => {
  await laptop.covey('store', 'up', '--yes');
  const nodes = await nodesOf('store');
  expect(Object.values(nodes).toSorted()).toEqual(['node2', 'node3']);

  const refused = await laptop.attempt('admin', ['up', '--yes', '--master', 'node1']);
  expect(refused.all).toContain(`or deploy with \`--master ${nodes.master}\``);
  for (const app of ['client', 'admin']) {
    await laptop.covey(app, 'up', '--yes');
    expect(await nodesOf(app)).toEqual(nodes);
    await expectToResolveStore(app, 'web');
  }
  expect(await separations()).toEqual([]);
});

it('warns about a move that separates them, and status suggests a command that reunites them', async () => {
  const nodes = await nodesOf('store');
  const output = await laptop.covey('client', 'move', 'client', '--to', `${nodes.slave}`, '--same-commit');
  expect(output).toContain(`cannot share the network ${NETWORK}`);
  const [problem] = await eventually(separations, ({ length }) => length > 0);
  await must('node1', 'sh', '-c', /`(.+?)`/.exec(problem?.fix ?? '')?.[1] ?? 'false');
  expect(await nodesOf('client')).toEqual(nodes);
  await eventually(separations, ({ length }) => length === 0);
});

it('drains them to one node, and moves the owner of a network first', async () => {
  const { master, slave } = await nodesOf('store');
  await laptop.covey('store', 'drain', `${master}`, '--same-commit', '--yes');
  for (const app of APPS) expect(await nodesOf(app)).toEqual({ master: slave, slave: master });
  for (const app of ['client', 'admin']) await expectToResolveStore(app, 'web');
});

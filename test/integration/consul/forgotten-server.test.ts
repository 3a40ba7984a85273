import { afterAll, beforeAll, expect, it } from 'vitest';
import { consulLeaderAddress, createConsulMembers } from '../../../src/consul/members.ts';
import { startConsul, type TestConsul, until } from '../../support/consul.ts';

const { signal } = new AbortController();
const servers: TestConsul[] = [];
const hasLeader = async ({ client }: TestConsul) => (await consulLeaderAddress(client, signal)) !== undefined;

beforeAll(async () => {
  const first = await startConsul({ node: 'node1', expect: 3 });
  servers.push(first);
  for (const node of ['node2', 'node3'])
    servers.push(await startConsul({ node, expect: 3, join: first.lan }));
  for (const { client } of servers) {
    // There is no leader yet.
    const registered = () => client.getJson('/catalog/service/consul').catch(() => []);
    await until(async () => ((await registered()) as unknown[]).length === 3, 30_000);
  }
}, 120_000);
afterAll(() => Promise.all(servers.map((server) => server.stop())));

it('lists a dead server after a restart, removes it, and reports the loss of the leader', async () => {
  const [first, restarted, dead] = servers as [TestConsul, TestConsul, TestConsul];
  const states = async ({ client }: TestConsul) =>
    (await createConsulMembers(client).list()).map(({ name, state }) => `${name} ${state}`);
  await dead.kill();
  await until(async () => (await states(first)).includes('node3 failed'), 30_000);
  await restarted.kill();
  await restarted.start();
  await expect
    .poll(() => states(restarted), { timeout: 30_000 })
    .toEqual(['node1 alive', 'node2 alive', 'node3 failed']);

  await until(() => hasLeader(restarted), 30_000);
  const members = createConsulMembers(restarted.client);
  await members.forceLeave('node3', { forget: false, signal });
  await expect.poll(() => restarted.client.getJson('/status/peers'), { timeout: 10_000 }).toHaveLength(2);
  expect(await states(restarted)).not.toContain('node3 failed');

  const stop = new AbortController();
  const reports: (boolean | undefined)[] = [];
  const watching = Array.fromAsync(members.watch(stop.signal, { onLeader: (has) => reports.push(has) }));
  await until(() => reports.at(-1) === true);
  await first.kill();
  await until(() => reports.at(-1) === false, 30_000);
  await restarted.kill();
  await until(() => reports.at(-1) === undefined);
  stop.abort();
  await watching;
}, 120_000);

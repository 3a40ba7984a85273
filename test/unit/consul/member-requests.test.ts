import { expect, it, onTestFinished } from 'vitest';
import type { ConsulClient } from '../../../src/consul/client.ts';
import { createConsulMembers } from '../../../src/consul/members.ts';
import { createAddressResolver } from '../../../src/peer/address.ts';

const [ALIVE, FAILED] = [1, 4];

/** Starts two watches on a fake agent with one member, and records the requests. */
async function watchAgent(status: number, leader: string) {
  const member = { Name: 'n1', Addr: '192.0.2.1', Status: status, Tags: { role: 'consul', port: '8300' } };
  const requests: string[] = [];
  const endpoint = (name: string, body: unknown) => async () => {
    requests.push(name);
    return { body };
  };
  const raw = {
    agent: { members: endpoint('members', [member]) },
    status: { leader: endpoint('leader', leader), peers: endpoint('raft', ['192.0.2.1:8300']) },
  };
  const members = createConsulMembers({
    raw,
    call: (run: () => unknown) => run(),
  } as unknown as ConsulClient);
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const watches = [1, 2].map(() => members.watch(stopping.signal)[Symbol.asyncIterator]());
  const nextLists = () => Promise.all(watches.map(async (watch) => (await watch.next()).value));
  await nextLists();
  return { member, requests, nextLists, addressOf: createAddressResolver(members) };
}

it("watches and address lookups share one poll, which reads Raft's servers only after a change", async () => {
  const { member, requests, nextLists, addressOf } = await watchAgent(ALIVE, '192.0.2.1:8300');
  expect(await addressOf('n1')).toBe('192.0.2.1');
  expect(requests.splice(0)).toEqual(['leader', 'members', 'raft']);
  await expect.poll(() => requests, { timeout: 5_000 }).toContain('members');
  expect(requests).not.toContain('raft');
  member.Status = FAILED;
  expect(await nextLists()).toMatchObject([[{ state: 'failed' }], [{ state: 'failed' }]]);
  expect(requests).toContain('raft');
});

it.each([
  ['the member was down', FAILED, '192.0.2.1:8300'],
  ['there is no leader', ALIVE, ''],
])('an address is read from Consul if %s', async (_, status, leader) => {
  const { member, addressOf } = await watchAgent(status, leader);
  member.Addr = '192.0.2.9';
  expect(await addressOf('n1')).toBe('192.0.2.9');
});

it('a server that an agent without a leader has forgotten keeps its stored name', async () => {
  const own = { Name: 'n1', Addr: '127.0.0.1', Status: ALIVE, Tags: { role: 'consul', port: '8300' } };
  const raw = {
    agent: { members: () => ({ body: [own] }) },
    status: {
      leader: () => ({ body: '' }),
      peers: () => ({ body: ['127.0.0.1:8300', '127.0.0.2:8300', '127.0.0.3:8300'] }),
    },
  };
  const client = { raw, call: (run: () => unknown) => run() } as unknown as ConsulClient;
  const members = createConsulMembers(client, () => [{ name: 'n2', address: '127.0.0.2' }]);
  expect(await members.list()).toMatchObject([
    { name: '127.0.0.3', state: 'failed' },
    { name: 'n1', state: 'alive' },
    { name: 'n2', address: '127.0.0.2', state: 'failed' },
  ]);
});

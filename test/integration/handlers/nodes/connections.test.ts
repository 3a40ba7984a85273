// Both nodes are addresses in one network namespace, and each has a real Consul agent.
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { pingConsulAgent } from '../../../../src/consul/gossip-ping.ts';
import type { Member } from '../../../../src/consul/members.ts';
import {
  type ConnectionDeps,
  connectionChecks,
  probeNodeHandler,
} from '../../../../src/handlers/nodes/network/connections.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { consulCommand } from '../../../support/consul.ts';
import { fakePeers } from '../../../support/peers.ts';
import { createCleanup } from '../../peer/support.ts';

const [N1, N2] = ['198.18.45.2', '198.18.45.3'];
const MEMBERS: Member[] = [
  { name: 'n1', address: N1, state: 'alive', server: false },
  { name: 'n2', address: N2, state: 'alive', server: false },
  { name: 'n3', address: '198.18.45.4', state: 'failed', server: true },
];
const HAPROXY = {
  db: { frontend: { mode: 'tcp', bind: ['*:5432'] }, backends: [{ ct: 'db', port: 5432, peer_port: 5432 }] },
};
const RECORD = parseRecord(
  'shop',
  JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n2', ct: { db: 'db' }, haproxy: HAPROXY }),
);
const namespace = `covey-${randomBytes(4).toString('hex')}`;
const { signal } = new AbortController();
const call = { signal, caller: { name: 'n1', role: 'peer' } } as const;
const cleanup = createCleanup();
let directory: string;

const ip = (command: string) => execa('ip', command.split(' '));
const iptables = (command: string) => ip(`netns exec ${namespace} iptables ${command}`);
const block = (address: string, ports: string, action = 'DROP', protocol = 'tcp') =>
  iptables(`-A INPUT -d ${address} -p ${protocol} -m multiport --dports ${ports} -j ${action}`);

function startInNamespace(...argv: string[]): void {
  const child = execa('ip', ['netns', 'exec', namespace, ...argv], { reject: false });
  cleanup.add(async () => {
    child.kill('SIGKILL');
    await child;
  });
}

const depsOf = (node: string, overrides: Partial<ConnectionDeps> = {}): ConnectionDeps => ({
  node,
  members: async () => MEMBERS,
  peerPort: 7700,
  consulDataDirectory: join(directory, node),
  isWitness: () => false,
  view: () => ({ apps: [{ name: 'shop', index: 1, record: RECORD }] }),
  peer: fakePeers({
    ProbeNode: (other, request) =>
      probeNodeHandler(depsOf(other, overrides))(request as never, call) as never,
  }),
  ...overrides,
});
const check = (node: string, overrides?: Partial<ConnectionDeps>) =>
  connectionChecks(depsOf(node, overrides))[0]?.run(signal);
const failingPeer = (code: number) =>
  fakePeers({
    ProbeNode: () => Promise.reject(new CoveyError('failed', 'The call failed.', { cause: { code } })),
  });

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-connections-'));
  cleanup.add(() => rm(directory, { recursive: true }));
  await ip(`netns add ${namespace}`);
  cleanup.add(() => ip(`netns delete ${namespace}`));
  await ip(`link add ${namespace} up type veth peer name eth0 netns ${namespace}`);
  cleanup.add(() => ip(`link delete ${namespace}`));
  await ip(`address add 198.18.45.1/29 dev ${namespace}`);
  for (const device of ['lo', 'eth0']) await ip(`-n ${namespace} link set ${device} up`);
  startInNamespace(
    process.execPath,
    '-e',
    'for (const port of [7700, 1080, 1443]) net.createServer((socket) => socket.destroy()).listen(port)',
  );
  const key = randomBytes(32);
  for (const { name, address } of MEMBERS.slice(0, 2)) {
    await ip(`-n ${namespace} address add ${address}/29 dev eth0`);
    const data = join(directory, name);
    const flags = [
      `-node=${name}`,
      `-bind=${address}`,
      `-client=${address}`,
      `-data-dir=${data}`,
      `-encrypt=${key.toString('base64')}`,
    ];
    startInNamespace(
      ...(await consulCommand())(data).args,
      'agent',
      ...flags,
      '-hcl=disable_update_check=true',
    );
    expect(await pingConsulAgent({ host: address, port: 8301 }, key, 30_000)).toBe(true);
  }
  await vi.waitFor(async () => expect(await check('n1')).toMatchObject({ state: 'ok' }), 30_000);
});
afterEach(() => iptables('-F'));
afterAll(() => cleanup.run());

it('both nodes report the ports that one of them drops', async () => {
  await block(N2, '7700,8300,1443,5432');
  await block(N2, '8301', 'DROP', 'udp');
  const found =
    'new connections from n1 to n2 get no response on 7700/tcp (peer), 8300/tcp (Consul), 1443/tcp (HAProxy), 5432/tcp (shop), 8301/udp (Consul)';
  expect(await Promise.all([check('n1'), check('n2')])).toMatchObject([
    { state: 'error', found },
    { state: 'error', found },
  ]);
});

it("Consul's server port must accept connections only on a voter", async () => {
  expect(await check('n1')).toMatchObject({ state: 'ok', found: 'to and from n2' });
  const members = async () => MEMBERS.map((member) => ({ ...member, server: member.name === 'n2' }));
  expect(await check('n1', { members })).toMatchObject({
    state: 'warning',
    found: 'new connections from n1 to n2 are refused on 8300/tcp (Consul)',
  });
});

it("HAProxy's ports are not tested to or from a witness", async () => {
  for (const address of [N1, N2]) await block(address, '1080,1443');
  expect(await check('n1', { isWitness: ({ name }) => name === 'n2' })).toMatchObject({ state: 'ok' });
});

it('a stopped peer is tested in one direction, and its port is left to the check `peers`', async () => {
  await block(N2, '7700', 'REJECT');
  expect(await check('n1', { peer: failingPeer(14) })).toMatchObject({
    state: 'ok',
    found: expect.stringContaining('cannot run the test'),
  });
});

it('a peer probes only members of the cluster', async () => {
  await expect(probeNodeHandler(depsOf('n1'))({ node: N2 }, call)).rejects.toMatchObject({
    code: 'not-found',
  });
});

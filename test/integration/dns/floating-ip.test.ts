import { setTimeout } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import {
  createHolderConfirmations,
  type HolderConfirmations,
} from '../../../src/handlers/ingress/floating-ip/confirmations.ts';
import {
  type FloatingIpNode,
  type HolderDeps,
  runFloatingIpHolder,
} from '../../../src/handlers/ingress/floating-ip/holder.ts';
import { createHostNetwork } from '../../../src/handlers/ingress/floating-ip/network.ts';
import {
  floatingIpHolder,
  floatingIpProblems,
  floatingIpWithdrawal,
} from '../../../src/handlers/ingress/floating-ip/report.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { kv, useConsul } from '../../support/consul-fixture.ts';
import { fakeContext } from '../../support/context.ts';
import { ingressNode, partitionableKv } from '../../support/ingress.ts';

// Two network namespaces that are connected only to each other represent the nodes.

const WAIT = { timeout: 20_000, interval: 100 };
const BOTH = ['192.0.2.10', '2001:db8::10'];
const settings = { addresses: BOTH, device: '', hook: '', changed: 1, by: 'anna' };
const { signal } = new AbortController();
const { logger } = fakeContext({});
const namespace = (number: number) => `covey-floating-${process.pid}-${number}`;
const ip = async (number: number, line: string) =>
  (await runCommand('ip', ['-n', namespace(number), ...line.split(' ')])).stdout;
const networkOf = (number: number) =>
  createHostNetwork((file, args, options) =>
    runCommand('ip', ['netns', 'exec', namespace(number), file, ...args], options),
  );

async function heldBy(number: number): Promise<string[]> {
  const output = await ip(number, 'address');
  return BOTH.filter((address) => output.includes(` ${address}/`));
}

let nodes: FloatingIpNode[];
let stop: AbortController;
/** The nodes that accept calls from other nodes. */
let reachable: Map<string, HolderConfirmations>;
const running: Promise<void>[] = [];
const holder = () => floatingIpHolder(nodes)?.name;

useConsul();
beforeAll(async () => {
  await aptInstall(['iproute2', 'iputils-arping', 'python3']);
  for (const number of [1, 2]) await runCommand('ip', ['netns', 'add', namespace(number)]);
  await ip(1, `link add eth0 type veth peer name eth0 netns ${namespace(2)}`);
  for (const number of [1, 2]) {
    await ip(number, `address add 192.0.2.${number}/24 dev eth0`);
    await ip(number, `address add 2001:db8::${number}/64 dev eth0 nodad`);
    await ip(number, `link set eth0 address 02:00:00:00:00:0${number} up`);
  }
}, 120_000);
afterAll(async () => {
  for (const number of [1, 2]) await runCommand('ip', ['netns', 'delete', namespace(number)]);
});
beforeEach(() => {
  nodes = [];
  reachable = new Map();
  stop = new AbortController();
});
afterEach(async () => {
  stop.abort();
  await Promise.all(running.splice(0));
  expect([await heldBy(1), await heldBy(2)]).toEqual([[], []]);
});

function startNode(number: number, deps: Partial<HolderDeps> = {}, hook = ''): FloatingIpNode {
  const self: FloatingIpNode = { ...ingressNode(number), report: undefined };
  nodes.push(self);
  const publish: HolderDeps['publish'] = (report) => Object.assign(self, { report });
  const confirmations = createHolderConfirmations({
    node: self.name,
    candidates: () => nodes.map(({ name }) => name),
    requestPromise: async (other, candidates) => {
      if (!reachable.has(other)) throw new Error(`${other} is unreachable.`);
      reachable.get(other).promise(candidates);
    },
  });
  reachable.set(self.name, confirmations);
  const defaults = {
    confirmations,
    node: self.name,
    kv,
    logger,
    network: networkOf(number),
    nodes: () => nodes,
    publish,
    assign: async () => undefined,
  };
  running.push(runFloatingIpHolder({ ...defaults, ...deps }, { ...settings, hook }, stop.signal));
  return self;
}

test('the holder updates neighbor caches, and hands over after a drain once it has a successor', async () => {
  for (const address of BOTH)
    await ip(2, `neighbor replace ${address} lladdr 02:00:00:00:00:09 dev eth0 nud stale`);
  const first = startNode(1);
  await expect.poll(holder, WAIT).toBe('n1');
  for (const address of BOTH)
    await expect.poll(() => ip(2, `neighbor show ${address}`), WAIT).toContain('02:00:00:00:00:01');
  first.isWithdrawn = true;
  expect(floatingIpWithdrawal(nodes, 'n1').state).toBe('impossible');
  startNode(2);
  await expect.poll(() => floatingIpWithdrawal(nodes, 'n1').state, WAIT).toBe('done');
  expect([await heldBy(1), await heldBy(2)]).toEqual([[], BOTH]);
}, 60_000);

test('a holder without Consul keeps the addresses until it is cut off, and then loses them before another node adds them', async () => {
  const link = partitionableKv(kv);
  startNode(1, { kv: link.kv, network: { ...networkOf(1), drop: async () => undefined } });
  await expect.poll(holder, WAIT).toBe('n1');
  startNode(2);
  link.isPartitioned = true;
  // Twelve renewals take longer than the takeover delay.
  while (link.rejected.length < 12) {
    expect([await heldBy(1), await heldBy(2)]).toEqual([BOTH, []]);
    await setTimeout(WAIT.interval); // The sampling interval.
  }
  expect(() => reachable.get('n1').promise(['n1', 'n2'])).toThrow('holding the floating IP');
  expect(() => reachable.get('n2').promise(['n2'])).toThrow('n1 could also acquire');
  reachable.clear();
  await expect.poll(() => heldBy(2), WAIT).not.toEqual([]);
  expect(await heldBy(1)).toEqual([]);
}, 60_000);

test('a node whose hook fails reports it and leaves the address to another node', async () => {
  const first = startNode(1, { assign: () => Promise.reject(new Error('API error')) }, '/hook');
  await expect.poll(() => first.report?.error, WAIT).toBe('API error');
  const reasons = () => floatingIpProblems({ index: 1, settings }, nodes).map(({ reason }) => reason);
  expect(reasons()).toEqual(['floating-ip-unassigned', 'floating-ip-node-unable']);
  startNode(2, {}, '/hook');
  await expect.poll(holder, WAIT).toBe('n2');
  expect([await heldBy(1), reasons()]).toEqual([[], ['floating-ip-node-unable']]);
}, 60_000);

test("detects an address that is in use or in no subnet, and never removes the node's own", async () => {
  const network = networkOf(1);
  const bind = (address: string, hook = '') =>
    network.bindings({ ...settings, addresses: [address], hook }, signal);
  await expect(bind('192.0.2.1')).rejects.toThrow('network configuration');
  await expect(bind('198.51.100.1')).rejects.toThrow('no connected interface');
  expect(await bind('192.0.2.1', '/hook')).toEqual([]);
  expect(await bind('198.51.100.1', '/hook')).toMatchObject([{ device: 'lo' }]);
  const binding = (address: string) => ({ address, device: 'eth0', mac: '02:00:00:00:00:01' });
  expect(await network.isInUse(binding('192.0.2.2'), signal)).toBe(true);
  expect(await network.isInUse(binding('192.0.2.3'), signal)).toBe(false);
  await network.drop(binding('192.0.2.1'));
  expect(await ip(1, 'address')).toContain('192.0.2.1/24');
}, 60_000);

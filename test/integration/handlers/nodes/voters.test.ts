import { expect, it, onTestFinished, vi } from 'vitest';
import type { Member } from '../../../../src/consul/members.ts';
import { createRelayedLeaseKv } from '../../../../src/handlers/nodes/voters/lease-relay.ts';
import { manageVoters } from '../../../../src/handlers/nodes/voters/manager.ts';
import { openLeaseFile } from '../../../../src/lease/file.ts';
import { createLeaseKeeper } from '../../../../src/lease/keeper.ts';
import { leaseKey, parseLease } from '../../../../src/lease/value.ts';
import { sinceBootClock } from '../../../../src/lib/clock.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import { createPeerClients } from '../../../../src/rpc/peer-client.ts';
import {
  eventually,
  expectRecord,
  expectVoters,
  type LoopbackNode,
  startLoopbackCluster,
} from './loopback-cluster.ts';

vi.setConfig({ testTimeout: 400_000 });

/** Runs a node's voter manager until the test has finished, and returns the store for its lease. */
function runManager(node: LoopbackNode, port: number) {
  const stopping = new AbortController();
  const channels = createPeerChannels({ tls: node.tls });
  let members: Member[] | undefined;
  const watch = async () => {
    for await (const list of node.members.watch(stopping.signal)) members = list;
  };
  const peer = { version: '', address: '' };
  const address = async (name: string) => members?.find((each) => each.name === name)?.address;
  const manager = manageVoters(
    {
      node: node.name,
      consul: node.agent.client,
      members: node.members,
      cachedMembers: () => members,
      reports: (all) => all.map((member) => ({ member, peer, isDown: member.state !== 'alive' })),
      agent: node.recovery().agent,
      peer: createPeerClients({ channels, port, address }),
      // Their sum must exceed the time until Consul gives a new server its vote. 9 s is not enough.
      delays: { replaceAfterMs: 18_000, stableAfterMs: 3_000 },
      logger: node.logger,
    },
    stopping.signal,
  );
  const tasks = Promise.all([watch(), manager]);
  onTestFinished(async () => {
    stopping.abort();
    await tasks;
    channels.close();
  });
  return createRelayedLeaseKv({
    node: node.name,
    local: node.kv,
    members: () => members,
    connect: (member) => channels.to({ ...member, port }),
  });
}

it('seven servers become five voters, a dead voter is replaced, and no role change interrupts a lease', async () => {
  const { nodes, node, port, log } = await startLoopbackCluster(7);
  for (const each of nodes) if (each !== node(6)) runManager(each, port);
  const stop = vi.fn(async () => ({ ran: [], failed: [] }));
  const { logger, config } = node(6);
  const file = await openLeaseFile(config.state, logger);
  const keeper = createLeaseKeeper({
    node: 'node6',
    kv: runManager(node(6), port),
    stop,
    freeze: async () => true,
    file,
    boot: 'boot',
    time: sinceBootClock,
    logger,
  });
  keeper.trackApps({
    apps: () => ['shop'],
    failoverOf: () => undefined,
    supportsTerms: () => true,
    locate: async () => 'here',
    start: async () => true,
  });
  void keeper.run();
  onTestFinished(keeper.close);

  await expectVoters(node(1), '1 2 3 4 5');
  await expectRecord(node(6), 'before');

  // The lease outlasts an agent that hangs, as a client does while its server is dead.
  const renewals = async () =>
    parseLease((await node(1).kv.get(leaseKey('node6')))?.value ?? '')?.counter ?? 0;
  node(6).agent.freeze();
  const before = await renewals();
  await eventually(async () => expect(await renewals()).toBeGreaterThan(before + 7));
  await node(6).agent.stop('SIGKILL');
  await node(6).agent.start();
  await expectRecord(node(6), 'before');

  await node(2).powerOff();
  await expectVoters(node(1), '1 3 4 5 6');
  expect(await node(7).members.list()).toContainEqual(
    expect.objectContaining({ name: 'node2', state: 'failed', server: false }),
  );
  expect(stop).not.toHaveBeenCalled();
  expect(keeper.interruptionOf('shop')).toBeUndefined();

  await node(2).powerOn();
  await eventually(async () => {
    const alive = (await node(1).members.list()).filter(({ state }) => state === 'alive');
    expect([alive.length, alive.filter(({ server }) => server).length]).toEqual([7, 5]);
    expect(await node(1).voters()).toMatch(/^\d( \d){4}$/);
  });
  await expectRecord(node(2), 'before');
  expect(log.filter((line) => /voters: (promote|demote)/.test(line))).toHaveLength(4);

  // A voter and a client survive. The client becomes a voter after the recovery.
  const lost = nodes.filter((each) => each !== node(3) && each !== node(7));
  await Promise.all(lost.map((each) => each.powerOff()));
  await eventually(() => node(7).recover([], true));
  await node(7).recover(lost.map(({ name }) => name));
  await expectVoters(node(3), '3 7');
  await expectRecord(node(7), 'before');
});

it('a watch starts over when its blocking query is interrupted', async () => {
  const { kv, agent } = (await startLoopbackCluster(1)).node(1);
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const onError = vi.fn();
  const watch = kv.watch('app/', stopping.signal, { onError })[Symbol.asyncIterator]();
  await watch.next();
  const next = watch.next();
  await eventually(() => {
    agent.client.interruptBlockingQueries();
    expect(onError).toHaveBeenCalledWith(expect.objectContaining({ code: 'unavailable' }));
  });
  await kv.put('app/shop', 'after');
  expect((await next).value.entries).toMatchObject([{ value: 'after' }]);
});

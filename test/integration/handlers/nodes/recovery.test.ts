import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { exclusionFile } from '../../../../src/config/exclusion-files.ts';
import { rejoinRecoveredCluster } from '../../../../src/handlers/nodes/recovery/exclusion.ts';
import { peerMethods } from '../../../../src/rpc/proto.ts';
import {
  eventually,
  expectRecord,
  expectVoters,
  type LoopbackNode,
  signal,
  startLoopbackCluster,
} from './loopback-cluster.ts';

vi.setConfig({ testTimeout: 300_000 });

const callFrom = (from: LoopbackNode, to: LoopbackNode) =>
  from.recovery().call(to, peerMethods.ConsulAgent, {}, { signal, deadline: 10_000 });

it.each(['secured', 'open'])(
  'one survivor of three recovers a Consul that is %s, and the old majority cannot disturb it',
  async (kind) => {
    const { node, add } = await startLoopbackCluster(3, { isOpen: kind === 'open' });
    const [survivor, lost] = [node(3), [node(1), node(2)]];
    await expect(survivor.recover([], true)).rejects.toThrow('Consul has a leader');
    await Promise.all([...lost, survivor].map((each) => each.powerOff()));
    await survivor.powerOn();
    expect(await eventually(() => survivor.recover([], true))).toMatchObject({
      survivors: ['node3'],
      lost: ['node1', 'node2'],
    });
    await expect(survivor.recover(['node1'])).rejects.toThrow('The confirmed nodes differ');
    expect(survivor.recovery().agent.recovery()).toBeUndefined();

    const { backupDirectory = '' } = await survivor.recover(['node2', 'node1']);
    expect(existsSync(join(backupDirectory, 'consul/raft/raft.db'))).toBe(true);
    await expectRecord(survivor, 'before');
    await survivor.kv.put('app/shop', 'recovered');
    await expect(survivor.recover(['node1', 'node2'])).rejects.toThrow('is complete');

    // Without their peers, the old nodes elect a leader, which tries to replicate to the survivor.
    for (const each of lost) await each.agent.start();
    await eventually(() => node(1).kv.put('app/shop', 'old cluster'));
    await expectVoters(node(1), '1 2 3?');
    await expectRecord(survivor, 'recovered');
    expect(await survivor.members.list()).toMatchObject([{ name: 'node3' }]);
    await expect(callFrom(node(1), survivor)).rejects.toThrow('was recovered without node1');

    for (const each of lost) {
      await each.recovery().checkAll(signal);
      expect([each.agent.isRunning(), ...each.docker.running]).toEqual([false, 'foreign']);
      expect(existsSync(exclusionFile(each.config.state))).toBe(true);
    }

    await rejoinRecoveredCluster(node(1), node(1).recovery(), signal);
    await node(1).startPeer();
    const added = await add();
    await expectVoters(survivor, '1 3 4');
    for (const each of [node(1), added]) await expectRecord(each, 'recovered');
    await eventually(() => callFrom(node(1), survivor));
    expect(survivor.recovery().excluded()).toMatchObject([{ name: 'node2' }]);
  },
);

it('two survivors of five finish an interrupted recovery, and one of them can recover again', async () => {
  const { node } = await startLoopbackCluster(5);
  await Promise.all([1, 2, 3].map((number) => node(number).powerOff()));
  await eventually(() => node(4).recover([], true));
  await node(5).stopPeer();
  await expect(node(4).recover([], true)).rejects.toThrow('node5 is running, but its peer');
  await node(5).startPeer();

  // node4 cannot save Consul's data, and node5 fails before it has stored anything.
  const obstacle = join(node(4).config.state, 'before-recovery');
  await writeFile(obstacle, '');
  vi.spyOn(node(5).docker, 'container').mockRejectedValueOnce(new Error('Docker is restarting.'));
  await expect(node(4).recover(['node1', 'node2', 'node3'])).rejects.toThrow('The recovery is not complete');
  await eventually(() => expect(node(4).agent.isRunning()).toBe(false));
  await node(4).stopPeer();
  expect(existsSync(join(node(4).agent.data, 'raft/peers.json'))).toBe(false);
  await rm(obstacle);
  await node(4).startPeer();
  await expectVoters(node(4), '4 5');
  await expectRecord(node(5), 'before');

  await node(4).powerOff();
  await eventually(() => node(5).recover([], true));
  await node(5).recover(['node4']);
  await expectRecord(node(5), 'before');
  for (const each of [node(1), node(4)]) {
    await each.powerOn();
    await eventually(() => expect(existsSync(exclusionFile(each.config.state))).toBe(true));
  }
});

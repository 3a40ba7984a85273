import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { holdId, holdSocket } from '../../../src/render/haproxy/hold.ts';
import { type HoldNodes, startHoldNodes } from './hold-nodes.ts';

let held: HoldNodes;
const sockets: Socket[] = [];
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await held.dispose();
});

it('the hold socket accepts 30 connections while HAProxy gets no CPU time', async () => {
  held = await startHoldNodes();
  const { n1 } = held.nodes;
  await held.apply('n1');
  await held.hold({ node: 'n1', from: 'n1' }, 'held', ['n1']);
  const { haproxyContainer } = n1.settings;
  await runCommand('docker', ['pause', haproxyContainer]);
  try {
    const connecting = Array.from({ length: 30 }, async () => {
      const socket = connect(holdSocket(n1.run, holdId('held'), 'http'));
      sockets.push(socket);
      await once(socket, 'connect');
    });
    await expect(Promise.all(connecting)).resolves.toHaveLength(30);
  } finally {
    await runCommand('docker', ['unpause', haproxyContainer]);
  }
}, 120_000);

// For `npm run test:faults -- --of incidents`.
import { afterAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { waitForAllNodes } from '../../e2e/drill-app.ts';
import { covey, NODES } from '../../e2e/support.ts';

const pollOutput = (...args: string[]) =>
  expect.poll(async () => (await covey('node3', ...args)).stdout, { timeout: 120_000, interval: 1_000 });

afterAll(async () => {
  for (const node of NODES) await lab.start(node);
  await waitForAllNodes();
});

it('a node that has rebooted still lists a dead node, and its doctor reports that node', async () => {
  await lab.kill('node2');
  await pollOutput('node', 'list').toMatch(/^node2 .* failed/m);
  await lab.kill('node3');
  await lab.start('node3');
  // Until the node's own peer listens, commands other than `node doctor` connect to another peer.
  await pollOutput('node', 'doctor').toMatch(/consul members +error +not alive: node2/);
  await pollOutput('node', 'list').toMatch(/^node2 .* failed/m);
});

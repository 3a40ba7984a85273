import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { waitForAllNodes } from '../e2e/drill-app.ts';
import { arm, disarm } from '../e2e/fault-injection.ts';
import { waitUntilIdle } from '../e2e/moves.ts';
import { expectAt, postNote } from '../e2e/placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  type PublishedApp,
  publish,
} from '../e2e/support.ts';

const HOST = 'uncommitted.lab';
let app: PublishedApp;

beforeAll(async () => {
  app = await publish('uncommitted', { compose: composeFile(HOST) });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2', '--wait');
  await postNote('node3', HOST, 'one');
});
afterAll(async () => {
  await lab.heal('node2');
  await disarm('node3');
  await waitForAllNodes();
  await destroy(app.http);
});

const MOVE = ['--master', 'node2', '--slave', 'node1', '--wait'];
const running = async (node: string) =>
  (await must(node, 'docker', 'ps', '--format', '{{.Names}}'))
    .split('\n')
    .filter((name) => name.includes(app.project)).length;

it('a new master that is partitioned before the commit stops the app, and the old master resumes it', async () => {
  const point = await arm('node3', 'end:start@node2', 'wait');
  const moving = covey('node3', 'deploy', app.http, 'master', ...MOVE);
  await point.reached(moving);
  expect(await running('node2')).toBe(1);
  await lab.partition('node2');
  await eventually(
    () => running('node2'),
    (count) => count === 0,
    30_000,
  );
  await point.release();
  expect((await moving).exitCode).not.toBe(0);
  // The old master restarts the app, while the undo on the partitioned node is still pending.
  await eventually(
    () => running('node1'),
    (count) => count === 1,
    60_000,
  );
  await lab.heal('node2');
  await eventually(
    () => covey('node2', 'health'),
    ({ exitCode }) => exitCode === 0,
    120_000,
  );
  // The node can be healthy while the Consul agents of the other nodes still report it as failed.
  await waitUntilIdle([app]);
  await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
});

it('restarts the app on a new master that stopped it during a partition and missed the commit', async () => {
  const point = await arm('node3', 'begin:commit@node3', 'wait');
  const moving = covey('node3', 'deploy', app.http, 'master', ...MOVE);
  await point.reached(moving);
  await lab.partition('node2');
  await eventually(
    () => running('node2'),
    (count) => count === 0,
    30_000,
  );
  await point.release();
  expect((await moving).exitCode).toBe(0);
  await lab.heal('node2');
  await waitUntilIdle([app]);
  await eventually(
    () => running('node2'),
    (count) => count === 1,
    60_000,
  );
  await expectAt(app, HOST, { master: 'node2', slave: 'node1', notes: ['one'] });
});

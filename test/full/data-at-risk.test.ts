import { afterAll, beforeAll, expect, it } from 'vitest';
import type { StatusReply__Output as StatusReply } from '../../src/generated/covey/v1/StatusReply.ts';
import { postNote } from '../e2e/placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
} from '../e2e/support.ts';

const HOST = 'node-loss.lab';
let app: PublishedApp;

const run = (...args: string[]) => must('node3', 'covey', ...args);
const status = async (...args: string[]) =>
  JSON.parse((await covey('node3', 'status', '--json', ...args)).stdout) as StatusReply;
const risk = async () => (await status()).risks.find((each) => each.app === app.name);
const problems = async () =>
  (await status()).details.filter((each) => each.app === app.name && each.severity === 'error');

beforeAll(async () => {
  // The volume has the default replication interval of one hour.
  app = await publish('node-loss', {
    compose: `${composeFile(HOST)}\nx-covey: { takeover: { max-age: 3h } }\n`,
  });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
});
afterAll(async () => {
  for (const node of NODES) await run('uncordon', node);
  await destroy(app.http);
});

it('status shows where a new app would restart, with its measured size and no false alarm', async () => {
  expect(await problems()).toEqual([]);
  const ready = await eventually(
    risk,
    (each) => each?.failover === 'automatic' && each.capacity === 'ok',
    60_000,
    1_000,
  );
  expect(ready?.size?.memoryBytes).toBeGreaterThan(0);
  const { ifLost } = await status('--if-lost', 'node1');
  expect(ifLost).toMatchObject({ keepsMajority: true, voters: 3, votersLeft: 2 });
  expect(ifLost?.apps.find((each) => each.app === app.name)).toMatchObject({
    effect: 'restarts',
    risk: { restartOn: 'node2' },
  });
});

it('the data at risk falls while the volume is idle, and covers a write that is not replicated', async () => {
  const seconds = async () => Number((await risk())?.atRiskSeconds);
  const idleSince = Date.now();
  await eventually(
    seconds,
    (value) => value >= 0 && value * 1_000 < Date.now() - idleSince - 5_000,
    80_000,
    2_000,
  );
  await postNote('node3', HOST, 'one');
  const writtenAt = Date.now();
  // The samples span the master's next comparison.
  const margins: number[] = [];
  const sample = async () => {
    const elapsedMs = Date.now() - writtenAt;
    margins.push((await seconds()) * 1_000 - elapsedMs);
    return elapsedMs;
  };
  await eventually(sample, (elapsedMs) => elapsedMs > 35_000, 60_000, 4_000);
  expect(Math.min(...margins)).toBeGreaterThanOrEqual(0);
});

it('a drain avoids a cordoned slave, and the app can be moved back to the drained node by name', async () => {
  await run('cordon', 'node2');
  await run('drain', 'node1', '--same-commit', '--yes');
  expect(await record(app.name)).toMatchObject({ master: 'node3', slave: 'node1' });
  expect(await problems()).toEqual([]);
  expect(await must('node2', 'covey', 'nodes')).toMatch(/node1 .* drained\nnode2 .* cordoned\n/);
  await run('move', app.name, '--to', 'node1', '--same-commit');
  expect(await record(app.name)).toMatchObject({ master: 'node1' });
  await run('uncordon', 'node1');
  expect(await run('nodes')).not.toContain('drained');
});

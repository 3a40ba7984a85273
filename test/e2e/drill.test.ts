import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { deployDrillApp, drill, expectNoFailedRequests, HOST, waitForAllNodes } from './drill-app.ts';
import { expectAt } from './placement.ts';
import { covey, destroy, eventually, type PublishedApp, record, requestVia } from './support.ts';

let app: PublishedApp;
beforeAll(async () => {
  app = await deployDrillApp();
});
afterAll(async () => {
  await lab.heal('node3');
  await waitForAllNodes();
  await destroy(app.http);
});

describe('a drill over HTTP and HTTPS through every node', () => {
  it('fails no request while the app is redeployed, moved to its slave and moved back', async () => {
    expectNoFailedRequests(await drill(app, 'node1'));
    await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
  });
});

it('the plan of a move estimates the transfer size and the hold time from the last move', async () => {
  const { stdout } = await covey('node3', 'move', app.name, '--to', 'node2', '--plan');
  expect(stdout).toMatch(
    /^Expected: about [\d.]+ (B|KiB|MiB) to transfer; requests held for about \d+ s, as measured last time$/m,
  );
});

it('a drill fails no request while the app is moved to a third node and back', async () => {
  expectNoFailedRequests(await drill(app, 'node2', ['--to', 'node3']));
  await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
});

it('no request through the other nodes fails if an uninvolved node is partitioned during a drill', async () => {
  const plans: string[] = [];
  const moving = Promise.withResolvers<void>();
  // The first plan is for the redeploy, and the second for the move.
  const drilling = drill(app, 'node1', [], (line) => {
    if (line.startsWith('{"plan"') && plans.push(line) === 2) moving.resolve();
  });
  await Promise.race([moving.promise, drilling]);
  await lab.partition('node3');
  const { report, stderr, exitCode } = await drilling;
  expect(report.nodes.filter(({ node, failed }) => node !== 'node3' && failed > 0)).toEqual([]);
  if (report.phases.every(({ state }) => state === 'done')) {
    expect([0, 1]).toContain(exitCode);
    expect(stderr).toBe('');
    expect(await record(app.name)).toMatchObject({ master: 'node1', slave: 'node2' });
  } else {
    const { error } = JSON.parse(stderr) as { error: { message: string; hint?: string } };
    expect(error.message).toMatch(/node3|Consul|leader|lock|session/i);
    const now = await record(app.name);
    if (now?.master !== 'node1') expect(error.hint).toContain(`covey move ${app.name} --to node1`);
  }
  await lab.heal('node3');
  await waitForAllNodes();
  await eventually(
    () => requestVia('node3', { host: HOST, path: '/notes' }),
    ({ status, body }) => status === 200 && body === 'text=one\n',
  );
}, 600_000);

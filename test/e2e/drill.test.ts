import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { deployDrillApp, drill, expectNoFailedRequests, HOST } from './drill-app.ts';
import { expectAt } from './placement.ts';
import { covey, destroy, type PublishedApp } from './support.ts';

let app: PublishedApp;
beforeAll(async () => {
  app = await deployDrillApp();
});
afterAll(() => destroy(app.http));

describe('a drill over HTTP and HTTPS through every node', () => {
  it('fails no request while the app is redeployed, moved to its slave and moved back', async () => {
    expectNoFailedRequests(await drill(app, 'node1'));
    await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
  });
});

it('the plan of a move estimates the transfer size and the hold time from the last move', async () => {
  const { stdout } = await covey('node3', 'move', app.name, '--to', 'node2', '--plan');
  expect(stdout).toMatch(
    /^Expected: about \d+\.\d MB to transfer; requests held for about \d+ s, as measured last time$/m,
  );
});

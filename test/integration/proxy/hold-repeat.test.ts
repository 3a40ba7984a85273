// The tests run in order, on one app.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { visitAt } from './direct-client.ts';
import { HOST, type HoldNodes, type Name, names, startHoldNodes } from './hold-nodes.ts';

let held: HoldNodes;
beforeAll(async () => {
  held = await startHoldNodes({ secured: 'header Access-Control-Allow-Origin *' });
}, 120_000);
afterAll(() => held?.dispose());

const SAME_NODE = { node: 'n1', from: 'n1' } as const;

/** Starts a long poll on each route, and resolves once the app on n1 has received them all. */
async function startPolls() {
  const polls = (['n1', 'n3'] as const).flatMap((node) =>
    (['http', 'https'] as const).map((scheme) =>
      visitAt(held.nodes[node].address, scheme, HOST, { path: '/events-since?id=7', timeoutMs: 60_000 }),
    ),
  );
  await expect.poll(held.apps.n1.polling).toBe(polls.length);
  return polls;
}

async function expectServedBy(node: Name, by: string, polls: Awaited<ReturnType<typeof startPolls>>) {
  await expect.poll(held.apps[node].polling, { timeout: 10_000 }).toBe(polls.length);
  held.apps[node].finish();
  const responses = await Promise.all(polls);
  const served = { by, url: '/events-since?id=7', client: held.apps.n1.host };
  expect(responses.map(({ status, body }) => [status, JSON.parse(body)])).toEqual(
    polls.map(() => [200, served]),
  );
  expect(responses.map(({ headers }) => headers['access-control-allow-origin'])).toEqual([
    undefined,
    '*',
    undefined,
    '*',
  ]);
}

it('a long poll gets the maintenance page if the app crashes outside of an operation', async () => {
  await held.serving();
  const polls = await startPolls();
  await held.apps.n1.stop();
  expect((await Promise.all(polls)).map(({ status }) => status)).toEqual(polls.map(() => 503));
  await held.apps.n1.start('first');
});

it('a long poll is held and repeated in each of two restarts, and a write is never repeated', async () => {
  const polls = await startPolls();
  const write = held.nodes.n1.visit(HOST, '/events-since', 'POST');
  await expect.poll(held.apps.n1.polling).toBe(polls.length + 1);
  for (const instance of ['second', 'third']) {
    await held.hold(SAME_NODE, 'held', ['n1']);
    await held.apps.n1.stop();
    expect((await write).status).toBe(503);
    // This app restarts within a millisecond, so the hold could end before Caddy sees the interruption.
    await expect.poll(() => held.waiting('n1'), { timeout: 10_000 }).toBe(polls.length);
    await held.apps.n1.start(instance);
    expect(held.apps.n1.polling()).toBe(0);
    await held.hold(SAME_NODE, 'returned', ['n1']);
    await expect.poll(held.apps.n1.polling, { timeout: 10_000 }).toBe(polls.length);
  }
  await expectServedBy('n1', 'third', polls);
}, 60_000);

it("the client of Odoo's long poll, which uses POST, is redirected to the same URL", async () => {
  const poll = held.nodes.n1.visit(HOST, '/longpolling/poll', 'POST');
  await expect.poll(held.apps.n1.polling).toBe(1);
  await held.hold(SAME_NODE, 'held', ['n1']);
  held.apps.n1.interrupt();
  const { status, headers } = await poll;
  expect([status, headers.location]).toEqual([307, `http://${HOST}/longpolling/poll`]);
  await held.hold(SAME_NODE, 'returned', ['n1']);
}, 60_000);

it('a request for an app that is down just after a hold gets the maintenance page', async () => {
  await held.apps.n1.stop();
  expect((await held.nodes.n1.visit(HOST)).status).toBe(503);
  await held.apps.n1.start('fourth');
  await held.end();
}, 60_000);

it('a long poll is repeated if its container stops after a new configuration, as in a start-first deploy', async () => {
  const polls = await startPolls();
  held.change('header_up X-Release 2');
  await held.apply('n1');
  held.apps.n1.interrupt();
  await expectServedBy('n1', 'fourth', polls);
}, 60_000);

it('a long poll follows its app to another node', async () => {
  const polls = await startPolls();
  const move = { node: 'n2', from: 'n1' } as const;
  await held.hold(move, 'preparing');
  await held.hold(move, 'held');
  await held.apps.n1.stop();
  await held.hold(move, 'open', names, 'n2');
  await expectServedBy('n2', 'first', polls);
}, 60_000);

import { afterEach, expect, it } from 'vitest';
import { CLOSE_FRAME } from './held-app.ts';
import { startDrain } from './held-drain.ts';
import { HOST, type HoldNodes, names, startHoldNodes } from './hold-nodes.ts';
import { openEvents, openSlow, openWebsocket, type Wire } from './streams.ts';

/**
 * A drain with nothing to wait for takes 0.3 s. One that waited for a stream would take the default
 * of `cutover.drain`, 5 s.
 */
const MAX_IDLE_DRAIN_MS = 2_500;

let held: HoldNodes;
const wires: Wire[] = [];
afterEach(async () => {
  for (const wire of wires.splice(0)) wire.close();
  await held.dispose();
});

/** Through the master and through another node, each over HTTP and HTTPS. */
const routes = (['n1', 'n3'] as const).flatMap((node) => [false, true].map((tls) => ({ node, tls })));

const where = { node: 'n1', from: 'n1' } as const;

/** Opens one connection on each route. Each promise resolves once the app has responded. */
function onEachRoute(open: (port: number, tls: boolean) => Promise<Wire>): Promise<Wire>[] {
  return routes.map(async ({ node, tls }) => {
    const wire = await open(await held.nodes[node].port(tls ? 443 : 80), tls);
    wires.push(wire);
    return wire;
  });
}

const sockets = (by: string) => onEachRoute((port, tls) => openWebsocket(port, HOST, tls, `ready ${by}\n`));
const events = (by: string) => onEachRoute((port, tls) => openEvents(port, HOST, tls, `ready ${by}\n`));

const firstOf = (work: Promise<unknown>[]) =>
  // Nothing is expected to arrive within this time.
  Promise.race([...work, new Promise((resolve) => setTimeout(resolve, 1_000, 'none'))]);

it('drain does not wait for streams, which close when the app stops, and new streams are held', async () => {
  held = await startHoldNodes({ leaving: 500 });
  await held.serving();
  const [open, listening] = [await Promise.all(sockets('first')), await Promise.all(events('first'))];
  await held.hold(where, 'held');
  const startedAt = performance.now();
  const { drained, progress } = startDrain(held);
  await drained;
  expect(progress()).toEqual([]);
  expect(performance.now() - startedAt).toBeLessThan(MAX_IDLE_DRAIN_MS);
  // The drained app still serves its streams until it is stopped.
  for (const wire of open) await wire.exchange('still there\n', 'first: still there\n');
  await held.apps.n1.stop();
  expect(await Promise.all(open.map(({ closed }) => closed))).toEqual(open.map(() => 'end'));
  for (const wire of open) expect(wire.received().subarray(-CLOSE_FRAME.length)).toEqual(CLOSE_FRAME);
  await Promise.all(listening.map(({ closed }) => closed));

  const reopened = [...sockets('second'), ...events('second')];
  expect(await firstOf(reopened)).toBe('none');
  await held.apps.n1.start('second');
  await held.hold(where, 'open', names, 'n1');
  await Promise.all(reopened);
}, 120_000);

/**
 * Requests that are not streams, although some resemble one. The drain must wait for all of them.
 */
const requests: [string, ...string[]][] = [
  ['GET'],
  ['POST', 'Accept: text/event-stream', 'Content-Length: 0'],
  ['GET', 'Accept: text/event-stream, application/json'],
];

it('drain waits for in-flight requests even when streams are open', async () => {
  held = await startHoldNodes({ leaving: 500 });
  await held.serving();
  await Promise.all([...sockets('first'), ...events('first')]);
  const slow = await Promise.all(
    requests.flatMap((request) => onEachRoute((port, tls) => openSlow(port, HOST, tls, request))),
  );
  await held.hold(where, 'held');
  const { drained, isDrained, progress } = startDrain(held);
  await expect.poll(progress, { timeout: 10_000 }).toEqual(['12 in flight']);
  const remainders = slow.map((wire) => wire.exchange('', 'second half'));
  expect(isDrained()).toBe(false);
  held.apps.n1.finish();
  for (const remainder of await Promise.all(remainders)) expect(remainder).toContain('second half');
  const startedAt = performance.now();
  await drained;
  expect(performance.now() - startedAt).toBeLessThan(MAX_IDLE_DRAIN_MS);
}, 120_000);

import { afterEach, describe, expect, it } from 'vitest';
import { type HoldNodes, type Name, names, startHoldNodes } from './hold-nodes.ts';
import { openWire, type Wire } from './streams.ts';

const APP_PORT = 2222;
let held: HoldNodes;
const wires: Wire[] = [];
afterEach(async () => {
  for (const wire of wires.splice(0)) wire.close();
  await held.dispose();
});

const startNodes = async (options: Parameters<typeof startHoldNodes>[0] = {}) => {
  held = await startHoldNodes({ tcp: APP_PORT, ...options });
  await held.serving();
};

const connect = async (node: Name): Promise<Wire> => {
  const wire = await openWire(await held.nodes[node].port(APP_PORT));
  wires.push(wire);
  return wire;
};

const expectEcho = async (node: Name, by: string): Promise<Wire> => {
  const wire = await connect(node);
  await wire.exchange('hello\n', `${by}: hello\n`);
  return wire;
};

/**
 * Opens a connection through each node, sends a line, and expects that none gets a response or is
 * closed. Returns a function that expects the responses from the given instance.
 */
async function openHeld() {
  const open = await Promise.all(names.map(connect));
  const replies = open.map((wire) => wire.exchange('hi\n', ': hi\n'));
  for (const each of replies) each.catch(() => undefined); // The returned function awaits it.
  const first = Promise.race([...replies, ...open.map(({ closed }) => closed)]);
  expect(await Promise.race([first, new Promise((resolve) => setTimeout(resolve, 1_000, 'none'))])).toBe(
    'none',
  );
  return async (by: string) => {
    for (const reply of await Promise.all(replies)) expect(reply).toContain(`${by}: hi\n`);
    // Connections that were held continue to work like any other, also after the hold has ended.
    for (const wire of open) await wire.exchange('and again\n', `${by}: and again\n`);
  };
}

describe("connections to an app's HAPROXY port", () => {
  it('close when the app stops for a redeploy, and new ones are held across reloads until it is back', async () => {
    await startNodes();
    const old = await Promise.all(names.map((name) => expectEcho(name, 'first')));
    const where = { node: 'n1', from: 'n1' } as const;
    await held.hold(where, 'held');
    for (const wire of old) await wire.exchange('still there\n', 'first: still there\n');
    await held.apps.n1.stop();
    expect(await Promise.all(old.map(({ closed }) => closed))).toEqual(old.map(() => 'end'));
    const expectReleased = await openHeld();
    await held.another();
    const expectMoreReleased = await openHeld();
    await held.another();
    await held.apps.n1.start('second');
    await held.hold(where, 'open', names, 'n1');
    await expectReleased('second');
    for (const name of names) await expectEcho(name, 'second');
    await held.end();
    await expectMoreReleased('second');
    for (const name of names) await expectEcho(name, 'second');
  }, 180_000);

  it('are held during a move, even if the old master sees the end of the hold first', async () => {
    await startNodes();
    const old = await Promise.all(names.map((name) => expectEcho(name, 'first')));
    const where = { node: 'n2', from: 'n1' } as const;
    await held.hold(where, 'preparing', ['n2']);
    await held.apps.n2.stop();
    const early = await connect('n2');
    await held.hold(where, 'held');
    await held.apps.n1.stop();
    for (const wire of old) expect(await wire.closed).toBe('end');
    const expectReleased = await openHeld();
    await held.another();
    await held.apps.n2.start('second');
    // n1 forwards its held connections to n2, which still holds them.
    await held.hold(where, 'open', ['n1', 'n3'], 'n2');
    const expectMoreReleased = await openHeld();
    await held.apply('n2');
    await expectReleased('second');
    await expectMoreReleased('second');
    await early.exchange('hi\n', 'second: hi\n');
    for (const name of names) await expectEcho(name, 'second');
    await held.end();
    for (const name of names) await expectEcho(name, 'second');
  }, 180_000);

  it('are served by the old master if the move is undone', async () => {
    await startNodes();
    const where = { node: 'n2', from: 'n1' } as const;
    for (const state of ['preparing', 'held'] as const) await held.hold(where, state);
    await held.apps.n2.stop();
    await held.apps.n1.stop();
    const expectReleased = await openHeld();
    await held.apps.n1.start('back');
    // n1 has not seen the new state, so it still holds the connections that n2 forwards.
    await held.hold(where, 'returned', ['n2', 'n3']);
    const expectMoreReleased = await openHeld();
    await held.hold(where, 'returning', ['n1']);
    await expectReleased('back');
    await expectMoreReleased('back');
    await held.hold(where, 'returned');
    for (const name of names) await expectEcho(name, 'back');
    await held.end();
    for (const name of names) await expectEcho(name, 'back');
  }, 180_000);

  it('are closed when the hold times out, and immediately if the queue is full', async () => {
    await startNodes({ seconds: 6, queue: 2 });
    await held.hold({ node: 'n1', from: 'n1' }, 'held');
    await held.apps.n1.stop();
    const startedAt = Date.now();
    const durations = await Promise.all(
      Array.from({ length: 5 }, async () => {
        const wire = await connect('n1');
        await wire.closed;
        return Date.now() - startedAt;
      }),
    );
    console.log(`closed after ${durations.join(', ')} ms`);
    const [late, early] = [
      durations.filter((each) => each > 5_500),
      durations.filter((each) => each < 2_000),
    ];
    expect([late.length, early.length]).toEqual([2, 3]);
    expect(Math.max(...durations)).toBeLessThan(15_000);
  }, 120_000);
});

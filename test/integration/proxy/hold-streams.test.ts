import { afterEach, expect, it } from 'vitest';
import { CLOSE_FRAME } from './held-app.ts';
import { HOST, type HoldNodes, names, startHoldNodes } from './hold-nodes.ts';
import { openWebsocket, type Wire } from './streams.ts';

let held: HoldNodes;
const wires: Wire[] = [];
afterEach(async () => {
  for (const wire of wires.splice(0)) wire.close();
  await held.dispose();
});

/** Through the master and through another node, each over HTTP and HTTPS. */
const routes = (['n1', 'n3'] as const).flatMap((node) => [false, true].map((tls) => ({ node, tls })));

/** Opens a WebSocket on each route. Each promise resolves once the instance `by` has responded. */
function open(by: string): Promise<Wire>[] {
  return routes.map(async ({ node, tls }) => {
    const port = await held.nodes[node].port(tls ? 443 : 80);
    const wire = await openWebsocket(port, HOST, tls, `ready ${by}\n`);
    wires.push(wire);
    return wire;
  });
}

const startNodes = async (options?: Parameters<typeof startHoldNodes>[0]) => {
  held = await startHoldNodes(options);
  await held.serving();
};

const firstOf = (work: Promise<unknown>[]) =>
  Promise.race([...work, new Promise((resolve) => setTimeout(resolve, 1_000, 'none'))]);

it.each([
  ['during a redeploy', 'n1'],
  ['during a move', 'n2'],
] as const)(
  'WebSockets close cleanly when the app stops, and new ones are held, %s',
  async (_, node) => {
    await startNodes({ leaving: 500 });
    const where = { node, from: 'n1' } as const;
    const old = await Promise.all(open('first'));
    for (const state of node === 'n1' ? (['held'] as const) : (['preparing', 'held'] as const))
      await held.hold(where, state);
    // Open WebSockets continue to work during the hold, across reloads of Caddy and HAProxy.
    for (const wire of old) await wire.exchange('still there\n', 'first: still there\n');
    await held.apps.n1.stop();
    expect(await Promise.all(old.map(({ closed }) => closed))).toEqual(old.map(() => 'end'));
    for (const wire of old) expect(wire.received().subarray(-CLOSE_FRAME.length)).toEqual(CLOSE_FRAME);

    if (node === 'n2') await held.apps.n2.stop();
    const reopened = open('second');
    expect(await firstOf(reopened)).toBe('none');
    await held.another();
    await held.apps[node].start('second');
    await held.hold(where, 'open', names, node);
    for (const wire of await Promise.all(reopened)) await wire.exchange('hi\n', 'second: hi\n');
  },
  120_000,
);

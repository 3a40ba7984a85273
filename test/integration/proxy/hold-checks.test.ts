import { afterEach, expect, it } from 'vitest';
import { visitAt } from './direct-client.ts';
import { HOST, type HoldNodes, names, startHoldNodes } from './hold-nodes.ts';

let held: HoldNodes;
afterEach(() => held.dispose());

/**
 * Recovery takes 60 passing checks, far longer than the app is down. If a check marked the upstream
 * as down, clients would get errors after the app is back.
 */
const HEALTH_CHECKS = 'health_uri /\nhealth_interval 1s\nhealth_passes 60';

it.each([
  ['after a redeploy', 'n1'],
  ['after a move', 'n2'],
] as const)(
  'an app whose site has active health checks is served as soon as it is back, %s',
  async (_, node) => {
    held = await startHoldNodes({ proxied: HEALTH_CHECKS });
    await held.serving();
    const where = { node, from: 'n1' } as const;
    await held.apps[node === 'n1' ? 'n3' : node].stop();
    for (const state of node === 'n1' ? (['held'] as const) : (['preparing', 'held'] as const))
      await held.hold(where, state);
    await held.apps.n1.stop();
    const waiting = names.map((name) => visitAt(held.nodes[name].address, 'http', HOST));
    // The delay is intended: it spans several health checks.
    await new Promise((resolve) => setTimeout(resolve, 3_500));
    await held.apps[node].start('second');
    await held.hold(where, 'open', names, node);
    for (const response of waiting) expect(JSON.parse((await response).body)).toMatchObject({ by: 'second' });
    for (const name of names)
      expect(await visitAt(held.nodes[name].address, 'http', HOST)).toMatchObject({ status: 200 });
  },
  120_000,
);

import { once } from 'node:events';
import { connect } from 'node:tls';
import { afterEach, expect, it } from 'vitest';
import { openDrillLanes } from '../../../src/drill/lanes.ts';
import { startDrillLoad } from '../../../src/drill/load.ts';
import type { DrillSample } from '../../../src/drill/report.ts';
import { HOST, type HoldNodes, names, startHoldNodes } from '../../integration/proxy/hold-nodes.ts';
import { sustainableRate } from './sustainable-rate.ts';

/**
 * Requests per second across three nodes and all connection types, if the host can sustain them.
 */
const REQUESTS_PER_SECOND = 150;

let cluster: HoldNodes;
afterEach(() => cluster.dispose());

/** Performs only a TLS handshake, because a request would be held. */
async function handshake(host: string): Promise<'done'> {
  const socket = connect({ host, port: 443, servername: HOST, rejectUnauthorized: false });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(5_000) });
    return 'done';
  } finally {
    socket.destroy();
  }
}

it('no request of a continuous load fails during a redeploy, a move and the move back', async () => {
  const signal = AbortSignal.timeout(150_000);
  // As on a real node, Caddy's old servers stay up this long after a reload, and ask clients with
  // an open connection to reconnect.
  cluster = await startHoldNodes({ leaving: 500 });
  await cluster.apply(...names);
  const targets = names.flatMap((node) =>
    (['http', 'https'] as const).map((scheme) => {
      const port = scheme === 'http' ? 80 : 443;
      return { node, address: cluster.nodes[node].address, port, site: { scheme, host: HOST, path: '/' } };
    }),
  );
  // Wait until Caddy has issued its certificate.
  await expect
    .poll(
      async () => {
        const lanes = await openDrillLanes(targets, { signal, probeIntervalMs: 0 });
        for (const { client } of lanes) client.close();
        return lanes.length;
      },
      { timeout: 20_000 },
    )
    .toBe(15);
  // A real move copies the certificate. Here, the other Caddy must issue its own.
  const warmUpHold = { node: 'n2', from: 'n1' } as const;
  await cluster.hold(warmUpHold, 'preparing', ['n2']);
  await expect
    .poll(() => handshake(cluster.nodes.n2.address).catch(String), { timeout: 20_000 })
    .toBe('done');
  await cluster.hold(warmUpHold, 'returned');
  await cluster.end();
  const rate = await sustainableRate(targets, REQUESTS_PER_SECOND, signal);
  const samples: DrillSample[] = [];
  const load = startDrillLoad(
    {
      lanes: await openDrillLanes(targets, { signal }),
      rate,
      onSample: (sample) => samples.push(sample),
    },
    'redeploy',
  );
  await load.waitForAllLanes(signal);

  const redeployHold = { node: 'n1', from: 'n1' } as const;
  await cluster.hold(redeployHold, 'held');
  await cluster.apps.n1.stop();
  await cluster.another();
  await cluster.another();
  await cluster.apps.n1.start('first');
  await cluster.hold(redeployHold, 'open', names, 'n1');
  await cluster.end();

  for (const [from, node, phase] of [
    ['n1', 'n2', 'move'],
    ['n2', 'n1', 'back'],
  ] as const) {
    load.mark(phase);
    const moveHold = { node, from };
    await cluster.apps[node].stop();
    await cluster.hold(moveHold, 'preparing', [node]);
    await cluster.hold(moveHold, 'held', ['n3', node, from]);
    await cluster.apps[from].stop();
    await cluster.another();
    await cluster.apps[node].start('first');
    await cluster.hold(moveHold, 'open', names, node);
    await cluster.end();
  }
  await load.stop();

  for (const [phase, all] of Map.groupBy(samples, (sample) => sample.phase)) {
    const longest = Math.max(...all.map(({ wait }) => wait));
    console.log(`${phase}: ${all.length} requests, longest wait ${Math.round(longest)} ms`);
  }
  expect(samples.filter(({ problem }) => problem !== undefined)).toEqual([]);
  expect(new Set(samples.map(({ node, way }) => `${node} ${way}`)).size).toBe(15);
  expect(samples.filter(({ wait }) => wait > 500).length).toBeGreaterThan(rate);
}, 180_000);

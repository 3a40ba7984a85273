import { afterAll, beforeAll, expect, it } from 'vitest';
import type { DrillTarget } from '../../../src/drill/connections/client.ts';
import { type DrillLane, openDrillLanes } from '../../../src/drill/lanes.ts';
import { startDrillLoad } from '../../../src/drill/load.ts';
import type { DrillSample } from '../../../src/drill/report.ts';
import { caddyfileVersion, HOST, startStableNode } from '../../integration/proxy/stable-site.ts';
import type { Node } from '../../integration/proxy/support.ts';
import { sustainableRate } from './sustainable-rate.ts';

const LOADS = 10;
/**
 * Caddy closes an HTTP/2 connection this long after it sends GOAWAY. A client that stalls for
 * longer misses the GOAWAY and loses the requests that it has sent in the meantime.
 */
const GOAWAY_GRACE_MS = 250;
const signal = AbortSignal.timeout(120_000);
let node: Node;
beforeAll(async () => {
  node = await startStableNode(signal);
});
afterAll(() => node.dispose());

const closeLanes = (lanes: readonly DrillLane[]): number => {
  for (const { client } of lanes) client.close();
  return lanes.length;
};

/**
 * Returns the largest number of overlapping requests. Each of them has its own keep-alive
 * connection, and over HTTP/2 each may be sent twice.
 */
const maxConcurrent = (samples: readonly DrillSample[]): number =>
  Math.max(
    ...samples.map(({ at }) => samples.filter((each) => each.at <= at && at <= each.at + each.wait).length),
  );

/**
 * Watches the event loop. The returned function stops watching and returns the longest stall in
 * milliseconds.
 */
function watchStalls(): () => number {
  let [last, longest] = [performance.now(), 0];
  const measure = () => {
    const now = performance.now();
    longest = Math.max(longest, now - last);
    last = now;
  };
  const timer = setInterval(measure, 10);
  return () => {
    measure();
    clearInterval(timer);
    return longest;
  };
}

it('a drill counts no failed requests while Caddy reloads', async () => {
  await node.caddy.load(caddyfileVersion(0), signal);
  const target = (scheme: 'http' | 'https', port: number): DrillTarget => ({
    node: 'n1',
    address: '127.0.0.1',
    port,
    site: { scheme, host: HOST, path: '/' },
  });
  const targets = [target('http', await node.port(80)), target('https', await node.port(443))];
  // Caddy must issue its certificate first.
  await expect
    .poll(() => openDrillLanes(targets, { signal, probeIntervalMs: 0 }).then(closeLanes, String), {
      timeout: 20_000,
    })
    .toBe(5);
  const rate = await sustainableRate(targets, 300, signal);
  const samples: DrillSample[] = [];
  let stall: () => number;
  do {
    // Repeat the run if this process stalled, because the resulting failures are not Caddy's fault.
    samples.length = 0;
    const lanes = await openDrillLanes(targets, { signal });
    stall = watchStalls();
    const load = startDrillLoad({ lanes, rate, onSample: (sample) => samples.push(sample) }, 'reloads');
    await load.waitForAllLanes(signal);
    for (let number = 1; number <= LOADS; number++) await node.caddy.load(caddyfileVersion(number), signal);
    await node.caddy.idle();
    await load.stop();
  } while (stall() > GOAWAY_GRACE_MS);
  expect(samples.filter(({ problem }) => problem !== undefined)).toEqual([]);
  const byWay = Map.groupBy(samples, ({ way }) => way);
  expect(byWay.size).toBe(5);
  // A keep-alive connection that closes with its configuration causes at most one retry.
  const keepAlive = [...byWay].filter(([way]) => !way.endsWith('new connection'));
  const connections = keepAlive.reduce((sum, [, waySamples]) => sum + maxConcurrent(waySamples), 0);
  expect(samples.filter(({ retried }) => retried).length).toBeLessThanOrEqual(connections * LOADS);
});

import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Target } from '../../../src/drill/connections/asker.ts';
import { startLoad } from '../../../src/drill/load.ts';
import { type Lane, lanesOf } from '../../../src/drill/look.ts';
import type { Sample } from '../../../src/drill/report.ts';
import { calmNode, HOST, text } from './calm-site.ts';
import { carriedRate } from './carried-rate.ts';
import type { Node } from './support.ts';

const LOADS = 10;
/**
 * So long after it has said that a connection of HTTP/2 ends, Caddy closes it, in milliseconds. Who
 * stands still until then loses what he has asked meanwhile, and the word itself.
 */
const HEARD_WITHIN = 250;
const signal = AbortSignal.timeout(120_000);
let node: Node;
beforeAll(async () => {
  node = await calmNode(signal);
});
afterAll(() => node.dispose());

const closed = (lanes: readonly Lane[]): number => {
  for (const { asker } of lanes) asker.close();
  return lanes.length;
};

/** Requests that overlap have a kept connection each; by HTTP/2 each may go twice. */
const mostAtOnce = (samples: readonly Sample[]): number =>
  Math.max(
    ...samples.map(({ at }) => samples.filter((each) => each.at <= at && at <= each.at + each.wait).length),
  );

/** Ends by the longest time for which this process stood still, in milliseconds. */
function watchStalls(): () => number {
  let [last, longest] = [performance.now(), 0];
  const look = () => {
    const now = performance.now();
    longest = Math.max(longest, now - last);
    last = now;
  };
  const timer = setInterval(look, 10);
  return () => {
    look();
    clearInterval(timer);
    return longest;
  };
}

it('the load of a drill takes no reload of Caddy for a failure', async () => {
  await node.caddy.load(text(0), signal);
  const target = (scheme: 'http' | 'https', port: number): Target => ({
    node: 'n1',
    address: '127.0.0.1',
    port,
    site: { scheme, host: HOST, path: '/' },
  });
  const targets = [target('http', await node.port(80)), target('https', await node.port(443))];
  // Caddy has to make its certificate first.
  await expect
    .poll(() => lanesOf(targets, { signal, apart: 0 }).then(closed, String), { timeout: 20_000 })
    .toBe(5);
  const rate = await carriedRate(targets, 300, signal);
  const samples: Sample[] = [];
  let stall: () => number;
  do {
    // What a machine loses that stood still says nothing of Caddy.
    samples.length = 0;
    const lanes = await lanesOf(targets, { signal });
    stall = watchStalls();
    const load = startLoad({ lanes, rate, onSample: (sample) => samples.push(sample) }, 'reloads');
    await load.underWay(signal);
    for (let number = 1; number <= LOADS; number++) await node.caddy.load(text(number), signal);
    await node.caddy.idle();
    await load.stop();
  } while (stall() > HEARD_WITHIN);
  expect(samples.filter(({ problem }) => problem !== undefined)).toEqual([]);
  const byWay = Map.groupBy(samples, ({ way }) => way);
  expect(byWay.size).toBe(5);
  // A kept connection that goes with its configuration costs one of the next requests at most.
  const kept = [...byWay].filter(([way]) => !way.endsWith('new connection'));
  const connections = kept.reduce((sum, [, its]) => sum + mostAtOnce(its), 0);
  expect(samples.filter(({ retried }) => retried).length).toBeLessThanOrEqual(connections * LOADS);
});

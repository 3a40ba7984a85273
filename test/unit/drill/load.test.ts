import { beforeEach, describe, expect, test, vi } from 'vitest';
import { openDrillLanes } from '../../../src/drill/lanes.ts';
import { type DrillLoadOptions, startDrillLoad } from '../../../src/drill/load.ts';
import type { DrillSample } from '../../../src/drill/report.ts';
import { faults, PAGE, respondWith, startSite, useServers } from './servers.ts';

useServers();

let signal: AbortSignal;
beforeEach(() => {
  signal = AbortSignal.timeout(60_000);
});

const CONNECTION_KINDS = [
  'http, kept connection',
  'http, new connection',
  'https, HTTP/2',
  'https, kept connection',
  'https, new connection',
];

/** Starts a site and a load on it, and collects the samples. */
async function startLoadedSite(options: Partial<DrillLoadOptions> = {}) {
  const site = await startSite();
  const lanes = await openDrillLanes(site.targets, { signal, probeIntervalMs: 0 });
  const samples: DrillSample[] = [];
  const startedAt = performance.now();
  const load = startDrillLoad(
    { lanes, rate: 200, onSample: (sample) => samples.push(sample), ...options },
    'a',
  );
  await load.waitForAllLanes(signal);
  return { site, load, samples, startedAt };
}

const connectionKindsOf = (samples: readonly DrillSample[]) =>
  [...new Set(samples.map(({ way }) => way))].sort();

describe.each(Object.entries(faults))('a site that responds with %s', (_, { behave, problemPattern }) => {
  test('fails requests on every kind of connection during the fault, but not before or after it', async () => {
    const isLate = problemPattern.test('no response within 1 s');
    // Use a rate at which every response arrives in time, even while other tests use the CPUs.
    const { site, load, samples } = await startLoadedSite({ rate: 25, ...(isLate && { timeoutMs: 1_000 }) });
    load.mark('fault');
    // Earlier requests may still be in flight when the fault starts, so use only the finished ones.
    const before = [...samples];
    site.behave(behave);
    await vi.waitFor(
      () => expect(connectionKindsOf(samples.filter(({ problem }) => problem))).toEqual(CONNECTION_KINDS),
      10_000,
    );
    site.behave(respondWith(200, PAGE));
    load.mark('after');
    const isAfter = ({ phase, problem }: DrillSample) => phase === 'after' && problem === undefined;
    await vi.waitFor(
      () => expect(connectionKindsOf(samples.filter(isAfter))).toEqual(CONNECTION_KINDS),
      10_000,
    );
    await load.stop();
    const failed = samples.filter(({ problem }) => problem !== undefined);
    for (const { problem } of failed) expect(problem).toMatch(problemPattern);
    expect(before.filter(({ problem }) => problem !== undefined)).toEqual([]);
  });
});

describe('the drill load', () => {
  test('sends at its rate on all kinds of connection, even while responses are held', async () => {
    const { site, load, samples, startedAt } = await startLoadedSite();
    const held: (() => void)[] = [];
    site.behave((request, response) => held.push(() => respondWith(200, PAGE)(request, response)));
    load.mark('held');
    const since = performance.now();
    await vi.waitFor(() => {
      expect(performance.now() - since).toBeGreaterThan(1_000);
      expect(held.length).toBeGreaterThan(100);
    }, 10_000);
    const maxRequests = ((performance.now() - startedAt) / 1000) * 200 + 1;
    expect(site.seen.length - 2 * CONNECTION_KINDS.length).toBeLessThanOrEqual(maxRequests);
    site.behave(respondWith(200, PAGE));
    for (const release of held) release();
    await load.stop();
    const waited = samples.filter(({ phase }) => phase === 'held');
    expect(connectionKindsOf(waited)).toEqual(CONNECTION_KINDS);
    expect(samples.filter(({ problem, retried }) => problem !== undefined || retried)).toEqual([]);
    expect(Math.max(...waited.map(({ wait }) => wait))).toBeGreaterThan(500);
  });

  test('reports requests as not sent once the limit on pending requests is reached', async () => {
    const { site, load, samples } = await startLoadedSite({ maxPending: 20 });
    site.behave(() => undefined);
    const unsent = () =>
      samples.filter(({ problem }) => problem === 'not sent: 20 other requests are pending');
    await vi.waitFor(() => expect(unsent().length).toBeGreaterThan(3), 10_000);
    await load.stop({ drop: true });
    expect(samples.filter(({ problem }) => problem)).toEqual(unsent());
  });

  test('sends no more requests after it is stopped', async () => {
    const { site, load, samples } = await startLoadedSite();
    await load.stop();
    const { length } = samples;
    expect(site.seen.length).toBe(length + 2 * CONNECTION_KINDS.length);
    expect(samples.filter(({ problem }) => problem)).toEqual([]);
  });

  test('stops waiting for the lanes when the signal aborts', async () => {
    const site = await startSite();
    const lanes = await openDrillLanes(site.targets, { signal, probeIntervalMs: 0 });
    site.behave(() => undefined);
    const load = startDrillLoad({ lanes, rate: 50, onSample: () => undefined }, 'a');
    const controller = new AbortController();
    const waiting = load.waitForAllLanes(controller.signal);
    controller.abort(new Error('gone'));
    await expect(waiting).rejects.toThrow('gone');
    await load.stop({ drop: true });
  });
});

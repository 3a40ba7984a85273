import { expect, it } from 'vitest';
import type { Container } from '../../../../src/docker/engine.ts';
import {
  containerHostNames,
  countInFlightRequests,
  countNonStreamTraffic,
  drainStep,
} from '../../../../src/engine/actions/drain.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { parseUpstreamRequests, type UpstreamRequests } from '../../../../src/proxy/caddy/requests.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { finishTimeOf, useVirtualTimers } from '../../../support/virtual-timers.ts';

const NETWORK = 'cluster_default';
const inFlight = (host: string, kind: UpstreamRequests['kind'], count: number): UpstreamRequests => ({
  host,
  kind,
  count,
});
const one = [inFlight('web', 'requests', 1)];
const none = [inFlight('web', 'requests', 0)];
const action = { kind: 'drain' as const, project: 'foo', sites: [] };

interface NodeOptions {
  wait?: number;
  exitCode?: number;
  flush?: (options: { signal: AbortSignal }) => Promise<void>;
}

/**
 * Returns a fake node whose Caddy returns one of `responses` per poll, and then repeats the last
 * one. `wait` is the setting `cutover.drain`.
 */
function node(responses: UpstreamRequests[][], { wait = 5_000, exitCode = 0, flush }: NodeOptions = {}) {
  const reported: string[] = [];
  let polls = 0;
  const startedAt = new Date(Date.now() - 1_000);
  const web = { id: 'c', name: 'web', service: 'web', health: 'none', restarts: 0, startedAt };
  const state = exitCode === 0 ? 'running' : 'exited';
  const networks = { [NETWORK]: '172.18.0.3' };
  const deps = {
    engine: {
      containers: async () => [{ ...web, exitCode, state, networks, aliases: {} }] as unknown as Container[],
      logs: async () => 'no such table',
    },
    store: { flush },
    cutover: { hold: 30_000, drain: wait },
    health: { timeout: 1_000, steady: 3_600_000 },
    caddyContainer: 'covey-caddy',
    caddyRequests: async () => {
      const response = responses[Math.min(polls++, responses.length - 1)];
      if (response === undefined) throw new CoveyError('unavailable', 'Caddy does not answer.');
      return response;
    },
  } as unknown as StepFakes;
  const report = (detail: string) => void reported.push(detail);
  const mandate = { app: 'foo', fence: 1, operation: 'o' };
  const { run, undo } = drainStep;
  const optionsWith = (signal = new AbortController().signal) => ({ signal, report, mandate });
  return {
    reported,
    looks: () => polls,
    run: (signal?: AbortSignal, flush?: boolean, aside = 0) =>
      run(deps, { ...action, flush, aside }, optionsWith(signal)),
    undo: (signal?: AbortSignal) => undo?.(deps, action, undefined, optionsWith(signal)),
  };
}

it('finishes when nothing is in flight, but not before just-accepted requests have been counted', async () => {
  const time = useVirtualTimers();
  const { run, reported, looks: polls } = node([none, one, none]);
  expect(await finishTimeOf(time, run())).toBe(200);
  expect(polls()).toBe(5);
  expect(reported).toEqual(['1 in flight']);
});

it('finishes right after the last response if requests have been held for long enough', async () => {
  const { run, looks: polls } = node([one, none]);
  await run(undefined, false, 200);
  expect(polls()).toBe(2);
  const busy = node([...Array(6).fill(one), none]);
  await busy.run();
  expect(busy.looks()).toBe(7);
});

it('is filled in with the duration of the hold, and skipped if there is no hold', () => {
  const context = { results: new Map(), waited: 100, landsFor: undefined };
  expect(drainStep.fill?.(action, { ...context, heldFor: 70 })).toEqual({ ...action, aside: 70 });
  expect(drainStep.fill?.(action, { ...context, heldFor: undefined })).toBeUndefined();
});

it.each([true, false])(
  'flushes the volumes only on request (flush: %s), and does not wait for the flush',
  async (flush) => {
    const flushed: AbortSignal[] = [];
    const { run } = node([none], {
      flush: ({ signal }) => {
        flushed.push(signal);
        return new Promise(() => {});
      },
    });
    await run(undefined, flush);
    expect(flushed.map(({ aborted }) => aborted)).toEqual(flush ? [true] : []);
  },
);

it('reports a failed flush and continues', async () => {
  const { run, reported } = node([none], {
    flush: () => Promise.reject(new CoveyError('failed', 'no sync')),
  });
  await run(undefined, true);
  expect(reported).toEqual(['no sync']);
});

it('does not wait for streams or for requests to other apps', async () => {
  const { run, reported } = node([[inFlight('web', 'streams', 1), inFlight('other-web', 'requests', 1)]]);
  await run();
  expect(reported).toEqual([]);
});

it('does not poll if cutover.drain is 0', async () => {
  const { run, looks: polls } = node([one], { wait: 0 });
  await run();
  expect(polls()).toBe(0);
});

it.each<[string, Parameters<typeof node>, string[]]>([
  ['the wait times out', [[one], { wait: 150 }], ['1 in flight', 'timed out with 1 still in flight']],
  ['Caddy does not respond', [[]], ['Caddy does not answer.']],
])('reports the problem and continues if %s', async (_, args, expected) => {
  const { run, reported } = node(...args);
  await run();
  expect(reported).toEqual(expected);
});

it('is aborted with its operation', async () => {
  const { run } = node([one]);
  await expect(run(AbortSignal.abort(new Error('the lock is lost')))).rejects.toThrow('the lock is lost');
});

it('its undo waits only briefly for the previous release, and succeeds even if that release exits', async () => {
  const up = node([]);
  await up.undo();
  expect(up.reported).toEqual([]);
  const down = node([], { exitCode: 3 });
  await down.undo();
  expect(down.reported).toEqual(['Container web exited with status 3.\n    no such table']);
  await expect(down.undo(AbortSignal.abort(new Error('too long')))).rejects.toThrow('too long');
});

const hosts = ['Foo-web-1', '0123456789ab'];

/** Parses the counts as if Caddy had reported them. */
const parseCounts = (counts: Record<string, number>) => {
  const all = Object.entries(counts).map(([address, count]) => ({ address, num_requests: count }));
  return parseUpstreamRequests({ status: 200, body: JSON.stringify(all) });
};

it.each<[string, number, Record<string, number>, number]>([
  ['only streams', 3, { 'foo-web-1.:80': 2, '0123456789ab.:81': 1 }, 0],
  ['only requests', 2, { 'foo-web-1:80': 2 }, 2],
  ['streams and requests', 5, { 'Foo-web-1.:80': 3, 'Foo-web-1:80': 2 }, 2],
  ['streams to other hosts', 1, { 'bar-web-1.:80': 1, 'foo-web-1.example.com.:80': 1 }, 1],
  ['an upstream with an unresolved stream variable', 1, { 'foo-web-1{http.vars.covey_stream}:80': 1 }, 1],
  ['no counts from Caddy', 2, {}, 2],
  ['a connection to an unknown host name', 2, { 'foo-web-1.:80': 1, 'web:80': 1 }, 1],
  ['streams that share a connection', 2, { 'foo-web-1.:80': 3, 'foo-web-1:80': 1 }, 1],
  ['a stream that ends between the two counts', 2, { 'foo-web-1.:80': 1 }, 1],
])('counts the traffic to wait for, given %s', (_, connections, counts, expected) => {
  expect(countNonStreamTraffic(connections, parseCounts(counts), hosts)).toBe(expected);
});

it.each<[string, Record<string, number>, number]>([
  ["under any of the container's names", { 'shop-web-1:80': 2, 'SHOP:8080': 1, '172.18.0.3:80': 1 }, 4],
  ['without streams', { 'shop-web-1.:80': 3, 'shop-web-1:80': 0 }, 0],
  [
    'with streams, if Caddy before 2.11.2 does not separate them',
    { 'shop-web-1{http.vars.covey_stream}:80': 2 },
    2,
  ],
  [
    'once, although a newer Caddy reports them twice',
    { 'shop-web-1{http.vars.covey_stream}:80': 5, 'shop-web-1:80': 3, 'shop-web-1.:80': 2 },
    3,
  ],
  ['without requests to other hosts', { 'shop-web-10:80': 1, 'unix//run/x.sock': 1 }, 0],
])('requests for an app are counted %s', (_, counts, expected) => {
  const container = {
    id: '0123456789abcdef',
    name: 'shop-web-1',
    service: 'web',
    networks: { cluster_default: '172.18.0.3', other: '172.19.0.3' },
    aliases: { cluster_default: ['shop'], other: ['hidden'] },
  };
  const tenantContainer = {
    ...container,
    networks: { 'covey-tenant-alice': '172.20.0.3', other: '172.19.0.3' },
    aliases: { 'covey-tenant-alice': ['shop'], other: ['hidden'] },
  };
  expect(containerHostNames(tenantContainer, 'cluster_default')).toEqual(
    expect.arrayContaining(['shop', '172.20.0.3']),
  );
  expect(containerHostNames(tenantContainer, 'cluster_default')).not.toContain('hidden');
  const names = containerHostNames(container, 'cluster_default');
  expect(names).toEqual(['shop-web-1', '0123456789ab', 'web', 'shop', '172.18.0.3']);
  expect(countInFlightRequests(names, parseCounts(counts))).toBe(expected);
});

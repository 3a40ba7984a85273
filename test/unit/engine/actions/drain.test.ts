import { expect, it } from 'vitest';
import type { Container } from '../../../../src/docker/engine.ts';
import { drain, namesOf, requestsFor, withoutStreams } from '../../../../src/engine/actions/drain.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { type Requests, requestsIn } from '../../../../src/proxy/caddy/requests.ts';
import type { StepFakes } from '../../../support/steps.ts';

const NETWORK = 'cluster_default';
const asked = (host: string, kind: Requests['kind'], count: number): Requests => ({ host, kind, count });
const one = [asked('web', 'requests', 1)];
const none = [asked('web', 'requests', 0)];
const action = { kind: 'drain' as const, project: 'foo', sites: [] };

interface Node {
  wait?: number;
  exitCode?: number;
  flush?: (options: { signal: AbortSignal }) => Promise<void>;
}

/**
 * A node whose Caddy has these requests under way, look after look, the last for good; `wait` as
 * the setting.
 */
function node(tells: Requests[][], { wait = 5_000, exitCode = 0, flush }: Node = {}) {
  const said: string[] = [];
  let looks = 0;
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
      const told = tells[Math.min(looks++, tells.length - 1)];
      if (told === undefined) throw new CoveyError('unavailable', 'Caddy does not answer.');
      return told;
    },
  } as unknown as StepFakes;
  const report = (_: number, detail: string) => void said.push(detail);
  const mandate = { app: 'foo', fence: 1, operation: 'o' };
  const { run, undo } = drain;
  const given = (signal = new AbortController().signal) => ({ signal, report, mandate });
  return {
    said,
    looks: () => looks,
    run: (signal?: AbortSignal, flush?: boolean, aside = 0) =>
      run(deps, { ...action, flush, aside }, given(signal)),
    undo: (signal?: AbortSignal) => undo?.(deps, action, undefined, given(signal)),
  };
}

it('ends when nothing is under way, but not before what had just come is counted', async () => {
  const { run, said, looks } = node([none, one, none]);
  const begun = performance.now();
  await run();
  // On a busy machine the third look may come late enough to be the last one.
  expect(looks()).toBeGreaterThanOrEqual(3);
  expect(performance.now() - begun).toBeGreaterThanOrEqual(200);
  expect(said).toEqual(['1 in flight']);
});

it('waits no longer than for the last answer where requests have been held back for a while', async () => {
  const { run, looks } = node([one, none]);
  await run(undefined, false, 200);
  expect(looks()).toBe(2);
  const busy = node([...Array(6).fill(one), none]);
  await busy.run();
  expect(busy.looks()).toBe(7);
});

it('is told for how long they have been, and left out where they are not', () => {
  const given = { results: new Map(), waited: 100, landsFor: undefined };
  expect(drain.fill?.(action, { ...given, heldFor: 70 })).toEqual({ ...action, aside: 70 });
  expect(drain.fill?.(action, { ...given, heldFor: undefined })).toBeUndefined();
});

it.each([true, false])(
  'has volumes written out meanwhile where it is to (%s), and waits for that no longer',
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

it('goes on where nothing can be written out', async () => {
  const { run, said } = node([none], { flush: () => Promise.reject(new CoveyError('failed', 'no sync')) });
  await run(undefined, true);
  expect(said).toEqual(['no sync']);
});

it('does not wait for streams, nor for what others are asked', async () => {
  const { run, said } = node([[asked('web', 'streams', 1), asked('other-web', 'requests', 1)]]);
  await run();
  expect(said).toEqual([]);
});

it('is nothing where the setting says so', async () => {
  const { run, looks } = node([one], { wait: 0 });
  await run();
  expect(looks()).toBe(0);
});

it.each<[string, Parameters<typeof node>, string[]]>([
  ['the time is over', [[one], { wait: 150 }], ['1 in flight', 'timed out with 1 still in flight']],
  ['Caddy does not tell', [[]], ['Caddy does not answer.']],
])('goes on where %s', async (_, args, expected) => {
  const { run, said } = node(...args);
  await run();
  expect(said).toEqual(expected);
});

it('ends with its operation', async () => {
  const { run } = node([one]);
  await expect(run(AbortSignal.abort(new Error('the lock is lost')))).rejects.toThrow('the lock is lost');
});

it('is undone when the old release is up again, which has run before, and also where that ends', async () => {
  const up = node([]);
  await up.undo();
  expect(up.said).toEqual([]);
  const down = node([], { exitCode: 3 });
  await down.undo();
  expect(down.said).toEqual(['Container web exited with status 3.\n    no such table']);
  await expect(down.undo(AbortSignal.abort(new Error('too long')))).rejects.toThrow('too long');
});

const hosts = ['Foo-web-1', '0123456789ab'];

/** As Caddy tells it. */
const told = (counts: Record<string, number>) => {
  const all = Object.entries(counts).map(([address, count]) => ({ address, num_requests: count }));
  return requestsIn({ status: 200, body: JSON.stringify(all) });
};

it.each<[string, number, Record<string, number>, number]>([
  ['streams alone', 3, { 'foo-web-1.:80': 2, '0123456789ab.:81': 1 }, 0],
  ['requests alone', 2, { 'foo-web-1:80': 2 }, 2],
  ['both', 5, { 'Foo-web-1.:80': 3, 'Foo-web-1:80': 2 }, 2],
  ['streams of others', 1, { 'bar-web-1.:80': 1, 'foo-web-1.example.com.:80': 1 }, 1],
  ['what a variable stands for', 1, { 'foo-web-1{http.vars.covey_stream}:80': 1 }, 1],
  ['a Caddy that tells of none', 2, {}, 2],
  ['a connection by a name that is not known here', 2, { 'foo-web-1.:80': 1, 'web:80': 1 }, 1],
  ['streams that share a connection', 2, { 'foo-web-1.:80': 3, 'foo-web-1:80': 1 }, 1],
  ['streams that end between the two counts', 2, { 'foo-web-1.:80': 1 }, 1],
])('%s', (_, connections, counts, expected) => {
  expect(withoutStreams(connections, told(counts), hosts)).toBe(expected);
});

it.each<[string, Record<string, number>, number]>([
  ['by any of its names', { 'shop-web-1:80': 2, 'SHOP:8080': 1, '172.18.0.3:80': 1 }, 4],
  ['but for streams', { 'shop-web-1.:80': 3, 'shop-web-1:80': 0 }, 0],
  ['with streams, as a Caddy before 2.11.2 tells', { 'shop-web-1{http.vars.covey_stream}:80': 2 }, 2],
  [
    'once, as a newer one tells of them twice',
    { 'shop-web-1{http.vars.covey_stream}:80': 5, 'shop-web-1:80': 3, 'shop-web-1.:80': 2 },
    3,
  ],
  ['but none of others', { 'shop-web-10:80': 1, 'unix//run/x.sock': 1 }, 0],
])('requests for an app are counted %s', (_, counts, expected) => {
  const container = {
    id: '0123456789abcdef',
    name: 'shop-web-1',
    service: 'web',
    networks: { cluster_default: '172.18.0.3', other: '172.19.0.3' },
    aliases: { cluster_default: ['shop'], other: ['hidden'] },
  };
  const tenants = {
    ...container,
    networks: { 'covey-tenant-alice': '172.20.0.3', other: '172.19.0.3' },
    aliases: { 'covey-tenant-alice': ['shop'], other: ['hidden'] },
  };
  expect(namesOf(tenants, 'cluster_default')).toEqual(expect.arrayContaining(['shop', '172.20.0.3']));
  expect(namesOf(tenants, 'cluster_default')).not.toContain('hidden');
  const names = namesOf(container, 'cluster_default');
  expect(names).toEqual(['shop-web-1', '0123456789ab', 'web', 'shop', '172.18.0.3']);
  expect(requestsFor(names, told(counts))).toBe(expected);
});

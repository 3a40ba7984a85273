import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import {
  createDiversions,
  divertMarkerName,
  interimDiversions,
  stayMarkerName,
} from '../../../src/proxy/cutover/diversions.ts';
import type { HaproxyApp } from '../../../src/render/haproxy/config.ts';
import { holdId } from '../../../src/render/haproxy/hold.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';

let run: string;
beforeEach(async () => {
  run = await mkdtemp(join(tmpdir(), 'covey-asides-'));
});
afterEach(() => rm(run, { recursive: true, force: true }));

const app = (name: string, more: Partial<HaproxyApp> = {}): HaproxyApp => ({
  name,
  master: 'n1',
  ip: '192.0.2.1',
  domains: [],
  maintenance: false,
  ...more,
});
const names = async () => new Set(await readdir(run));
const marker = (name: string) => divertMarkerName(holdId(name));
const stay = (name: string) => stayMarkerName(holdId(name));
const sockets = (name: string) =>
  ['hold', 'pass'].flatMap((kind) =>
    ['http', 'https'].map((scheme) => `${kind}-${holdId(name)}-${scheme}.sock`),
  );
const waiting = (name: string) => ({ name, waits: true, passes: false });
const passing = (name: string) => ({ name, waits: false, passes: true });

it('keeps a marker file for each diverted app until its diversion ends', async () => {
  const diversions = createDiversions(run, IDLE_APP_LIMITS);
  await diversions.set([passing('a')]);
  expect(await names()).toEqual(new Set([marker('a')]));
  await diversions.set(['a', 'c'].map(passing));
  expect(await names()).toEqual(new Set([marker('a'), marker('c')]));
  expect(await createDiversions(run, IDLE_APP_LIMITS).divertedIds()).toEqual(new Set(['a', 'c'].map(holdId)));
  await diversions.set([passing('c')]);
  expect(await names()).toEqual(new Set([marker('c')]));
  await diversions.clear([]);
  expect(await names()).toEqual(new Set([marker('c')]));
  await diversions.set([]);
  expect(await names()).toEqual(new Set());
});

it('keeps the stay file of a held app unless its site changes or its requests are forwarded', async () => {
  const diversions = createDiversions(run, IDLE_APP_LIMITS);
  await diversions.set(['a', 'b', 'c'].map(waiting));
  const all = ['a', 'b', 'c'].flatMap((name) => [marker(name), stay(name)]);
  expect(await names()).toEqual(new Set(all));
  // `other` is not held, the site of `b` changes during the hold, and `c` switches to forwarding.
  await diversions.set([waiting('a'), waiting('b'), passing('c')], ['b', 'other']);
  await diversions.set([waiting('a'), waiting('b'), passing('c')]);
  expect(await names()).toEqual(new Set([marker('a'), stay('a'), marker('b'), marker('c')]));
  // If `c` is held again, some of its requests may already have been released for forwarding.
  await diversions.set(['a', 'b', 'c'].map(waiting));
  expect(await names()).toEqual(new Set([marker('a'), stay('a'), marker('b'), marker('c')]));
  await diversions.set([]);
  await diversions.clear([app('a', { waits: 'open' })]);
  expect(await names()).toEqual(new Set([stay('a')]));
  await diversions.set([waiting('b')]);
  await diversions.clear([app('b', { waits: 'closed' })]);
  expect(await names()).toEqual(new Set([marker('b'), stay('b')]));
});

it('clear removes only the sockets of apps that neither hold nor forward requests', async () => {
  const others = ['caddy-http.7.sock', 'haproxy.sock', 'hold-on.txt', 'aside-what.txt'];
  for (const name of [...['a', 'b', 'gone', 'p'].flatMap(sockets), ...others])
    await writeFile(join(run, name), '');
  await createDiversions(run, IDLE_APP_LIMITS).set([]);
  expect((await names()).size).toBe(20);
  await createDiversions(run, IDLE_APP_LIMITS).clear([
    app('a', { waits: 'open' }),
    app('b'),
    app('p', { passesTo: '192.0.2.2' }),
  ]);
  expect(await names()).toEqual(new Set([...['a', 'p'].flatMap(sockets), ...others]));
});

it('holds requests during a switch between holding and forwarding until HAProxy is updated', () => {
  const parts = (more: Partial<HaproxyApp>) =>
    new Map([['a', app('a', { master: 'n1', isAside: true, ...more })]]);
  const before = (live: Partial<HaproxyApp>, desired: Partial<HaproxyApp>) =>
    interimDiversions(
      'n1',
      parts(live),
      new Map([...parts(desired)].map(([name, value]) => [name, { value }])),
    );
  const [waits, passes] = [{ waits: 'closed' }, { passesTo: '192.0.2.2' }] as const;
  expect(before(waits, passes)).toEqual([{ name: 'a', waits: true, passes: true }]);
  expect(before(passes, waits)).toEqual([waiting('a')]);
  expect(before(passes, passes)).toEqual([passing('a')]);
  expect(before(waits, { waits: 'open', isAside: false })).toEqual([]);
  expect(before({ isAside: false }, waits)).toEqual([]);
});

it('releases held requests as fast as the app responds, and stops if the app is held again', async () => {
  const resolvers: ((left: number) => void)[] = [];
  const limits: number[] = [];
  const inFlight = (_id: string, limit: number) => {
    limits.push(limit);
    return new Promise<number>((resolve) => resolvers.push(resolve));
  };
  const diversions = createDiversions(run, { inFlight, holdMs: 30_000 });
  await diversions.set([waiting('a')]);
  let released = 0;
  const withdraw = Array.from({ length: 200 }, () => diversions.register(holdId('a'), () => released++));
  await diversions.set([]);
  expect(released).toBe(32);
  resolvers.shift()?.(0);
  await vi.waitFor(() => expect(released).toBe(32 + 64));
  // The app is slow, so the batch size stays the same.
  resolvers.shift()?.(40);
  await vi.waitFor(() => expect(released).toBe(32 + 64 + 64));
  withdraw.at(-1)?.();
  await diversions.set([waiting('a')]);
  resolvers.shift()?.(40);
  await vi.waitFor(() => expect(limits).toEqual([8, 16, 56]));
  expect(released).toBe(160);
  await diversions.set([]);
  await vi.waitFor(() => expect(released).toBe(192));
  resolvers.shift()?.(0);
  await vi.waitFor(() => expect(released).toBe(199));
});

it('releases held requests in batches of constant size if the in-flight count is unknown', async () => {
  const limits: number[] = [];
  const responses = [async () => undefined, () => Promise.reject(new Error('no view')), async () => 0];
  const inFlight = async (_id: string, limit: number) => {
    limits.push(limit);
    return responses.shift()?.();
  };
  const diversions = createDiversions(run, { inFlight, holdMs: 30_000 });
  for (const count of [100, 10]) {
    await diversions.set([waiting('a')]);
    let released = 0;
    for (let i = 0; i < count; i++) diversions.register(holdId('a'), () => released++);
    await diversions.set([]);
    await vi.waitFor(() => expect(released).toBe(count));
  }
  expect(limits).toEqual([8, 8, 8]);
});

it('releases the requests of a longer hold in batches after the usual timeout has passed', async () => {
  const diversions = createDiversions(run, { inFlight: () => new Promise(() => undefined), holdMs: 1 });
  await diversions.set([{ ...waiting('a'), longer: 60 }]);
  let released = 0;
  for (let i = 0; i < 100; i++) diversions.register(holdId('a'), () => released++);
  await diversions.set([]);
  expect(released).toBe(32);
});

it('releases requests that are close to their timeout with the first batch', async () => {
  const diversions = createDiversions(run, { inFlight: () => new Promise(() => undefined), holdMs: 1 });
  await diversions.set([waiting('a')]);
  let released = 0;
  for (let i = 0; i < 100; i++) diversions.register(holdId('a'), () => released++);
  await diversions.set([]);
  expect(released).toBe(100);
});

it('fails with the directory in the message if the socket directory is missing', async () => {
  await rm(run, { recursive: true });
  const failed = {
    code: 'failed',
    message: expect.stringContaining(`Cannot update the files in ${run} that control request holding: `),
  };
  await expect(createDiversions(run, IDLE_APP_LIMITS).set([waiting('a')])).rejects.toMatchObject(failed);
  await expect(createDiversions(run, IDLE_APP_LIMITS).clear([])).rejects.toMatchObject(failed);
});

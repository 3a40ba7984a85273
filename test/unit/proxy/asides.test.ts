import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { asideBefore, asideName, asidesIn, stayName } from '../../../src/proxy/cutover/asides.ts';
import type { HaproxyApp } from '../../../src/render/haproxy/config.ts';
import { holdId } from '../../../src/render/haproxy/hold.ts';
import { AT_ONCE } from '../../support/at-once.ts';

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
const aside = (name: string) => asideName(holdId(name));
const stay = (name: string) => stayName(holdId(name));
const sockets = (name: string) =>
  ['hold', 'pass'].flatMap((what) =>
    ['http', 'https'].map((scheme) => `${what}-${holdId(name)}-${scheme}.sock`),
  );
const waiting = (name: string) => ({ name, waits: true, passes: false });
const passing = (name: string) => ({ name, waits: false, passes: true });

it('there is a file for each app whose requests are led aside, until that ends', async () => {
  const asides = asidesIn(run, AT_ONCE);
  await asides.set([passing('a')]);
  expect(await names()).toEqual(new Set([aside('a')]));
  await asides.set(['a', 'c'].map(passing));
  expect(await names()).toEqual(new Set([aside('a'), aside('c')]));
  expect(await asidesIn(run, AT_ONCE).led()).toEqual(new Set(['a', 'c'].map(holdId)));
  await asides.set([passing('c')]);
  expect(await names()).toEqual(new Set([aside('c')]));
  await asides.clear([]);
  expect(await names()).toEqual(new Set([aside('c')]));
  await asides.set([]);
  expect(await names()).toEqual(new Set());
});

it('those that have waited go on in the site to which they came, unless that has changed or serves elsewhere', async () => {
  const asides = asidesIn(run, AT_ONCE);
  await asides.set(['a', 'b', 'c'].map(waiting));
  const all = ['a', 'b', 'c'].flatMap((name) => [aside(name), stay(name)]);
  expect(await names()).toEqual(new Set(all));
  // Another one's site; one that changes while they wait; one that goes back to where it was.
  await asides.set([waiting('a'), waiting('b'), passing('c')], ['b', 'other']);
  await asides.set([waiting('a'), waiting('b'), passing('c')]);
  expect(await names()).toEqual(new Set([aside('a'), stay('a'), aside('b'), aside('c')]));
  // Where it comes back to here somebody may have been told already to go on elsewhere.
  await asides.set(['a', 'b', 'c'].map(waiting));
  expect(await names()).toEqual(new Set([aside('a'), stay('a'), aside('b'), aside('c')]));
  await asides.set([]);
  await asides.clear([app('a', { waits: 'open' })]);
  expect(await names()).toEqual(new Set([stay('a')]));
  await asides.set([waiting('b')]);
  await asides.clear([app('b', { waits: 'closed' })]);
  expect(await names()).toEqual(new Set([aside('b'), stay('b')]));
});

it('the sockets of an app go when none of its requests waits or is passed on, and nothing else does', async () => {
  const others = ['caddy-http.7.sock', 'haproxy.sock', 'hold-on.txt', 'aside-what.txt'];
  for (const name of [...['a', 'b', 'gone', 'p'].flatMap(sockets), ...others])
    await writeFile(join(run, name), '');
  await asidesIn(run, AT_ONCE).set([]);
  expect((await names()).size).toBe(20);
  await asidesIn(run, AT_ONCE).clear([
    app('a', { waits: 'open' }),
    app('b'),
    app('p', { passesTo: '192.0.2.2' }),
  ]);
  expect(await names()).toEqual(new Set([...['a', 'p'].flatMap(sockets), ...others]));
});

it('between two states requests wait until HAProxy has the next one, and go on in no site', () => {
  const parts = (more: Partial<HaproxyApp>) =>
    new Map([['a', app('a', { master: 'n1', isAside: true, ...more })]]);
  const before = (live: Partial<HaproxyApp>, wanted: Partial<HaproxyApp>) =>
    asideBefore('n1', parts(live), new Map([...parts(wanted)].map(([name, value]) => [name, { value }])));
  const [waits, passes] = [{ waits: 'closed' }, { passesTo: '192.0.2.2' }] as const;
  expect(before(waits, passes)).toEqual([{ name: 'a', waits: true, passes: true }]);
  expect(before(passes, waits)).toEqual([waiting('a')]);
  expect(before(passes, passes)).toEqual([passing('a')]);
  expect(before(waits, { waits: 'open', isAside: false })).toEqual([]);
  expect(before({ isAside: false }, waits)).toEqual([]);
});

it('those that have waited go on as fast as their app answers, and wait on where it is stopped again', async () => {
  const answers: ((left: number) => void)[] = [];
  const limits: number[] = [];
  const underWay = (_id: string, limit: number) => {
    limits.push(limit);
    return new Promise<number>((resolve) => answers.push(resolve));
  };
  const asides = asidesIn(run, { underWay, hold: 30_000 });
  await asides.set([waiting('a')]);
  let gone = 0;
  const withdraw = Array.from({ length: 200 }, () => asides.ask(holdId('a'), () => gone++));
  await asides.set([]);
  expect(gone).toBe(32);
  answers.shift()?.(0);
  await vi.waitFor(() => expect(gone).toBe(32 + 64));
  // They take long: no more at a time, beside those that are not through.
  answers.shift()?.(40);
  await vi.waitFor(() => expect(gone).toBe(32 + 64 + 64));
  withdraw.at(-1)?.();
  await asides.set([waiting('a')]);
  answers.shift()?.(40);
  await vi.waitFor(() => expect(limits).toEqual([8, 16, 56]));
  expect(gone).toBe(160);
  await asides.set([]);
  await vi.waitFor(() => expect(gone).toBe(192));
  answers.shift()?.(0);
  await vi.waitFor(() => expect(gone).toBe(199));
});

it('where nobody tells how an app does its requests go on all the same, no more at a time', async () => {
  const limits: number[] = [];
  const tells = [async () => undefined, () => Promise.reject(new Error('no view')), async () => 0];
  const underWay = async (_id: string, limit: number) => {
    limits.push(limit);
    return tells.shift()?.();
  };
  const asides = asidesIn(run, { underWay, hold: 30_000 });
  for (const count of [100, 10]) {
    await asides.set([waiting('a')]);
    let gone = 0;
    for (let i = 0; i < count; i++) asides.ask(holdId('a'), () => gone++);
    await asides.set([]);
    await vi.waitFor(() => expect(gone).toBe(count));
  }
  expect(limits).toEqual([8, 8, 8]);
});

it('who would get no answer in time any more goes on with the first', async () => {
  const asides = asidesIn(run, { underWay: () => new Promise(() => undefined), hold: 1 });
  await asides.set([waiting('a')]);
  let gone = 0;
  for (let i = 0; i < 100; i++) asides.ask(holdId('a'), () => gone++);
  await asides.set([]);
  expect(gone).toBe(100);
});

it('says where nothing can be led aside', async () => {
  await rm(run, { recursive: true });
  const failed = {
    code: 'failed',
    message: expect.stringContaining(`Cannot update the files in ${run} that control request holding: `),
  };
  await expect(asidesIn(run, AT_ONCE).set([waiting('a')])).rejects.toMatchObject(failed);
  await expect(asidesIn(run, AT_ONCE).clear([])).rejects.toMatchObject(failed);
});

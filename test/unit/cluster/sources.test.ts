import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openSourcesCache, watchSources } from '../../../src/cluster/sources.ts';
import type { ViewSources } from '../../../src/cluster/view.ts';
import type { Kv, KvEntry } from '../../../src/consul/kv.ts';
import type { ConsulMembers, Member } from '../../../src/consul/members.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createFeed } from '../../support/feed.ts';

const logger = createLogger({ level: 'silent' });

const sources = (...values: string[]): ViewSources => ({
  apps: values.map((value, index) => ({ key: `app/${index}`, value, modifyIndex: index + 1 })),
  maintenance: ['maintenance/0'],
  members: [{ name: 'n1', address: '10.0.0.1' }],
});

describe('openSourcesCache', () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'covey-routes-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  it('loads undefined if nothing was saved', async () => {
    expect(await openSourcesCache(directory, logger).load()).toBeUndefined();
  });

  it('loads the saved sources without their unused fields', async () => {
    const entry = { ...sources('a').apps[0], createIndex: 1, session: 's' } as KvEntry;
    await openSourcesCache(directory, logger).save({ ...sources(), apps: [entry] });
    expect(await openSourcesCache(directory, logger).load()).toEqual(sources('a'));
  });

  it('stores the last of several concurrent saves, regardless of their sizes', async () => {
    const known = openSourcesCache(directory, logger);
    await known.save(sources('before'));
    // The second value equals the file on disk, but must not be skipped while the first write is
    // pending.
    await Promise.all([known.save(sources('x'.repeat(1_000_000))), known.save(sources('before'))]);
    expect(await known.load()).toEqual(sources('before'));
    const sizes = [900_000, 10, 500_000, 1];
    await Promise.all(sizes.map((size) => known.save(sources('y'.repeat(size)))));
    expect(await known.load()).toEqual(sources('y'));
  });

  it('stores swarm keys, and reads a file from a version without them', async () => {
    const swarm = [{ key: 'swarm/k', value: '{}', modifyIndex: 9 }];
    await openSourcesCache(directory, logger).save({ ...sources('a'), swarm });
    expect(await openSourcesCache(directory, logger).load()).toEqual({ ...sources('a'), swarm });
    await writeFile(join(directory, 'routes.json'), JSON.stringify(sources('a')));
    expect(await openSourcesCache(directory, logger).load()).toEqual(sources('a'));
  });

  it('saves again after a failed write', async () => {
    const state = join(directory, 'state');
    const known = openSourcesCache(state, logger);
    await writeFile(state, 'a file where the folder should be');
    await expect(known.save(sources('a'))).rejects.toMatchObject({ code: 'failed' });
    await rm(state);
    await known.save(sources('b'));
    expect(await known.load()).toEqual(sources('b'));
  });

  it.each(['', '{', '{}'])('starts empty and logs the consequence if the file contains %j', async (text) => {
    const logged: string[] = [];
    const known = openSourcesCache(directory, { error: (message: string) => logged.push(message) });
    await writeFile(join(directory, 'routes.json'), text);
    expect(await known.load()).toBeUndefined();
    expect(logged).toEqual([
      expect.stringMatching(/routes\.json is corrupt .* As a result, no replicated volume can be mounted/),
    ]);
    await known.save(sources('a'));
    expect(await known.load()).toEqual(sources('a'));
  });
});

describe('watchSources', () => {
  const entry = (key: string): KvEntry => ({ key, value: `value of ${key}`, modifyIndex: 3, createIndex: 1 });
  const member = (name: string, state: Member['state']): Member => ({
    name,
    address: `10.0.0.${name.slice(1)}`,
    state,
    server: true,
  });

  function startWatching() {
    const apps = createFeed<{ index: number; entries: KvEntry[] }>();
    const maintenance = createFeed<{ index: number; entries: KvEntry[] }>();
    const swarm = createFeed<{ index: number; entries: KvEntry[] }>();
    const holds = createFeed<{ index: number; entries: KvEntry[] }>();
    const known = createFeed<{ index: number; entries: KvEntry[] }>();
    const cordons = createFeed<{ index: number; entries: KvEntry[] }>();
    cordons.put({ index: 1, entries: [] });
    const members = createFeed<Member[]>();
    const sources = new Map([
      ['app/', apps],
      ['maintenance/', maintenance],
      ['swarm/', swarm],
      ['covey/hold/', holds],
      ['covey/known/', known],
      ['covey/cordons/', cordons],
    ]);
    const kv: Pick<Kv, 'watch'> = {
      watch: (prefix, signal) => {
        const found = sources.get(prefix);
        if (!found) throw new Error(`nobody should watch ${prefix}`);
        return found.watch(signal);
      },
    };
    const watched: Pick<ConsulMembers, 'watch'> = { watch: (signal) => members.watch(signal) };
    const controller = new AbortController();
    const seen: ViewSources[] = [];
    const ended = watchSources(
      { kv: kv as Kv, members: watched as ConsulMembers, logger },
      controller.signal,
      (each) => seen.push(each),
    );
    const turn = () => new Promise<void>((resolve) => setImmediate(resolve));
    return {
      apps,
      maintenance,
      swarm,
      holds,
      known,
      members,
      seen,
      turn,
      stop: () => controller.abort(),
      ended,
    };
  }

  it('emits nothing until every source was read once, then all sources after each change', async () => {
    const { apps, maintenance, swarm, holds, known, members, seen, turn, stop, ended } = startWatching();
    apps.put({ index: 1, entries: [entry('app/foo')] });
    members.put([member('n1', 'alive')]);
    await turn();
    expect(seen).toEqual([]);
    swarm.put({ index: 1, entries: [] });
    await turn();
    expect(seen).toEqual([]);
    holds.put({ index: 1, entries: [] });
    await turn();
    expect(seen).toEqual([]);
    known.put({ index: 1, entries: [] });
    await turn();
    expect(seen).toEqual([]);
    maintenance.put({ index: 2, entries: [] });
    await turn();
    maintenance.put({ index: 3, entries: [entry('maintenance/foo')] });
    await turn();
    expect(seen.map(({ apps, maintenance }) => [apps.length, maintenance])).toEqual([
      [1, []],
      [1, ['maintenance/foo']],
    ]);
    apps.put({ index: 4, entries: [] });
    await turn();
    expect(seen.at(-1)).toMatchObject({ apps: [], maintenance: ['maintenance/foo'], swarm: [] });
    swarm.put({ index: 5, entries: [entry('swarm/k')] });
    await turn();
    expect(seen.at(-1)).toMatchObject({ apps: [], swarm: [{ key: 'swarm/k' }] });
    holds.put({ index: 6, entries: [entry('covey/hold/foo')] });
    await turn();
    expect(seen.at(-1)).toMatchObject({ apps: [], holds: [{ key: 'covey/hold/foo' }] });
    known.put({ index: 7, entries: [entry('covey/known/foo')] });
    await turn();
    expect(seen.at(-1)).toMatchObject({ apps: [], known: [{ key: 'covey/known/foo' }] });
    stop();
    await ended;
  });

  it('lists a failed member, but not one that has left', async () => {
    const { apps, maintenance, swarm, holds, known, members, seen, turn, stop, ended } = startWatching();
    apps.put({ index: 1, entries: [] });
    swarm.put({ index: 1, entries: [] });
    holds.put({ index: 1, entries: [] });
    known.put({ index: 1, entries: [] });
    maintenance.put({ index: 1, entries: [] });
    members.put([member('n1', 'alive'), member('n2', 'failed'), member('n3', 'left')]);
    await turn();
    expect(seen.at(-1)?.members).toEqual([
      { name: 'n1', address: '10.0.0.1' },
      { name: 'n2', address: '10.0.0.2' },
    ]);
    stop();
    await ended;
  });
});

import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { PastRelease } from '../../../../src/app/releases.ts';
import { formatReleases } from '../../../../src/app/releases.ts';
import { loadReleases, namedByReleases, releasesOrNew } from '../../../../src/cluster/releases.ts';
import { releasesAfter } from '../../../../src/engine/operations/change.ts';
import type { Results } from '../../../../src/engine/results.ts';
import { rollback } from '../../../../src/handlers/apps/rollback.ts';
import type { Deps } from '../../../../src/handlers/deps.ts';
import { assertHeld, choicesOf, findTarget } from '../../../../src/handlers/releases/releases.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { fakePeers } from '../../../support/peers.ts';

const { signal } = new AbortController();
const record = (id: string) => ({
  ...parseRecord('shop', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2' })),
  deploy_id: id,
  commit: `commit-${id}`,
});
const existing = { name: 'shop', record: record('now'), index: 5 };
const past: PastRelease = {
  record: record('then'),
  images: { node: 'n1', ids: {} },
  ended: { at: 1, snapshots: { db: 'db@2026-03-01T10:00:00.000000' } },
};

it('a rollback is of the release that was shown', () => {
  expect(findTarget(existing, [past], { to: '', from: 'now' })).toBe(past);
  expect(() => findTarget(existing, [past], { to: '', from: 'before' })).toThrow(
    expect.objectContaining({
      code: 'conflict',
      message: 'shop was deployed after the plan was shown: it runs release now, not before.',
    }),
  );
});

it('a rollback of only the code and only the data is refused', () => {
  const request = { app: 'shop', codeOnly: true, dataOnly: true };
  const call = { signal, caller: { name: 'alice', role: 'operator' } };
  const asked = [request, call] as unknown as Parameters<ReturnType<typeof rollback>>;
  expect(() => rollback({} as Deps)(...asked)).toThrow(
    '`--code-only` and `--data-only` cannot be used together.',
  );
});

it('a snapshot that the master lacks is refused, with the nodes that have it', async () => {
  const choices = choicesOf(past, ['db']);
  const snapshots = choices.map(({ snapshot }) => snapshot.name);
  const deps = {
    bounds: { observe: 1_000 },
    peer: fakePeers({
      Snapshots: async (node: string) => {
        if (node === 'n3') throw new CoveyError('unavailable', 'n3 is away');
        return { snapshots };
      },
    }),
  } as unknown as Deps;
  const about = { existing, target: past, choices, signal };
  await assertHeld(deps, { ...about, held: { snapshots }, live: ['n1'] });
  const lacks = 'n1, the master of shop, is missing snapshot db@2026-03-01T10:00:00.000000 of volume db';
  await expect(assertHeld(deps, { ...about, held: {}, live: ['n1', 'n2', 'n3'] })).rejects.toMatchObject({
    code: 'refused',
    message: `${lacks} (found on n2).`,
    hint: expect.stringContaining('--code-only'),
  });
  await expect(assertHeld(deps, { ...about, held: {}, live: ['n1'] })).rejects.toMatchObject({
    message: `${lacks} (not found on any live node).`,
  });
});

describe('releases that cannot be read', () => {
  const kv = { get: async (key: string) => ({ key, value: '{', modifyIndex: 1, createIndex: 1 }) };

  it('hinders no deploy, but a rollback and a purge', async () => {
    const said: string[] = [];
    expect(
      await releasesOrNew(kv, 'shop', { signal, warn: (warning) => said.push(warning.message) }),
    ).toEqual([]);
    expect(said).toEqual([
      'Cannot parse the list of releases in the Consul key covey/releases/shop. A new list is started, without the earlier releases.',
    ]);
    await expect(loadReleases(kv, 'shop', signal)).rejects.toMatchObject({ code: 'invalid' });
    expect(await namedByReleases(kv, 'shop', signal)).toBeNull();
  });

  it('is no excuse for a deploy where Consul does not answer', async () => {
    const away = { get: () => Promise.reject(new CoveyError('unavailable', 'no leader')) };
    await expect(releasesOrNew(away, 'shop', { signal, warn: () => undefined })).rejects.toThrow('no leader');
  });
});

it('what is committed takes images and snapshots from what the steps gave', () => {
  const data = { from: 'snapshot@n1', snapshots: { cache: 'cache@1' } };
  const records = { from: existing.record, to: record('next') };
  const release = {
    sources: { images: 'build@n1', data },
    releases: [past],
    survey: {
      images: { web: 'i1' },
      containers: [
        { id: 'c', service: 'worker', name: 'w', image: 'web', imageId: 'i0', spare: false, lasting: false },
      ],
    },
  };
  const results = new Map<string, unknown>([
    ['build@n1', { images: { 'shop-web': 'i2' }, services: { web: 'i2' }, added: [] }],
    ['snapshot@n1', { snapshots: { db: 'db@2' } }],
  ]);
  const stored = (given: Results) => formatReleases(releasesAfter(release, records, given));
  const { releases } = JSON.parse(stored(results)) as { releases: PastRelease[] };
  expect(releases.map(({ record: { deploy_id: id } }) => id)).toEqual(['then', 'now', 'next']);
  expect(releases[1]).toMatchObject({
    images: { node: 'n1', ids: { web: 'i1' }, services: { worker: 'i0' } },
    ended: { snapshots: { db: 'db@2', cache: 'cache@1' } },
  });
  expect(releases[2]).toMatchObject({
    images: { node: 'n1', ids: { 'shop-web': 'i2' }, services: { web: 'i2' } },
    ended: null,
  });
  // A master of version 0.1.0 tells nothing of its images.
  const untold = JSON.parse(stored(new Map())) as { releases: PastRelease[] };
  expect(untold.releases[2]?.images).toEqual({ node: 'n1', ids: {} });
});

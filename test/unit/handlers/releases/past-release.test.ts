import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { formatReleases, type PastRelease } from '../../../../src/app/releases.ts';
import {
  loadReleases,
  loadReleasesOrEmpty,
  loadRollbackSnapshots,
} from '../../../../src/cluster/releases.ts';
import { releasesAfter } from '../../../../src/engine/operations/change.ts';
import type { StepResults } from '../../../../src/engine/results.ts';
import { rollbackHandler } from '../../../../src/handlers/apps/rollback.ts';
import {
  findRollbackTarget,
  locateReleaseSnapshots,
  releaseSnapshotChoices,
} from '../../../../src/handlers/releases/releases.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { fakeContext } from '../../../support/context.ts';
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

it('rejects a rollback if the app was deployed after the plan was shown', () => {
  expect(findRollbackTarget(existing, [past], { to: '', from: 'now' })).toBe(past);
  expect(() => findRollbackTarget(existing, [past], { to: '', from: 'before' })).toThrow(
    expect.objectContaining({
      code: 'conflict',
      message: 'shop was deployed after the plan was shown: it runs release now, not before.',
    }),
  );
});

it('rejects a rollback with both --code-only and --data-only', () => {
  const request = { app: 'shop', codeOnly: true, dataOnly: true };
  const call = { signal, caller: { name: 'alice', role: 'operator' } };
  const args = [request, call] as unknown as Parameters<ReturnType<typeof rollbackHandler>>;
  expect(() => rollbackHandler(fakeContext({}))(...args)).toThrow(
    '`--code-only` and `--data-only` cannot be used together.',
  );
});

it('finds the node that has a snapshot of a rollback, or names the nodes that may have it', async () => {
  const choices = releaseSnapshotChoices(past, ['db']);
  const snapshots = choices.map(({ snapshot }) => snapshot.name);
  const locate = (holders: string[]) => {
    const deps = fakeContext({
      timeouts: { observe: 1_000 },
      members: async () => ['n0', 'n1', 'n2', 'n3'].map((name) => ({ name, address: '', state: 'alive' })),
      peer: fakePeers({
        Snapshots: async (node: string) => {
          if (node === 'n3') throw new CoveyError('unavailable', 'n3 is away');
          return holders.includes(node) ? { snapshots } : {};
        },
      }),
    });
    return locateReleaseSnapshots(deps, existing, { target: past, choices }, signal);
  };
  expect(await locate(['n1', 'n2'])).toEqual(choices);
  expect(await locate(['n0'])).toMatchObject([{ holder: 'n0' }]);
  expect(await locate(['n0', 'n2'])).toMatchObject([{ holder: 'n2' }]);
  await expect(locate([])).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining(snapshots.join()),
    hint: expect.stringMatching(/n3.*`covey rollback shop --to then --code-only`/),
  });
});

describe('loading the list of releases', () => {
  const kv = { get: async (key: string) => ({ key, value: '{', modifyIndex: 1, createIndex: 1 }) };

  it('an unreadable list blocks a rollback and a purge, but not a deploy', async () => {
    const warnings: string[] = [];
    expect(
      await loadReleasesOrEmpty(kv, 'shop', { signal, warn: (warning) => warnings.push(warning.message) }),
    ).toEqual([]);
    expect(warnings).toEqual([
      'Cannot parse the list of releases in the Consul key covey/releases/shop. A new list is started, without the earlier releases.',
    ]);
    await expect(loadReleases(kv, 'shop', signal)).rejects.toMatchObject({ code: 'invalid' });
    expect(await loadRollbackSnapshots(kv, 'shop', signal)).toBeNull();
  });

  it('a deploy fails if Consul is unavailable', async () => {
    const unavailable = { get: () => Promise.reject(new CoveyError('unavailable', 'no leader')) };
    await expect(loadReleasesOrEmpty(unavailable, 'shop', { signal, warn: () => undefined })).rejects.toThrow(
      'no leader',
    );
  });
});

it('the commit stores the images and snapshots that the steps returned', () => {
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
  const stored = (stepResults: StepResults) => formatReleases(releasesAfter(release, records, stepResults));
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
  // A master that runs version 0.1.0 does not report its images.
  const unreported = JSON.parse(stored(new Map())) as { releases: PastRelease[] };
  expect(unreported.releases[2]?.images).toEqual({ node: 'n1', ids: {} });
});

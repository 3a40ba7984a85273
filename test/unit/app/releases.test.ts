import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../src/app/record.ts';
import {
  findRelease,
  formatReleases,
  type PastRelease,
  parseReleases,
  releaseMovedTo,
  retainedReleases,
  snapshotsOfReleases,
  withRelease,
} from '../../../src/app/releases.ts';

const record = (id: string, more: Partial<AppRecord> = {}): AppRecord => ({
  ...parseRecord('shop', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1' })),
  deploy_id: id,
  commit: `commit-${id}`,
  ...more,
});
const imagesOf = (id: string) => ({ node: 'n1', ids: { web: `sha256:${id}` } });
const endedOf = (id: string) => ({ at: 1, snapshots: { db: `db@${id}` } });
/** Returns the releases after a deploy of `id`. The last entry of `releases` is the current one. */
const deployed = (releases: readonly PastRelease[], id: string, more: Partial<AppRecord> = {}) => {
  const last = releases.at(-1)?.record;
  return withRelease(releases, {
    leaving: last && { record: last, images: imagesOf('survey'), ended: endedOf(String(last.deploy_id)) },
    arriving: { record: record(id, more), images: imagesOf(id) },
  });
};
const ids = (releases: readonly PastRelease[]) => releases.map(({ record: { deploy_id: id } }) => id);

describe('the list of releases', () => {
  it('contains the current release, and past releases with their final snapshots', () => {
    const releases = deployed(deployed([], 'a'), 'b');
    expect(releases).toEqual([
      { record: record('a'), images: imagesOf('a'), ended: endedOf('a') },
      { record: record('b'), images: imagesOf('b'), ended: null },
    ]);
    expect(parseReleases('key', formatReleases(releases))).toEqual(releases);
    expect(snapshotsOfReleases(releases)).toEqual(['db@a']);
  });

  it('omits a release that a resumed import has replaced, because its data was incomplete', () => {
    const importing = { importing: { source: 'root@old:/srv/shop' } };
    expect(ids(deployed(deployed([], 'a', importing), 'b', importing))).toEqual(['b']);
  });

  it('starts with the release that ran before the list existed, unless that has no commit', () => {
    const firstList = (more: Partial<AppRecord>) =>
      withRelease([], {
        leaving: { record: record('old', more), images: imagesOf('survey'), ended: endedOf('old') },
        arriving: { record: record('new'), images: imagesOf('new') },
      });
    expect(firstList({})[0]).toMatchObject({ images: imagesOf('survey'), ended: endedOf('old') });
    expect(ids(firstList({ commit: undefined }))).toEqual(['new']);
  });

  it('has each release once, the current one last, and at most ten', async () => {
    const order = fc.array(fc.constantFrom(...'abcdefghijklmno'), { minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.property(order, (names) => {
        const releases = names.reduce<PastRelease[]>((all, id) => deployed(all, id), []);
        expect(new Set(ids(releases)).size).toBe(releases.length);
        expect(releases.length).toBeLessThanOrEqual(10);
        expect(releases.at(-1)).toMatchObject({ record: { deploy_id: names.at(-1) }, ended: null });
        for (const { ended } of releases.slice(0, -1)) expect(ended).not.toBeNull();
        expect(retainedReleases(releases).length).toBeLessThan(10);
      }),
    );
  });

  it('retains exactly the past releases that retainedReleases predicts', async () => {
    const some = fc.tuple(fc.constantFrom('v1', 'v2'), fc.constantFrom('n1', 'n2'));
    await fc.assert(
      fc.property(fc.array(some, { minLength: 1, maxLength: 30 }), (all) => {
        let releases: PastRelease[] = [];
        for (const [at, [commit, master]] of all.entries()) {
          const retained = ids(retainedReleases(releases));
          releases = deployed(releases, String(at), { commit, master });
          expect(ids(releases)).toEqual([...retained, String(at)]);
        }
      }),
    );
  });

  it('drops the oldest releases until it fits into Consul, and is empty if the current one does not fit', () => {
    const big = (bytes: number) => ({ caddyfile: 'x'.repeat(bytes) });
    const two = deployed(deployed(deployed([], 'a', big(60_000)), 'b', big(60_000)), 'c', big(60_000));
    expect(ids(two)).toEqual(['b', 'c']);
    expect(deployed(two, 'd', big(200_000))).toEqual([]);
  });

  it.each(['{', '[]', '{"releases":[{}]}'])('rejects the value %s and names its key', (value) => {
    expect(() => parseReleases('covey/releases/shop', value)).toThrow(
      expect.objectContaining({
        code: 'invalid',
        message: 'Cannot parse the list of releases in the Consul key covey/releases/shop.',
      }),
    );
  });
});

describe('the rollback target', () => {
  const releases = deployed(deployed(deployed([], 'aa1'), 'aa2'), 'bb1');
  const find = (to: string, current = 'bb1') =>
    findRelease('shop', releases, { current, to }).record.deploy_id;

  it('is the previous release, or the one whose ID is given', () => {
    expect([find(''), find('aa1'), find('bb', 'aa2')]).toEqual(['aa2', 'aa1', 'bb1']);
    const exact = deployed(deployed([], 'a'), 'ab');
    expect(findRelease('shop', exact, { current: 'ab', to: 'a' }).record.deploy_id).toBe('a');
  });

  it.each([
    ['x', 'not-found', 'No release of shop has a deploy ID that starts with "x".'],
    ['aa', 'invalid', 'Several releases of shop have a deploy ID that starts with "aa".'],
    ['bb1', 'refused', 'Release bb1 is already the current release of shop.'],
  ])('"%s" is rejected as %s', (to, code, message) => {
    expect(() => find(to)).toThrow(expect.objectContaining({ code, message }));
  });

  describe('after a move', () => {
    /** Builds a list from releases written as `commit@node`. Each release's ID is its index. */
    const history = (...all: string[]) =>
      all.reduce<PastRelease[]>((releases, each, at) => {
        const [commit = '', master = ''] = each.split('@');
        return deployed(releases, String(at), { commit, master });
      }, []);
    const before = (...all: string[]) => {
      const current = String(all.length - 1);
      return Number(findRelease('shop', history(...all), { current, to: '' }).record.deploy_id);
    };

    it.each([
      ['a move', ['v1@n1', 'v2@n1', 'v2@n2'], 0],
      ['several moves', ['v1@n1', 'v2@n1', 'v2@n2', 'v2@n3', 'v2@n1'], 0],
      ['a move of the previous release', ['v1@n1', 'v1@n2', 'v2@n2'], 1],
      ['a move with another commit', ['v1@n1', 'v2@n2'], 0],
      ['a move and a redeploy of the same commit', ['v1@n1', 'v1@n2', 'v1@n2'], 1],
      ['a redeploy of the same commit and a move', ['v0@n1', 'v1@n1', 'v1@n1', 'v1@n2'], 1],
      ['a move and a rollback', ['v1@n1', 'v2@n1', 'v2@n2', 'v1@n2'], 2],
      ['a move, a rollback and a move', ['v1@n1', 'v2@n1', 'v1@n1', 'v1@n2'], 1],
      ['the same commit on the same node', ['v1@n1', 'v1@n1'], 0],
    ])('skips releases that only moved, given %s', (_, all, expected) => {
      expect(before(...all)).toBe(expected);
    });

    it('does not exist if the app has only moved, but an earlier release can be chosen by ID', () => {
      const moved = history('v1@n1', 'v1@n2', 'v1@n1');
      expect(() => findRelease('shop', moved, { current: '2', to: '' })).toThrow(
        'shop has no previous release.',
      );
      expect(findRelease('shop', moved, { current: '2', to: '0' }).record.deploy_id).toBe('0');
    });

    it('still exists after many moves, which displace no other release', () => {
      const moves = Array.from({ length: 40 }, (_, at) => `v9@n${at % 3}`);
      const all = history(...Array.from({ length: 8 }, (_, at) => `v${at}@n0`), ...moves);
      expect(all).toHaveLength(10);
      expect(all.slice(0, 8).map(({ record: { commit } }) => commit)).toEqual(
        Array.from({ length: 8 }, (_, at) => `v${at}`),
      );
      expect(findRelease('shop', all, { current: '47', to: '' }).record.commit).toBe('v7');
    });

    it.each([[['n2', 'n1']], [['n2', 'n3']], [['n2', 'n3', 'n1']]])(
      'is still correct after moves across %j have been dropped from the list',
      (nodes) => {
        const moves = Array.from({ length: 25 }, (_, at) => `v2@${nodes[at % nodes.length]}`);
        for (let length = 1; length <= moves.length; length++) {
          // The same commit is deployed twice on one node, and only the second release moves.
          const all = parseReleases(
            '',
            formatReleases(history('v1@n1', 'v2@n1', 'v2@n1', ...moves.slice(0, length))),
          );
          const { record: found } = findRelease('shop', all, { current: String(length + 2), to: '' });
          expect([length, found.deploy_id]).toEqual([length, '1']);
        }
      },
    );

    it('survives if the list is too large for Consul, because moves are dropped first', () => {
      const big = { caddyfile: 'x'.repeat(40_000) };
      const nodes = ['n1', 'n1', 'n2', 'n1'];
      const all = nodes.reduce<PastRelease[]>(
        (releases, master, at) =>
          deployed(releases, String(at), { ...big, master, commit: at === 0 ? 'v1' : 'v2' }),
        [],
      );
      expect(ids(all)).toEqual(['0', '2', '3']);
    });

    it('releaseMovedTo returns the new master of each release that moved', () => {
      const all = history('v1@n1', 'v2@n1', 'v2@n2', 'v2@n2', 'v3@n1');
      expect(all.map((_, at) => releaseMovedTo(all, at))).toEqual([
        undefined,
        'n2',
        undefined,
        undefined,
        undefined,
      ]);
    });
  });

  it('does not exist if only the current release is listed', () => {
    expect(() => findRelease('shop', releases.slice(-1), { current: 'bb1', to: '' })).toThrow(
      'shop has no previous release.',
    );
  });
});

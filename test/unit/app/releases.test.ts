import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../src/app/record.ts';
import {
  findRelease,
  formatReleases,
  keptAfter,
  movedTo,
  type PastRelease,
  parseReleases,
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
/** The releases after a deploy of `id`, of an app whose newest one is the last in `releases`. */
const deployed = (releases: readonly PastRelease[], id: string, more: Partial<AppRecord> = {}) => {
  const last = releases.at(-1)?.record;
  return withRelease(releases, {
    leaving: last && { record: last, images: imagesOf('survey'), ended: endedOf(String(last.deploy_id)) },
    arriving: { record: record(id, more), images: imagesOf(id) },
  });
};
const ids = (releases: readonly PastRelease[]) => releases.map(({ record: { deploy_id: id } }) => id);

describe('what is kept of releases', () => {
  it('has what ran with what its volumes held when it ended, and what runs now', () => {
    const releases = deployed(deployed([], 'a'), 'b');
    expect(releases).toEqual([
      { record: record('a'), images: imagesOf('a'), ended: endedOf('a') },
      { record: record('b'), images: imagesOf('b'), ended: null },
    ]);
    expect(parseReleases('key', formatReleases(releases))).toEqual(releases);
    expect(snapshotsOfReleases(releases)).toEqual(['db@a']);
  });

  it('begins with the release that ran before releases were kept, unless that has no commit', () => {
    const begun = (more: Partial<AppRecord>) =>
      withRelease([], {
        leaving: { record: record('old', more), images: imagesOf('survey'), ended: endedOf('old') },
        arriving: { record: record('new'), images: imagesOf('new') },
      });
    expect(begun({})[0]).toMatchObject({ images: imagesOf('survey'), ended: endedOf('old') });
    expect(ids(begun({ commit: undefined }))).toEqual(['new']);
  });

  it('names each release once, the one that runs last, and no more than ten', () => {
    const order = fc.array(fc.constantFrom(...'abcdefghijklmno'), { minLength: 1, maxLength: 40 });
    fc.assert(
      fc.property(order, (names) => {
        const releases = names.reduce<PastRelease[]>((all, id) => deployed(all, id), []);
        expect(new Set(ids(releases)).size).toBe(releases.length);
        expect(releases.length).toBeLessThanOrEqual(10);
        expect(releases.at(-1)).toMatchObject({ record: { deploy_id: names.at(-1) }, ended: null });
        for (const { ended } of releases.slice(0, -1)) expect(ended).not.toBeNull();
        expect(keptAfter(releases).length).toBeLessThan(10);
      }),
    );
  });

  it('keeps of the old ones what it says beforehand, whatever comes', () => {
    const some = fc.tuple(fc.constantFrom('v1', 'v2'), fc.constantFrom('n1', 'n2'));
    fc.assert(
      fc.property(fc.array(some, { minLength: 1, maxLength: 30 }), (all) => {
        let releases: PastRelease[] = [];
        for (const [at, [commit, master]] of all.entries()) {
          const kept = ids(keptAfter(releases));
          releases = deployed(releases, String(at), { commit, master });
          expect(ids(releases)).toEqual([...kept, String(at)]);
        }
      }),
    );
  });

  it('drops its oldest until it fits into Consul, and itself where one alone does not', () => {
    const big = (bytes: number) => ({ caddyfile: 'x'.repeat(bytes) });
    const two = deployed(deployed(deployed([], 'a', big(60_000)), 'b', big(60_000)), 'c', big(60_000));
    expect(ids(two)).toEqual(['b', 'c']);
    expect(deployed(two, 'd', big(200_000))).toEqual([]);
  });

  it.each(['{', '[]', '{"releases":[{}]}'])('%s is refused by its key', (value) => {
    expect(() => parseReleases('covey/releases/shop', value)).toThrow(
      expect.objectContaining({
        code: 'invalid',
        message: 'Cannot parse the list of releases in the Consul key covey/releases/shop.',
      }),
    );
  });
});

describe('the release to go back to', () => {
  const releases = deployed(deployed(deployed([], 'aa1'), 'aa2'), 'bb1');
  const find = (to: string, current = 'bb1') =>
    findRelease('shop', releases, { current, to }).record.deploy_id;

  it('is the one before the present one, or the one that is named', () => {
    expect([find(''), find('aa1'), find('bb', 'aa2')]).toEqual(['aa2', 'aa1', 'bb1']);
    const exact = deployed(deployed([], 'a'), 'ab');
    expect(findRelease('shop', exact, { current: 'ab', to: 'a' }).record.deploy_id).toBe('a');
  });

  it.each([
    ['x', 'not-found', 'No release of shop has a deploy ID that starts with "x".'],
    ['aa', 'invalid', 'Several releases of shop have a deploy ID that starts with "aa".'],
    ['bb1', 'refused', 'Release bb1 is already the current release of shop.'],
  ])('%s: %s', (to, code, message) => {
    expect(() => find(to)).toThrow(expect.objectContaining({ code, message }));
  });

  describe('after a move', () => {
    /** Each release as `commit@node`; its id is its place. */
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
      ['a move of the release before', ['v1@n1', 'v1@n2', 'v2@n2'], 1],
      ['a move with another commit', ['v1@n1', 'v2@n2'], 0],
      ['a move and the same commit once more', ['v1@n1', 'v1@n2', 'v1@n2'], 1],
      ['the same commit once more and a move', ['v0@n1', 'v1@n1', 'v1@n1', 'v1@n2'], 1],
      ['a move and a rollback', ['v1@n1', 'v2@n1', 'v2@n2', 'v1@n2'], 2],
      ['a move, a rollback and a move', ['v1@n1', 'v2@n1', 'v1@n1', 'v1@n2'], 1],
      ['the same commit on the same node', ['v1@n1', 'v1@n1'], 0],
    ])('is that before what moved: %s', (_, all, expected) => {
      expect(before(...all)).toBe(expected);
    });

    it('is none where there was but a move, which can still be named', () => {
      const moved = history('v1@n1', 'v1@n2', 'v1@n1');
      expect(() => findRelease('shop', moved, { current: '2', to: '' })).toThrow(
        'shop has no previous release.',
      );
      expect(findRelease('shop', moved, { current: '2', to: '0' }).record.deploy_id).toBe('0');
    });

    it('is there after any number of moves, which take no release its place', () => {
      const moves = Array.from({ length: 40 }, (_, at) => `v9@n${at % 3}`);
      const all = history(...Array.from({ length: 8 }, (_, at) => `v${at}@n0`), ...moves);
      expect(all).toHaveLength(10);
      expect(all.slice(0, 8).map(({ record: { commit } }) => commit)).toEqual(
        Array.from({ length: 8 }, (_, at) => `v${at}`),
      );
      expect(findRelease('shop', all, { current: '47', to: '' }).record.commit).toBe('v7');
    });

    it.each([[['n2', 'n1']], [['n2', 'n3']], [['n2', 'n3', 'n1']]])(
      'is there though moves by %j have gone from the list',
      (nodes) => {
        const moves = Array.from({ length: 25 }, (_, at) => `v2@${nodes[at % nodes.length]}`);
        for (let length = 1; length <= moves.length; length++) {
          // The same commit twice on one node: two releases, of which the second one moved.
          const all = parseReleases(
            '',
            formatReleases(history('v1@n1', 'v2@n1', 'v2@n1', ...moves.slice(0, length))),
          );
          const { record: found } = findRelease('shop', all, { current: String(length + 2), to: '' });
          expect([length, found.deploy_id]).toEqual([length, '1']);
        }
      },
    );

    it('makes room of moves first where there is none in Consul', () => {
      const big = { caddyfile: 'x'.repeat(40_000) };
      const nodes = ['n1', 'n1', 'n2', 'n1'];
      const all = nodes.reduce<PastRelease[]>(
        (releases, master, at) =>
          deployed(releases, String(at), { ...big, master, commit: at === 0 ? 'v1' : 'v2' }),
        [],
      );
      expect(ids(all)).toEqual(['0', '2', '3']);
    });

    it('is told of each that went on elsewhere', () => {
      const all = history('v1@n1', 'v2@n1', 'v2@n2', 'v2@n2', 'v3@n1');
      expect(all.map((_, at) => movedTo(all, at))).toEqual([
        undefined,
        'n2',
        undefined,
        undefined,
        undefined,
      ]);
    });
  });

  it('is none where only the present one is known', () => {
    expect(() => findRelease('shop', releases.slice(-1), { current: 'bb1', to: '' })).toThrow(
      'shop has no previous release.',
    );
  });
});

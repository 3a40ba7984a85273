import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../../src/app/record.ts';
import type { PastRelease } from '../../../../../src/app/releases.ts';
import {
  findReleaseOfCommit,
  nodesInFetchOrder,
  type ObtainReleaseInput,
  obtainRelease,
} from '../../../../../src/handlers/apps/deploy/obtain.ts';
import { CoveyError, type ErrorCode } from '../../../../../src/lib/errors.ts';
import { fakePeers } from '../../../../support/peers.ts';

const COMMIT = '0123456789012345678901234567890123456789';
const fetch: ObtainReleaseInput['fetch'] = {
  kind: 'fetch',
  folder: '/deploy/foo-1',
  project: 'foo',
  repo: 'https://git.example.com/foo',
  branch: 'master',
  commit: '',
  from: '',
};

/**
 * Fake nodes. `failing` maps `NODE`, or `NODE from SOURCE`, to the error code of that fetch. All
 * other fetches succeed.
 */
function cluster(failing: Record<string, ErrorCode>, { silent = [] as string[] } = {}) {
  const did: string[] = [];
  const warnings: string[] = [];
  const directories = new Set<string>();
  const answer = async (others: string[], ran?: ObtainReleaseInput['fetch']['ran']) =>
    obtainRelease({
      allowLocalCopy: ran !== undefined,
      master: 'n1',
      others,
      fetch: { ...fetch, ran },
      peer: fakePeers({
        Hello: async (node) => {
          if (silent.includes(node)) throw new CoveyError('unavailable', `${node} does not answer`);
          return { version: '1' };
        },
      }),
      operation: {
        signal: new AbortController().signal,
        app: 'foo',
        emit: ({ warning }) => warnings.push(warning ?? ''),
        prepare: async (node, title, action) => {
          if (action.kind !== 'fetch') throw new Error('only fetches are asked for');
          did.push(`${title} on ${node}`);
          const code = failing[action.from === '' ? node : `${node} from ${action.from}`];
          if (code) throw new CoveyError(code, `git says ${code}`, { hint: 'mend it' });
          if (action.release !== undefined) {
            expect(action).toMatchObject({ ...fetch, commit: COMMIT, from: 'n1', release: 'foo-0' });
          } else if (action.from !== '') {
            expect(directories).toContain(action.from);
            expect(action).toEqual({ ...fetch, commit: COMMIT, from: action.from });
          }
          directories.add(node);
          return { commit: COMMIT };
        },
        forget: async (node) => void directories.delete(node),
      },
    });
  return { did, warnings, releaseDirs: directories, answer };
}

describe('fetching a release', () => {
  it('uses git on the master and no other node if the master can reach the repository', async () => {
    const { did, warnings, releaseDirs, answer } = cluster({});
    expect(await answer(['n2', 'n3'])).toEqual({ commit: COMMIT });
    expect(did).toEqual(['fetch branch master on n1']);
    expect([...releaseDirs]).toEqual(['n1']);
    expect(warnings).toEqual([]);
  });

  it('falls back to the first node that can reach the repository, and deletes its copy', async () => {
    const { did, warnings, releaseDirs, answer } = cluster({ n1: 'unavailable', n2: 'unavailable' });
    expect(await answer(['n2', 'n1', 'n2', 'n3', 'n4'])).toEqual({ commit: COMMIT });
    expect(did).toEqual([
      'fetch branch master on n1',
      'fetch branch master on n2',
      'fetch branch master on n3',
      'fetch commit 0123456789 from n3 on n1',
    ]);
    expect([...releaseDirs]).toEqual(['n1']);
    expect(warnings).toEqual([
      expect.stringMatching(/^n1 cannot reach the repository, so it gets the release from n3\. \S/),
    ]);
  });

  it.each<ErrorCode>(['not-found', 'invalid', 'cancelled', 'failed'])(
    'fails at once with %s, which would be the same on every node',
    async (code) => {
      const { did, answer } = cluster({ n1: code });
      await expect(answer(['n2'])).rejects.toMatchObject({ code });
      expect(did).toHaveLength(1);
      const later = cluster({ n1: 'unavailable', n2: code });
      await expect(later.answer(['n2', 'n3'])).rejects.toMatchObject({ code });
      expect(later.did).toHaveLength(2);
      expect([...later.releaseDirs]).toEqual([]);
    },
  );

  it('fails with one error for all nodes and leaves no directory if none can reach the repository', async () => {
    const { releaseDirs, warnings, answer } = cluster({
      n1: 'unavailable',
      n2: 'unavailable',
      n3: 'unavailable',
    });
    await expect(answer(['n2', 'n3'])).rejects.toMatchObject({
      code: 'unavailable',
      message: 'No live node can reach the repository. n1, n2, n3: git says unavailable',
      hint: 'mend it',
    });
    expect([...releaseDirs]).toEqual([]);
    expect(warnings).toEqual([]);
  });

  it('uses the release that already ran for a failover if no node can reach the repository', async () => {
    const { did, warnings, answer } = cluster({ n1: 'unavailable', n2: 'unavailable' });
    const ran = { commit: COMMIT, release: 'foo-0', nodes: ['n1'] };
    expect(await answer(['n2'], ran)).toEqual({ commit: COMMIT, takenFrom: 'n1' });
    expect(did.at(-1)).toBe('use the local copy of commit 0123456789 on n1');
    expect(warnings).toEqual([expect.stringContaining('n1 runs the release that it already has.')]);
  });

  it("fails with the node's own error if only one node was tried", async () => {
    const { answer } = cluster({ n1: 'unavailable' });
    await expect(answer(['n1'])).rejects.toMatchObject({ message: 'git says unavailable' });
  });

  it('tries no other node if the master itself is unreachable', async () => {
    const { did, answer } = cluster({ n1: 'unavailable' }, { silent: ['n1'] });
    await expect(answer(['n2'])).rejects.toMatchObject({ message: 'n1 does not answer' });
    expect(did).toEqual(['fetch branch master on n1']);
  });

  it('deletes the copy on the other node if the transfer to the master fails', async () => {
    const { releaseDirs, answer } = cluster({ n1: 'unavailable', 'n1 from n2': 'failed' });
    await expect(answer(['n2', 'n3'])).rejects.toMatchObject({ code: 'failed' });
    expect([...releaseDirs]).toEqual([]);
  });
});

describe('finding the release of a commit', () => {
  const live = ['n1', 'n2', 'n3'];
  const recordOf = (id: string, commit?: string) =>
    ({ deploy_id: id, commit, master: 'n1', slave: 'n2', deploy_date: '' }) as AppRecord;
  const past = (id: string, commit: string) => ({ record: recordOf(id, commit) }) as PastRelease;
  const options = {
    existing: { name: 'foo', index: 1, record: recordOf('now', 'c2') },
    releases: [past('first', 'c1'), past('second', 'c1'), past('third', 'c2')],
    master: 'n3',
    live,
  };
  it.each([
    [
      'returns the newest release of that commit',
      { commit: 'c1' },
      { release: 'foo-second', nodes: ['n3', 'n1', 'n2'] },
    ],
    ['returns the current release if it has that commit', { commit: 'c2' }, { release: 'foo-now' }],
    ['omits nodes that are not live', { commit: 'c2', live: ['n2'] }, { nodes: ['n2'] }],
  ])('%s', (_what, overrides, expected) => {
    expect(findReleaseOfCommit('/deploy', { ...options, ...overrides })).toMatchObject(expected);
  });
  it.each([
    ['for a commit that has never run', { commit: 'c3' }],
    ['for an unknown commit', { commit: undefined }],
    ['for a new app', { commit: 'c1', existing: undefined }],
  ])('returns undefined %s', (_what, overrides) => {
    expect(findReleaseOfCommit('/deploy', { ...options, ...overrides })).toBeUndefined();
  });
});

describe('the order in which nodes try to fetch', () => {
  const live = ['a', 'b', 'c', 'd', 'e'];
  const old = (master: string) => ({ name: 'foo', index: 1, record: { master } }) as never;
  it.each([
    [
      'is the coordinator, the old master, the replica, and then the others',
      old('c'),
      'd',
      ['e', 'c', 'd', 'a', 'b'],
    ],
    ['omits an old master that is dead', old('z'), '', ['e', 'a', 'b', 'c', 'd']],
    [
      'is the coordinator, the replica, and then the others for a new app',
      undefined,
      'b',
      ['e', 'b', 'a', 'c', 'd'],
    ],
  ])('%s', (_what, existing, slave, order) => {
    expect(nodesInFetchOrder('e', existing, slave, live)).toEqual(order);
  });
});

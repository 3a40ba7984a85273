import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../../src/app/record.ts';
import type { PastRelease } from '../../../../../src/app/releases.ts';
import {
  askedInOrder,
  type Obtain,
  obtain,
  ranBefore,
} from '../../../../../src/handlers/apps/deploy/obtain.ts';
import { CoveyError, type ErrorCode } from '../../../../../src/lib/errors.ts';
import { fakePeers } from '../../../../support/peers.ts';

const COMMIT = '0123456789012345678901234567890123456789';
const fetch: Obtain['fetch'] = {
  kind: 'fetch',
  folder: '/deploy/foo-1',
  project: 'foo',
  repo: 'https://git.example.com/foo',
  branch: 'master',
  commit: '',
  from: '',
};

/**
 * Nodes that fail in this way when they ask git, or when they take from another one; all others
 * have what is asked.
 */
function cluster(failing: Record<string, ErrorCode>, { silent = [] as string[] } = {}) {
  const did: string[] = [];
  const warnings: string[] = [];
  const folders = new Set<string>();
  const answer = async (others: string[], ran?: Obtain['fetch']['ran']) =>
    obtain({
      orRan: ran !== undefined,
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
            expect(folders).toContain(action.from);
            expect(action).toEqual({ ...fetch, commit: COMMIT, from: action.from });
          }
          folders.add(node);
          return { commit: COMMIT };
        },
        forget: async (node) => void folders.delete(node),
      },
    });
  return { did, warnings, folders, answer };
}

describe('a release', () => {
  it('comes from git where the master reaches it; nobody else is asked', async () => {
    const { did, warnings, folders, answer } = cluster({});
    expect(await answer(['n2', 'n3'])).toEqual({ commit: COMMIT });
    expect(did).toEqual(['fetch branch master on n1']);
    expect([...folders]).toEqual(['n1']);
    expect(warnings).toEqual([]);
  });

  it('comes else from the first node that reaches it, which keeps nothing', async () => {
    const { did, warnings, folders, answer } = cluster({ n1: 'unavailable', n2: 'unavailable' });
    expect(await answer(['n2', 'n1', 'n2', 'n3', 'n4'])).toEqual({ commit: COMMIT });
    expect(did).toEqual([
      'fetch branch master on n1',
      'fetch branch master on n2',
      'fetch branch master on n3',
      'fetch commit 0123456789 from n3 on n1',
    ]);
    expect([...folders]).toEqual(['n1']);
    expect(warnings).toEqual([
      expect.stringMatching(/^n1 cannot reach the repository, so it gets the release from n3\. \S/),
    ]);
  });

  it.each<ErrorCode>(['not-found', 'invalid', 'cancelled', 'failed'])(
    'ends at once with %s, which would be the same elsewhere',
    async (code) => {
      const { did, answer } = cluster({ n1: code });
      await expect(answer(['n2'])).rejects.toMatchObject({ code });
      expect(did).toHaveLength(1);
      const later = cluster({ n1: 'unavailable', n2: code });
      await expect(later.answer(['n2', 'n3'])).rejects.toMatchObject({ code });
      expect(later.did).toHaveLength(2);
      expect([...later.folders]).toEqual([]);
    },
  );

  it('that nobody reaches is one error with every node, and leaves nothing', async () => {
    const { folders, warnings, answer } = cluster({
      n1: 'unavailable',
      n2: 'unavailable',
      n3: 'unavailable',
    });
    await expect(answer(['n2', 'n3'])).rejects.toMatchObject({
      code: 'unavailable',
      message: 'No live node can reach the repository. n1, n2, n3: git says unavailable',
      hint: 'mend it',
    });
    expect([...folders]).toEqual([]);
    expect(warnings).toEqual([]);
  });

  it('that nobody reaches is the one that ran, for a takeover', async () => {
    const { did, warnings, answer } = cluster({ n1: 'unavailable', n2: 'unavailable' });
    const ran = { commit: COMMIT, release: 'foo-0', nodes: ['n1'] };
    expect(await answer(['n2'], ran)).toEqual({ commit: COMMIT, takenFrom: 'n1' });
    expect(did.at(-1)).toBe('use the local copy of commit 0123456789 on n1');
    expect(warnings).toEqual([expect.stringContaining('n1 runs the release that it already has.')]);
  });

  it('that the only node does not reach is the error of that node', async () => {
    const { answer } = cluster({ n1: 'unavailable' });
    await expect(answer(['n1'])).rejects.toMatchObject({ message: 'git says unavailable' });
  });

  it('is not looked for elsewhere when it is the master itself that does not answer', async () => {
    const { did, answer } = cluster({ n1: 'unavailable' }, { silent: ['n1'] });
    await expect(answer(['n2'])).rejects.toMatchObject({ message: 'n1 does not answer' });
    expect(did).toEqual(['fetch branch master on n1']);
  });

  it('that does not arrive leaves nothing where it came from', async () => {
    const { folders, answer } = cluster({ n1: 'unavailable', 'n1 from n2': 'failed' });
    await expect(answer(['n2', 'n3'])).rejects.toMatchObject({ code: 'failed' });
    expect([...folders]).toEqual([]);
  });
});

describe('the release that ran', () => {
  const live = ['n1', 'n2', 'n3'];
  const of = (id: string, commit?: string) =>
    ({ deploy_id: id, commit, master: 'n1', slave: 'n2', deploy_date: '' }) as AppRecord;
  const past = (id: string, commit: string) => ({ record: of(id, commit) }) as PastRelease;
  const about = {
    existing: { name: 'foo', index: 1, record: of('now', 'c2') },
    releases: [past('first', 'c1'), past('second', 'c1'), past('third', 'c2')],
    master: 'n3',
    live,
  };
  it.each([
    ['is the newest of that commit', { commit: 'c1' }, { release: 'foo-second', nodes: ['n3', 'n1', 'n2'] }],
    ['is the present one where that has it', { commit: 'c2' }, { release: 'foo-now' }],
    ['is not looked for on nodes that are away', { commit: 'c2', live: ['n2'] }, { nodes: ['n2'] }],
  ])('%s', (_what, more, found) => {
    expect(ranBefore('/deploy', { ...about, ...more })).toMatchObject(found);
  });
  it.each([
    ['of another commit', { commit: 'c3' }],
    ['of a commit that nobody knows', { commit: undefined }],
    ['of a new app', { commit: 'c1', existing: undefined }],
  ])('is unknown %s', (_what, more) => {
    expect(ranBefore('/deploy', { ...about, ...more })).toBeUndefined();
  });
});

describe('the nodes are asked', () => {
  const live = ['a', 'b', 'c', 'd', 'e'];
  const old = (master: string) => ({ name: 'foo', index: 1, record: { master } }) as never;
  it.each([
    ['the coordinator, the old master, the slave, the others', old('c'), 'd', ['e', 'c', 'd', 'a', 'b']],
    ['no dead old master', old('z'), '', ['e', 'a', 'b', 'c', 'd']],
    ['of a new app', undefined, 'b', ['e', 'b', 'a', 'c', 'd']],
  ])('%s', (_what, existing, slave, order) => {
    expect(askedInOrder('e', existing, slave, live)).toEqual(order);
  });
});

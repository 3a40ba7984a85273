import { describe, expect, it } from 'vitest';
import { findAddressedApp, findIdentity, identify } from '../../../../../src/app/identity.ts';
import { recordSchema } from '../../../../../src/app/record.ts';
import { sourceChangeWarnings } from '../../../../../src/handlers/apps/source/change-source.ts';
import { requestedSource } from '../../../../../src/handlers/apps/source/requested-source.ts';

const OLD = 'https://old.example.com/team/shop';
const NEW = 'https://new.example.com/team/shop';

const app = (name: string, fields: object = {}) => ({
  name,
  index: 1,
  record: recordSchema.parse({ repo_url: OLD, branch: 'master', master: 'n1', ...fields }),
});
const named = (source: object) => ({
  repo_url: 'covey://apps/shop',
  branch: 'covey-up',
  settings: { source },
});
const fromGit = named({ kind: 'git', repo: OLD, branch: 'main' });
const uploaded = named({ kind: 'upload', commit: 'a'.repeat(40) });

function change(fields: object, requested: object, tenant?: string) {
  const existing = app('shop', fields);
  const records = { readable: [existing, app('blog', { repo_url: NEW, branch: 'taken' })], unreadable: [] };
  return requestedSource(existing, { repo: '', branch: '', path: '', ...requested }, { records, tenant });
}

describe('requestedSource', () => {
  it.each([
    [{}, { repo: `${NEW}.git` }, { identity: { name: 'shop', repoUrl: NEW, branch: 'master' } }],
    [
      {},
      { branch: 'next' },
      { identity: { repoUrl: OLD, branch: 'next' }, formerSources: [{ branch: 'master' }] },
    ],
    [{ repo_url: 'covey:shop' }, { repo: NEW }, { identity: { repoUrl: NEW } }],
    [
      { former_sources: [{ repo: NEW, branch: 'master' }] },
      { repo: NEW },
      { formerSources: [{ repo: OLD }] },
    ],
    [
      { settings: { adopted: true } },
      { repo: NEW, path: 'a/' },
      { identity: { repoUrl: NEW }, settings: { path: 'a' } },
    ],
    [
      fromGit,
      { repo: NEW },
      { identity: { branch: 'covey-up' }, settings: { source: { repo: NEW, branch: 'main' } } },
    ],
    [uploaded, { repo: NEW, branch: 'taken' }, { settings: { source: { kind: 'git', repo: NEW } } }],
    [uploaded, { path: '.' }, { settings: { path: '', source: { kind: 'upload' } } }],
  ])('changes the record %j by %j', (fields, requested, expected) => {
    expect(change(fields, requested)).toMatchObject(expected);
  });

  it.each([
    [{}, {}, 'No new source'],
    [{}, { repo: 'ext::sh' }, 'Invalid repository URL'],
    [{}, { branch: '-x' }, 'branch'],
    [{}, { repo: 'covey://apps/blog' }, 'not on a git server'],
    [{ repo_url: 'covey:shop' }, { branch: 'next' }, 'not on a git server'],
    [{}, { path: 'deploy' }, 'has no settings'],
    [fromGit, { path: '../x' }, 'outside the source'],
    [uploaded, { repo: NEW }, 'runs an uploaded directory'],
    [{}, { repo: NEW, branch: 'taken' }, 'already the source of blog'],
    [{}, { repo: 'ssh://git@new.example.com/team/shop', branch: 'taken' }, 'already the source of blog'],
  ])('rejects changing the record %j by %j', (fields, requested, message) => {
    expect(() => change(fields, requested)).toThrow(message);
  });

  it("does not name another owner's app to a tenant", () => {
    expect(() => change({}, { repo: NEW, branch: 'taken' }, 'anna')).toThrow("another user's app");
  });
});

describe('an app whose source has changed', () => {
  const { name } = identify(OLD, 'master');
  const changedTo = (repoUrl: string) => [
    { name, repoUrl, branch: 'master', formerSources: [{ repo: OLD, branch: 'master' }] },
  ];

  it.each([NEW, 'https://old.example.com/other/store', 'ssh://git@old.example.com/team/shop'])(
    'to %s is found by that URL, and no longer by the old one',
    (repo) => {
      expect(findIdentity(repo, 'master', changedTo(repo)).name).toBe(name);
      expect(findAddressedApp(identify(repo, 'master'), changedTo(repo))?.name).toBe(name);
      expect(() => findIdentity(OLD, 'master', changedTo(repo))).toThrow('already belongs to');
      expect(findAddressedApp(identify(OLD, 'master'), changedTo(repo))).toBeUndefined();
    },
  );

  it('is found by the SSH URL of its new repository', () => {
    const existing = changedTo('https://new.example.com/other/store');
    expect(findIdentity('ssh://git@new.example.com/other/store', 'master', existing).name).toBe(name);
  });

  it('gets warnings about the webhook and the status API of the old server', () => {
    const follow = { webhook: {}, report: 'https://old.example.com/api/v4' } as never;
    const records = { before: app('shop').record, after: app('shop', { repo_url: NEW }).record };
    expect(sourceChangeWarnings('shop', { ...records, follow }).map(({ message }) => message)).toEqual([
      expect.stringContaining('changes from'),
      expect.stringContaining('webhook'),
      expect.stringContaining('Commit statuses'),
    ]);
  });
});

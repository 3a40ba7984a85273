import { expect, it } from 'vitest';
import { type UploadOrigin, uploadOriginSchema } from '../../../../src/app/settings/upload-origin.ts';
import {
  compareOrigins,
  type DomainRelation,
  type KnownOrigin,
  type OriginVerdict,
  withOrigin,
} from '../../../../src/cli/up/origin/compare-origins.ts';

const PLAIN = uploadOriginSchema.parse({
  host: 'a',
  machine: 'a',
  directory: '/shop',
  inode: '1',
  files: 'f',
});
const CLONE = { ...PLAIN, remote: 'git.test/shop', prefix: 'docker', first: 'c1', head: 'c2' };
const NEW = { inode: '2', files: 'g' };
const ELSEWHERE = { ...NEW, directory: '/ci/7' };

type Evidence = Partial<KnownOrigin> & {
  domains?: DomainRelation;
  changed?: string[];
  identifying?: string[];
};

it.each<[string, OriginVerdict, UploadOrigin, Partial<UploadOrigin>, Evidence]>([
  ['the same directory with a new domain', 'same', PLAIN, { files: 'g' }, { domains: 'other' }],
  ['a renamed directory', 'same', PLAIN, { directory: '/store', files: 'g' }, {}],
  ['a directory that has become a repository', 'same', PLAIN, CLONE, {}],
  ['a new directory at the same path', 'unknown', PLAIN, NEW, {}],
  ['the same path on another machine', 'other', PLAIN, { ...NEW, host: 'b' }, {}],
  ['the same path on another machine of that name', 'other', PLAIN, { ...NEW, machine: 'b' }, {}],
  ['a directory whose path is unknown', 'other', { ...PLAIN, directory: '' }, NEW, {}],
  ['other files in another directory', 'other', PLAIN, ELSEWHERE, {}],
  ["other files with the app's domain", 'same', PLAIN, ELSEWHERE, { domains: 'same' }],
  ['an exact copy', 'same', PLAIN, { ...ELSEWHERE, files: 'f' }, {}],
  ['a copy with a first domain', 'other', PLAIN, { ...ELSEWHERE, files: 'f' }, { domains: 'first' }],
  ['a copy with another secret', 'other', PLAIN, { ...ELSEWHERE, files: 'f' }, { changed: ['A'] }],
  ['a shallow clone', 'same', CLONE, { ...ELSEWHERE, host: 'ci' }, {}],
  ['a CI job with a rotated secret', 'same', CLONE, { ...ELSEWHERE, host: 'ci' }, { changed: ['A'] }],
  ["another machine's site", 'other', CLONE, { ...ELSEWHERE, host: 'b' }, { identifying: ['A'] }],
  ['a directory without git after an import', 'unknown', { ...CLONE, machine: '', inode: '' }, PLAIN, {}],
  ['a fork', 'same', CLONE, { ...ELSEWHERE, remote: 'git.test/anna/shop' }, { hasHead: true }],
  ['an older clone without a remote', 'same', CLONE, { ...ELSEWHERE, remote: '' }, { hasFirst: true }],
  ['a repository from the same template', 'other', CLONE, { ...ELSEWHERE, remote: 'b' }, { hasFirst: true }],
  ['another repository in the same workspace', 'other', CLONE, { remote: 'git.test/blog' }, {}],
  ['another directory of a monorepo', 'other', CLONE, { ...ELSEWHERE, prefix: 'blog/docker' }, {}],
  ['a clone with another domain', 'other', CLONE, ELSEWHERE, { domains: 'other' }],
  ['a clone with other passwords', 'other', CLONE, ELSEWHERE, { changed: ['A'] }],
])(
  '%s is %s',
  (_, verdict, origin, changes, { domains = 'not-named', changed = [], identifying = [], ...evidence }) => {
    const known: KnownOrigin = { origin, hasHead: false, hasFirst: false, ...evidence };
    expect(
      compareOrigins({ ...origin, ...changes }, [known], { domains, variables: { changed, identifying } }),
    ).toBe(verdict);
  },
);

it('CI jobs on changing machines do not displace the first origin', () => {
  let origins = [CLONE];
  for (const job of ['1', '2', '3', '4', '5'])
    origins = withOrigin({ ...CLONE, host: job, inode: `job ${job}` }, origins);
  expect(origins.map(({ host }) => host)).toEqual(['5', '4', '3', 'a']);
});

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { findIdentity, identify, projectOf } from '../../../src/app/identity.ts';

const vectors = [
  ['ssh://git@gitlab.example.com/hosting/foobar', 'master', 'foobar_master.ddb14', 'foobarmasterddb14'],
  ['https://gitlab.example.com/hosting/FooBar.git', 'Prod-1.2', 'foobar_Prod-1.2.ddb14', 'foobarrod12ddb14'],
  ['git@gitlab.example.com:hosting/foobar.git', 'master', 'foobar_master.c83c5', 'foobarmasterc83c5'],
  ['https://gitlab.example.com/hosting/foobar/', 'qualif', 'foobar_qualif.4f94d', 'foobarqualif4f94d'],
  [
    'https://github.com/mlfmonde/cluster_lab_test_service',
    'without_caddyfile',
    'cluster_lab_test_service_without_caddyfile.89b06',
    'clusterlabtestservicewithoutcaddyfile89b06',
  ],
] as const;

describe('identify', () => {
  it.each(vectors)('derives the name and project of %s %s', (repo, branch, name, project) => {
    expect(identify(repo, branch)).toMatchObject({ name, project });
    expect(identify(`  ${repo} `, ` ${branch}\n`)).toMatchObject({ name, project });
  });

  it('ignores user, port, query and fragment', () => {
    const name = identify('ssh://git@gitlab.example.com/hosting/foobar', 'master').name;
    expect(identify('https://me:secret@gitlab.example.com:8443/hosting/foobar?x=1#y', 'master').name).toBe(
      name,
    );
  });

  it('slugifies a branch with special characters, and gives such branches distinct names', () => {
    const a = identify('https://h/x/foobar', 'feature/x');
    const b = identify('https://h/x/foobar', 'feature x');
    expect(a.name).toMatch(/^foobar_feature-x\.[0-9a-f]{5}$/);
    expect(a.name).not.toBe(b.name);
    expect(a.name.split('.').at(-1)).not.toBe(
      identify('https://h/x/foobar', 'feature-x').name.split('.').at(-1),
    );
  });

  it.each([
    ['', 'master', /No repository URL/],
    ['https://h/x', '  ', /No branch was specified for/],
    ['https://h/', 'master', /The repository URL \S+ has no path/],
  ])('rejects the repository %j with the branch %j', (repo, branch, message) => {
    expect(() => identify(repo, branch)).toThrow(message);
  });

  it('rejects a recorded name from which no compose project can be derived', () => {
    const existing = [{ name: '---', repoUrl: 'https://h/x', branch: 'master' }];
    expect(() => findIdentity('https://h/x', 'master', existing)).toThrow(
      'Cannot derive a compose project name from the app name --- of https://h/x.',
    );
  });

  it('always derives a valid compose project name', async () => {
    await fc.assert(
      fc.property(fc.webUrl({ withQueryParameters: true }), fc.string({ minLength: 1 }), (url, branch) => {
        fc.pre(branch.trim() !== '' && new URL(url).pathname.replace(/\//g, '') !== '');
        const { name, project } = identify(url, branch);
        expect(project).toMatch(/^[a-z0-9]+$/);
        expect(project).toBe(projectOf(name));
      }),
    );
  });
});

describe('findIdentity', () => {
  const existing = [
    { name: 'foobar_master.ddb14', repoUrl: 'ssh://git@gitlab.example.com/hosting/foobar', branch: 'master' },
  ];

  it('treats the SSH and HTTPS URLs of one host as the same app', () => {
    expect(findIdentity('https://gitlab.example.com/hosting/foobar.git', 'master', existing).name).toBe(
      'foobar_master.ddb14',
    );
  });

  it('rejects the same path on another host, naming both repositories', () => {
    expect(() => findIdentity('https://other.example.com/hosting/foobar', 'master', existing)).toThrow(
      /other\.example\.com\S* \(master\) would be named foobar_master\.ddb14, but that name already belongs to .*gitlab\.example\.com/,
    );
  });

  it('rejects two apps that would share a project, naming both', () => {
    expect(() => findIdentity('https://gitlab.example.com/hosting/foobar', 'mas-ter', existing)).toThrow(
      /foobar_mas-ter\.ddb14 and foobar_master\.ddb14/,
    );
  });

  it('retains the name of an existing record, even if the current rule gives another', () => {
    const old = [
      { name: 'foobar_feature/x.ddb14', repoUrl: 'https://h/hosting/foobar', branch: 'feature/x' },
    ];
    expect(findIdentity('https://h/hosting/foobar.git', 'feature/x', old)).toMatchObject({
      name: 'foobar_feature/x.ddb14',
      project: 'foobarfeaturexddb14',
    });
  });
});

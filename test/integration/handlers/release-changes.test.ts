import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { APP_PREFIX, RELEASES_PREFIX } from '../../../src/app/keys.ts';
import { compareCommits } from '../../../src/git/compare.ts';
import { releaseChangesHandler } from '../../../src/handlers/releases/release-changes.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { fakeContext } from '../../support/context.ts';
import { fakePeers } from '../../support/peers.ts';
import { apps } from '../../support/records.ts';

const APP = 'shop_main.11111';
const { signal } = new AbortController();
let root: string;
const commits: string[] = [];

const git = async (...args: string[]) =>
  (
    await runCommand('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
      cwd: join(root, 'origin'),
    })
  ).stdout.trim();

/** Commits a file, and clones that commit without its parents, as a release does. */
async function addRelease(message: string, text: string) {
  await writeFile(join(root, 'origin', 'prix été.txt'), text);
  await git('add', '.');
  await git('commit', '-m', 'Not deployed');
  await git('commit', '--allow-empty', '-m', message, '-m', 'The body.');
  await git('clone', '--depth=1', `file://${root}/origin`, `../r${commits.length}`);
  commits.push(await git('rev-parse', 'HEAD'));
}

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-changes-'));
  await mkdir(join(root, 'origin'));
  await git('init');
  await addRelease('First', 'one\n');
  await addRelease('Second', 'two\n');
  await addRelease('Large', 'a line\n'.repeat(100_000));
  // A container may have changed this file, so git must not read it.
  await writeFile(join(root, 'r1/.git/config'), 'not a configuration');
});
afterAll(() => rm(root, { recursive: true }));

const variables = (version: string, ...names: string[]) => ({
  version,
  names: names.map((name) => ({ name, file: '' })),
});

/** @param checkouts the releases that each reachable node has */
function changesOf(deployId: string, checkouts: Record<string, string[]>) {
  const releases = [
    { master: 'n1', settings: { variables: variables('1', 'OLD') } },
    { master: 'n1', settings: { variables: variables('2', 'KEY') } },
    {
      master: 'n2',
      settings: {
        variables: variables('3', 'KEY'),
        domains: [{ host: 'a.example.com', service: 'web', port: 80 }],
      },
    },
  ].map((fields, at) => ({
    record: {
      ...apps.get('alpha_master.11111'),
      ...fields,
      slave: null,
      deploy_id: `r${at}`,
      commit: commits[at],
    },
    images: { node: 'n1', ids: {} },
    ended: null,
  }));
  const deps = fakeContext({
    kv: {
      list: async () => [{ key: `${APP_PREFIX}${APP}`, value: JSON.stringify(releases[2]?.record) }],
      get: async (key: string) =>
        key === `${RELEASES_PREFIX}${APP}` ? { value: JSON.stringify({ releases }) } : undefined,
    },
    peer: fakePeers({
      Commits: async (node, request) => {
        if (!checkouts[node]) throw new CoveyError('unavailable', 'It is down.');
        return compareCommits(
          checkouts[node].map((name) => join(root, name)),
          request,
          signal,
        );
      },
    }),
  });
  return releaseChangesHandler(deps)(
    { app: APP, deployId },
    { signal, caller: { name: 'n1', role: 'peer' } },
  );
}

test('lists the subject and the changed settings of each release, from several nodes', async () => {
  expect(await changesOf('', { n1: ['r0', 'r1'], n2: ['r2'] })).toMatchObject({
    patch: '',
    releases: [
      { subject: 'First', previousCommit: '', settings: [] },
      {
        subject: 'Second',
        previousCommit: commits[0],
        settings: [
          { kind: 'variable', name: 'OLD', change: 'removed' },
          { kind: 'variable', name: 'KEY', change: 'added' },
        ],
      },
      {
        subject: 'Large',
        settings: [
          { kind: 'master', before: 'n1', after: 'n2' },
          { kind: 'domain', name: 'a.example.com', after: 'web:80' },
          { kind: 'variable', name: '', change: 'changed' },
        ],
      },
    ],
  });
});

test('returns the patch from a former master if the current one does not have the commits', async () => {
  const { patch, problem } = await changesOf('r1', { n1: ['r0', 'r1'], n2: [] });
  expect(patch).toMatch(/^diff --git a\/prix été.txt [\s\S]*\n-one\n\+two\n$/);
  expect(problem).toBeUndefined();
});

test('cuts a long patch off after a complete line', async () => {
  const { patch = '', truncated } = await changesOf('r2', { n2: ['r1', 'r2'] });
  expect([truncated, patch.endsWith('+a line\n'), Math.ceil(patch.length / 1024)]).toEqual([true, true, 256]);
});

test('reports why a patch is missing, and rejects an unknown release', async () => {
  expect(await changesOf('r2', { n2: ['r2'] })).toMatchObject({
    problem: 'n1: It is down.',
    releases: [{ subject: 'Large' }],
  });
  await expect(changesOf('r9', {})).rejects.toMatchObject({ code: 'not-found' });
});

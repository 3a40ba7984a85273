import { chmod, lstat, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { UPLOAD_MANIFEST_FILE } from '../../../src/app/settings/upload-manifest.ts';
import { prepareUpload } from '../../../src/cli/up/upload/prepare-upload.ts';
import type { UploadPaths } from '../../../src/cli/up/upload/project-needs.ts';
import { applyUploadManifest } from '../../../src/git/upload-files.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { writeSourceTree } from '../../support/source-tree.ts';

const FILES = { 'app/tmp/pid': '', 'app/my.cnf': '', 'state.json': '', 'other.txt': '', 'data/rows': '' };

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-owners-'));
  for (const side of ['local', 'node']) await writeSourceTree(join(root, side), FILES);
  await runCommand('chmod', ['--recursive', 'u=rwX,go=rX', root]);
  await runCommand('chown', ['--recursive', '501:20', join(root, 'local')]);
});
afterEach(() => rm(root, { recursive: true }));

/** Applies the upload's manifest to a checkout, and returns the owners and modes of some paths. */
async function accessOnNode(paths: Partial<UploadPaths>, files: string[]): Promise<string[]> {
  const selected = { omit: [], data: [], required: [], ...paths };
  const { objects } = await prepareUpload(join(root, 'local'), selected, new AbortController().signal);
  const manifest = objects.find(({ content }) => `${content}`.startsWith('{"version"'));
  if (manifest) await writeFile(join(root, 'node', UPLOAD_MANIFEST_FILE), `${manifest.content}`);
  await applyUploadManifest(join(root, 'node'));
  const stats = await Promise.all(files.map((file) => lstat(join(root, 'node', file))));
  return stats.map(({ uid, gid, mode }) => `${uid}:${gid} ${(mode & 0o777).toString(8)}`);
}

const mount = (path: string, more: object = {}) => ({ path, target: '/mounted', ...more });

it('keeps the owners in writable mounts, and gives the other files to root', async () => {
  const writable = [mount('app'), mount('state.json')];
  expect(
    await accessOnNode({ writable }, ['app/tmp', 'app/tmp/pid', 'state.json', 'other.txt', '.']),
  ).toEqual(['501:20 755', '501:20 644', '501:20 644', '0:0 644', '0:0 755']);
});

it('keeps the owner of the root directory if a service can write to it', async () => {
  expect(await accessOnNode({ writable: [mount('.')] }, ['.'])).toEqual(['501:20 755']);
});

it.each([
  ['a numeric user', { user: { uid: 1000, gid: 5 } }, ['1000:5 755', '1000:5 644', '1000:5 644']],
  ['an unknown user', {}, ['0:0 777', '0:0 666', '0:0 644']],
  ['a target in /etc', { target: '/etc/cron.d' }, ['0:0 755', '0:0 644', '0:0 644']],
])('if owners do not apply locally, a mount with %s gets suitable modes', async (_, more, expected) => {
  const paths = { writable: [mount('app', more)], ownersApply: false };
  expect(await accessOnNode(paths, ['app/tmp', 'app/tmp/pid', 'app/my.cnf'])).toEqual(expected);
});

it.each([
  [true, '501:20 640'],
  [false, '0:0 644'],
])('if it is %s that owners apply locally, data is checked out as %s', async (ownersApply, expected) => {
  await chmod(join(root, 'local/data/rows'), 0o640);
  expect(await accessOnNode({ data: ['data'], ownersApply }, ['data/rows'])).toEqual([expected]);
});

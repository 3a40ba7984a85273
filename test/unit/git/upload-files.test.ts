import { mkdir, mkdtemp, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { UPLOAD_MANIFEST_FILE } from '../../../src/app/settings/upload-manifest.ts';
import { applyUploadManifest } from '../../../src/git/upload-files.ts';

let root: string;
let release: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-manifest-'));
  release = join(root, 'release');
  await mkdir(release);
  await writeFile(join(release, 'file'), '');
  await symlink('..', join(release, 'link'));
});
afterEach(() => rm(root, { recursive: true }));

async function apply(entry: object): Promise<void> {
  await writeFile(join(release, UPLOAD_MANIFEST_FILE), JSON.stringify({ version: 1, entries: [entry] }));
  await applyUploadManifest(release);
}

it.each([
  { path: '../new', kind: 'directory' },
  { path: 'new', bytes: Buffer.from('../new').toString('base64'), kind: 'directory' },
  { path: '', kind: 'directory' },
  { path: '.git/hooks', kind: 'directory' },
  { path: 'link/new', kind: 'directory' },
  { path: 'link', kind: 'file' },
  { path: 'file', kind: 'device' },
])('rejects the manifest entry %j', async (entry) => {
  await expect(apply({ ...entry, mode: 0o777 })).rejects.toMatchObject({ code: 'invalid' });
  expect(await readdir(root)).toEqual(['release']);
});

it.each([
  ['makes a private file without an owner readable', 0o600, 0o644],
  ['never sets setuid or setgid', 0o6755, 0o755],
])('%s', async (_, mode, expected) => {
  await apply({ path: 'file', kind: 'file', mode });
  expect((await stat(join(release, 'file'))).mode & 0o7777).toBe(expected);
});

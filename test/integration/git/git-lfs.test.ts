import { createHash, randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { removeOldReleaseDirs } from '../../../src/docker/release-cleanup.ts';
import { createGit } from '../../../src/git/git.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { createCleanup } from '../peer/support.ts';
import { bare, commit, inWork, tempDir, useRepo, work } from './git-repo.ts';
import { serveGit } from './git-web.ts';

useRepo();
beforeAll(() => aptInstall(['git-lfs']), 300_000);

const cleanup = createCleanup();
afterEach(() => cleanup.run());

let dir: string;
/** The objects on the Git LFS server, by hash. */
let lfsObjects: Map<string, Uint8Array>;
beforeEach(() => {
  dir = path.join(tempDir, 'deploy', 'app-1');
  lfsObjects = new Map();
});

/** Stores random content on the Git LFS server, and writes its pointer into the working tree. */
async function addLfsFile(name: string, size = 3_000): Promise<Buffer> {
  const content = randomBytes(size);
  const hash = createHash('sha256').update(content).digest('hex');
  lfsObjects.set(hash, content);
  const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${hash}\nsize ${size}\n`;
  await mkdir(path.dirname(path.join(work, name)), { recursive: true });
  await writeFile(path.join(work, name), pointer);
  return content;
}

async function serve(lfs: ReadonlyMap<string, Uint8Array> | undefined = lfsObjects) {
  const server = await serveGit(tempDir, { ...(lfs && { lfs }) });
  cleanup.add(server.close);
  return `${server.url}/bare.git`;
}

it('checks out Git LFS files, even those that .lfsconfig excludes, and git reports no changes', async () => {
  await writeFile(path.join(work, 'plain.bin'), 'was here before Git LFS');
  await commit('without');
  await inWork('update-index', '--assume-unchanged', 'plain.bin');
  await writeFile(path.join(work, '.gitattributes'), '*.bin filter=lfs diff=lfs merge=lfs -text\n');
  await writeFile(path.join(work, '.lfsconfig'), '[lfs]\n\tfetchexclude = video\n');
  const files = {
    'a b.bin': await addLfsFile('a b.bin'),
    'video/ü.bin': await addLfsFile('video/ü.bin', 2_000_000),
  };
  const head = await commit('one');
  expect(await createGit().checkout(await serve(), 'master', null, dir)).toBe(head);
  for (const [name, content] of Object.entries(files))
    expect(content.equals(await readFile(path.join(dir, name)))).toBe(true);
  expect(await readFile(path.join(dir, 'plain.bin'), 'utf8')).toBe('was here before Git LFS');
  expect(await readdir(path.join(dir, '.git', 'lfs'))).toEqual(['objects']);
  await rm(path.join(dir, 'plain.bin')); // A reported deletion proves that git checks the files.
  expect((await runCommand('git', ['status', '--porcelain'], { cwd: dir })).stdout).toBe(' D plain.bin');
});

it('fails and names the file if Git LFS cannot fetch it', async () => {
  await writeFile(path.join(work, '.gitattributes'), '*.bin filter=lfs\n');
  await addLfsFile('logo.bin');
  await commit('one');
  const checkout = (url: string, settings = {}) => createGit(settings).checkout(url, 'master', null, dir);
  const emptyLfsUrl = await serve(new Map());
  await expect(checkout(emptyLfsUrl)).rejects.toMatchObject({
    code: 'not-found',
    message: expect.stringContaining(`Git LFS cannot fetch logo.bin of the repository ${emptyLfsUrl}: `),
  });
  const serverWithoutLfs = await serveGit(tempDir);
  cleanup.add(serverWithoutLfs.close);
  await expect(checkout(`${serverWithoutLfs.url}/bare.git`)).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('Git LFS cannot fetch logo.bin of '),
  });
  // Simulate a machine that has all programs except git-lfs.
  const bin = path.join(tempDir, 'bin');
  await mkdir(bin);
  for (const name of await readdir('/usr/bin'))
    if (name !== 'git-lfs') await symlink(`/usr/bin/${name}`, path.join(bin, name));
  const url = await serve();
  await expect(checkout(url, { env: { PATH: bin } })).rejects.toMatchObject({
    code: 'unavailable',
    message: `Cannot fetch logo.bin of the repository ${url}: git-lfs is not installed on this node.`,
  });
  // A failed merge leaves a pointer like this.
  await writeFile(path.join(work, 'logo.bin'), 'version https://git-lfs.github.com/spec/v1\n<<<<<<< HEAD\n');
  await inWork('rm', '-q', '--cached', '.gitattributes');
  await rm(path.join(work, '.gitattributes'));
  await commit('merged');
  await inWork('update-index', '--assume-unchanged', 'logo.bin');
  await writeFile(path.join(work, '.gitattributes'), '*.bin filter=lfs\n');
  await commit('with attributes');
  await expect(checkout(url)).rejects.toMatchObject({
    code: 'invalid',
    message: `Git LFS did not fetch the content of logo.bin in the repository ${url}: the pointer file is invalid.`,
  });
  expect(await readdir(path.dirname(dir))).toEqual([]);
});

it('retains only the modified Git LFS files when a release is removed', async () => {
  await writeFile(path.join(work, '.gitattributes'), '*.bin filter=lfs diff=lfs merge=lfs -text\n');
  for (const name of ['a.bin', 'b.bin', 'c.bin']) await addLfsFile(name);
  await commit('one');
  await createGit().checkout(await serve(), 'master', null, dir);
  const changed = await readFile(path.join(dir, 'b.bin'));
  changed[0] = (changed[0] ?? 0) ^ 1;
  await writeFile(path.join(dir, 'b.bin'), changed);
  await writeFile(path.join(dir, 'c.bin'), 'shorter');
  const root = path.dirname(dir);
  const [leftover] = await removeOldReleaseDirs(
    root,
    'app',
    { keep: '', past: [] },
    AbortSignal.timeout(60_000),
  );
  expect((await readdir(leftover?.place ?? '')).sort()).toEqual(['b.bin', 'c.bin']);
});

it('checks out and restores the Git LFS files of a submodule', async () => {
  await writeFile(path.join(work, '.gitattributes'), '*.bin filter=lfs\n');
  const content = await addLfsFile('logo.bin');
  await commit('library');
  await runCommand('cp', ['-r', bare, path.join(tempDir, 'library.git')]);
  const url = await serve();
  await inWork('submodule', 'add', '-q', '--', url.replace('bare', 'library'), 'lib');
  const head = await commit('app');
  await createGit().checkout(url, 'master', null, dir);
  expect(content.equals(await readFile(path.join(dir, 'lib', 'logo.bin')))).toBe(true);
  lfsObjects.clear();
  // A release that is transferred to another node or restored has the files too.
  await createGit().restore(path.join(dir, '.git'), { branch: 'master', commit: head }, `${dir}-again`);
  expect(content.equals(await readFile(path.join(`${dir}-again`, 'lib', 'logo.bin')))).toBe(true);
  await expect(createGit().checkout(url, 'master', null, `${dir}x`)).rejects.toThrow(
    /^Git LFS cannot fetch logo.bin of the (repository|submodule lib)/,
  );
});

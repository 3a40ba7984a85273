import { mkdir, mkdtemp, readdir, readFile, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { createTarStream, extractTarStream } from '../../../src/docker/archive.ts';
import { isPinnedRelease, writePinnedModel } from '../../../src/docker/compose/release-files.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { writeIfChanged } from '../../../src/lib/files.ts';
import { createReleaseDir } from '../../../src/lib/release-dirs.ts';
import { commit, git, repo, tempDir, useRepo } from '../git/git-repo.ts';

useRepo();
// xfs_io can shut down a file system as a power cut does. It also works on ext4.
beforeAll(() => aptInstall(['xfsprogs']), 300_000);

describe.each(['ext4', 'xfs'])('after a power cut on %s', (type) => {
  let disk: string;
  let root: string;
  const options = type === 'xfs' ? 'loop,nouuid' : 'loop';
  const mount = () => runCommand('mount', ['-o', options, path.join(disk, 'image'), root]);
  beforeEach(async () => {
    disk = await mkdtemp(path.join(tmpdir(), 'covey-power-'));
    root = path.join(disk, 'deploy');
    await mkdir(root);
    await runCommand('truncate', ['-s', '400M', path.join(disk, 'image')]);
    await runCommand(`mkfs.${type}`, ['-q', path.join(disk, 'image')]);
    await mount();
  });
  afterEach(async () => {
    await runCommand('umount', [root]);
    await rm(disk, { recursive: true });
  });

  /**
   * Simulates a power cut and remounts. Only data that has reached the disk survives. `journal`
   * selects whether the file system flushes its journal first.
   */
  async function cutPower(journal: 'written' | 'lost') {
    const flags = journal === 'written' ? ['-f'] : [];
    await runCommand('xfs_io', ['-x', '-c', ['shutdown', ...flags].join(' '), root]);
    await runCommand('umount', [root]);
    // Mount a copy. A mount namespace created in the meantime, as by any container that starts,
    // keeps the dead file system attached to the original file.
    await runCommand('cp', ['--sparse=always', path.join(disk, 'image'), path.join(disk, 'copy')]);
    await rename(path.join(disk, 'copy'), path.join(disk, 'image'));
    await mount();
  }

  it.each(['written', 'lost'] as const)(
    'a release directory is complete, with the journal %s',
    async (journal) => {
      const from = path.join(tempDir, 'from');
      const first = await commit('one');
      await git.checkout(repo, 'master', first, from);
      const second = await commit('two');
      const [byGit, byTar] = [path.join(root, 'app-1'), path.join(root, 'app-2')];
      const { signal } = new AbortController();
      await createReleaseDir(byTar, (staging) =>
        extractTarStream(createTarStream(from, signal), staging, signal),
      );
      await git.checkout(repo, 'master', first, byGit);
      await git.checkout(repo, 'master', second, byGit);
      await cutPower(journal);
      expect((await readdir(root)).filter((name) => name !== 'lost+found')).toContain('app-1');
      expect(await readFile(path.join(byGit, 'file'), 'utf8')).toBe('two');
      expect(await readFile(path.join(byTar, 'file'), 'utf8')).toBe('one');
      expect([await git.commitOf(byGit), await git.commitOf(byTar)]).toEqual([second, first]);
      await runCommand('git', ['fsck'], { cwd: byGit });
    },
  );

  it('a pinned release is still pinned', async () => {
    const release = path.join(root, 'app-1');
    await mkdir(release);
    await writePinnedModel(release, 'app', { services: {} });
    await cutPower('lost');
    expect(await isPinnedRelease(release)).toBe(true);
    expect(await readFile(path.join(release, '.env'), 'utf8')).toContain('COMPOSE_FILE=');
  });

  it('a file that was just replaced contains either the old or the new text', async () => {
    const file = path.join(root, 'state', 'file');
    await writeIfChanged(file, 'old');
    await runCommand('sync', ['-f', root]);
    await writeIfChanged(file, 'new');
    await cutPower('written');
    expect(['old', 'new']).toContain(await readFile(file, 'utf8'));
  });
});

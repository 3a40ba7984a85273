import { mkdir, readdir, readFile, readlink, stat, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createTarStream } from '../../../../src/docker/archive.ts';
import { listArchivedReleases, removeOldReleaseDirs } from '../../../../src/docker/release-cleanup.ts';
import { releaseHandler } from '../../../../src/handlers/releases/send-release.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { listReleaseDirs } from '../../../../src/lib/release-dirs.ts';
import { connectToPeer } from '../../../../src/rpc/connection.ts';
import { peerMethods } from '../../../../src/rpc/proto.ts';
import { openPeerStream, releaseProtocol } from '../../../../src/rpc/streams.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { createTransferLink } from '../../../../src/volumes/transfer/link.ts';
import {
  APP,
  cleanup,
  commit,
  fetchStep,
  git,
  gitInWorkTree,
  given,
  operator,
  RELEASE_NAME,
  startReleaseCluster,
  taken,
  taker,
  tempDir,
  useRelease,
} from './release-nodes.ts';

useRelease();

describe('fetching a release from another node', () => {
  it('copies it exactly, keeps an existing copy, and on undo saves only the files that were added', async () => {
    const { take: fetchRelease, undo } = await startReleaseCluster();
    expect(await fetchRelease()).toEqual({ commit });
    const dir = join(taken, RELEASE_NAME);
    expect(await readdir(taken)).toEqual([RELEASE_NAME]);
    expect((await readdir(dir)).sort()).toEqual(
      ['.env', '.git', 'bin', 'docker-compose.yml', 'inside', 'outside'].sort(),
    );
    expect((await stat(join(dir, 'bin', 'run.sh'))).mode & 0o777).toBe(0o755);
    expect(await readFile(join(dir, 'inside'), 'utf8')).toBe('echo hello\n');
    expect(await readlink(join(dir, 'outside'))).toBe('/no/such/place');
    expect(await git.commitOf(dir)).toBe(commit);
    expect(await readFile(join(dir, '.env'), 'utf8')).toBe('');
    const changed = await runCommand('git', ['status', '--porcelain'], { cwd: dir });
    expect(changed.stdout.split('\n').filter((line) => line !== '')).toEqual(['?? .env']);

    await writeFile(join(dir, 'mine'), '');
    expect(await fetchRelease()).toEqual({ commit });
    expect(await readdir(dir)).toContain('mine');

    for (let i = 0; i < 2; i++) await undo();
    expect(await readdir(taken)).toEqual(['.written']);
    expect(await readdir(join(taken, '.written', RELEASE_NAME))).toEqual(['mine']);
  });

  it('transfers a 40 MB file intact', async () => {
    const big = Buffer.alloc(40_000_000);
    for (let i = 0; i < big.length; i += 4096) big.writeUInt32LE(i, i);
    await writeFile(join(tempDir, 'work', 'big'), big);
    await gitInWorkTree('add', 'big');
    await gitInWorkTree('commit', '-q', '-m', 'big');
    const bigCommit = await git.checkout(
      `file://${join(tempDir, 'work')}`,
      'master',
      null,
      join(given, RELEASE_NAME),
    );
    const { take: fetchRelease } = await startReleaseCluster();
    await fetchRelease(fetchStep({ commit: bigCommit }));
    expect(big.equals(await readFile(join(taken, RELEASE_NAME, 'big')))).toBe(true);
  });

  it('replaces an existing copy of another commit', async () => {
    await gitInWorkTree('commit', '-q', '--allow-empty', '-m', 'two');
    await git.checkout(`file://${join(tempDir, 'work')}`, 'master', null, join(taken, RELEASE_NAME));
    const { take: fetchRelease } = await startReleaseCluster();
    await fetchRelease();
    expect(await git.commitOf(join(taken, RELEASE_NAME))).toBe(commit);
    expect(await readdir(taken)).toEqual([RELEASE_NAME]);
  });
});
describe('fetching a release that has run on another node', () => {
  const ran = () => ({ commit, release: RELEASE_NAME, nodes: ['nobody', 'giver'] });
  const next = () => fetchStep({ folder: join(taken, `${APP}-next`), from: '', ran: ran() });
  const files = ['.env', '.git', 'bin', 'docker-compose.yml', 'inside', 'outside'];

  it.each([
    ['transfers only .git and checks out the files without their local changes', false],
    ['also works if the source has archived the release', true],
  ])('%s', async (_label, isArchived) => {
    await writeFile(join(given, RELEASE_NAME, 'docker-compose.yml'), 'changed');
    if (isArchived)
      await removeOldReleaseDirs(given, APP, { keep: '', past: [RELEASE_NAME] }, AbortSignal.timeout(10_000));
    const archived: string[] = [];
    const handler = releaseHandler({
      deployments: (app) => listReleaseDirs(given, app),
      putAway: (app) => listArchivedReleases(given, app),
      pack: (dir, signal) => {
        archived.push(basename(dir));
        return createTarStream(dir, signal);
      },
    });
    const { take: fetchRelease, undo } = await startReleaseCluster({}, handler);
    expect(await fetchRelease(next())).toEqual({ commit, takenFrom: 'giver' });
    expect(archived).toEqual(['.git']);
    const dir = join(taken, `${APP}-next`);
    expect((await readdir(dir)).sort()).toEqual(files);
    expect(await readFile(join(dir, 'docker-compose.yml'), 'utf8')).toBe('services: {}\n');
    await undo(next());
    expect(await readdir(taken)).toEqual([]);
  });
});
describe('serving releases', () => {
  async function download(tls: TlsMaterial, request: { app: string; folder: string }) {
    const { port } = await startReleaseCluster();
    const connection = connectToPeer({ host: '127.0.0.1', port, name: 'giver' }, { tls });
    cleanup.add(() => connection.close());
    let bytes = 0;
    for await (const { data } of connection.stream(peerMethods.Release, request)) bytes += data.length;
    return bytes;
  }

  it('allows a peer and denies an operator over gRPC', async () => {
    const request = { app: APP, folder: RELEASE_NAME };
    expect(await download(taker, request)).toBeGreaterThan(0);
    await expect(download(operator, request)).rejects.toMatchObject({ code: 'denied' });
  });

  it('denies an operator over the release protocol', async () => {
    const { port } = await startReleaseCluster();
    const target = { host: '127.0.0.1', port, name: 'giver' };
    const link = createTransferLink(
      await openPeerStream(target, { tls: operator, protocol: releaseProtocol }),
      {
        other: 'giver',
      },
    );
    link.send({ kind: 'release', version: 1, app: APP, folder: RELEASE_NAME });
    const reply = link.receive('end');
    await expect(reply).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining('(operator) is not allowed to fetch releases'),
    });
    await link.close();
  });

  it.each([
    ['a release of another app', 'bar_master.12345', RELEASE_NAME],
    ['an empty app name', '', RELEASE_NAME],
    ['an empty release name', APP, ''],
    ['the parent directory', APP, '..'],
    ['a path as the release name', APP, `../given/${RELEASE_NAME}`],
    ['a path as the app name', '../given/foo_master.12345', basename(RELEASE_NAME)],
    ['a symbolic link', APP, `${APP}-link`],
    ['an incomplete clone', APP, `.${RELEASE_NAME}.cloning-0a1b2c3d`],
  ])('returns not-found for %s', async (_label, app, name) => {
    await mkdir(join(given, `.${RELEASE_NAME}.cloning-0a1b2c3d`));
    await symlink('/etc', join(given, `${APP}-link`));
    await expect(download(taker, { app, folder: name })).rejects.toMatchObject({ code: 'not-found' });
  });
});

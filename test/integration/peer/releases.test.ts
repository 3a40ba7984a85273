import { mkdir, readdir, readFile, readlink, stat, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { pack } from '../../../src/docker/archive.ts';
import { deploymentsOf } from '../../../src/docker/folder.ts';
import { putAwayOf, removeFolders } from '../../../src/git/put-away.ts';
import { release } from '../../../src/handlers/releases/release.ts';
import { run } from '../../../src/lib/command.ts';
import { connect } from '../../../src/rpc/connection.ts';
import { peerMethods } from '../../../src/rpc/proto.ts';
import { openStream, releaseProtocol } from '../../../src/rpc/streams.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { createLink } from '../../../src/volumes/transfer/link.ts';
import {
  APP,
  cleanup,
  cluster,
  commit,
  FOLDER,
  fetch,
  folder,
  git,
  given,
  inWork,
  operator,
  taken,
  taker,
  useRelease,
} from './release-nodes.ts';

useRelease();

describe('fetching a release from another node', () => {
  it('copies it exactly, keeps an existing copy, and on undo saves only the files that were added', async () => {
    const { take: fetchRelease, undo } = await cluster();
    expect(await fetchRelease()).toEqual({ commit });
    const dir = join(taken, FOLDER);
    expect(await readdir(taken)).toEqual([FOLDER]);
    expect((await readdir(dir)).sort()).toEqual(
      ['.env', '.git', 'bin', 'docker-compose.yml', 'inside', 'outside'].sort(),
    );
    expect((await stat(join(dir, 'bin', 'run.sh'))).mode & 0o777).toBe(0o755);
    expect(await readFile(join(dir, 'inside'), 'utf8')).toBe('echo hello\n');
    expect(await readlink(join(dir, 'outside'))).toBe('/no/such/place');
    expect(await git.commitOf(dir)).toBe(commit);
    expect(await readFile(join(dir, '.env'), 'utf8')).toBe('');
    const changed = await run('git', ['status', '--porcelain'], { cwd: dir });
    expect(changed.stdout.split('\n').filter((line) => line !== '')).toEqual(['?? .env']);

    await writeFile(join(dir, 'mine'), '');
    expect(await fetchRelease()).toEqual({ commit });
    expect(await readdir(dir)).toContain('mine');

    for (let i = 0; i < 2; i++) await undo();
    expect(await readdir(taken)).toEqual(['.written']);
    expect(await readdir(join(taken, '.written', FOLDER))).toEqual(['mine']);
  });

  it('transfers a 40 MB file intact', async () => {
    const big = Buffer.alloc(40_000_000);
    for (let i = 0; i < big.length; i += 4096) big.writeUInt32LE(i, i);
    await writeFile(join(folder, 'work', 'big'), big);
    await inWork('add', 'big');
    await inWork('commit', '-q', '-m', 'big');
    const bigCommit = await git.checkout(
      `file://${join(folder, 'work')}`,
      'master',
      null,
      join(given, FOLDER),
    );
    const { take: fetchRelease } = await cluster();
    await fetchRelease(fetch({ commit: bigCommit }));
    expect(big.equals(await readFile(join(taken, FOLDER, 'big')))).toBe(true);
  });

  it('replaces an existing copy of another commit', async () => {
    await inWork('commit', '-q', '--allow-empty', '-m', 'two');
    await git.checkout(`file://${join(folder, 'work')}`, 'master', null, join(taken, FOLDER));
    const { take: fetchRelease } = await cluster();
    await fetchRelease();
    expect(await git.commitOf(join(taken, FOLDER))).toBe(commit);
    expect(await readdir(taken)).toEqual([FOLDER]);
  });
});
describe('fetching a release that has run on another node', () => {
  const ran = () => ({ commit, release: FOLDER, nodes: ['nobody', 'giver'] });
  const next = () => fetch({ folder: join(taken, `${APP}-next`), from: '', ran: ran() });
  const files = ['.env', '.git', 'bin', 'docker-compose.yml', 'inside', 'outside'];

  it.each([
    ['transfers only .git and checks out the files without their local changes', true, false],
    ['also works with an older peer that sends the entire directory', false, false],
    ['also works if the source has archived the release', true, true],
  ])('%s', async (_label, supportsGitOnly, isArchived) => {
    await writeFile(join(given, FOLDER, 'docker-compose.yml'), 'changed');
    if (isArchived)
      await removeFolders(given, APP, { keep: '', past: [FOLDER] }, AbortSignal.timeout(10_000));
    const archived: string[] = [];
    const handler = release({
      deployments: (app) => deploymentsOf(given, app),
      putAway: (app) => putAwayOf(given, app),
      pack: (dir, signal) => {
        archived.push(basename(dir));
        return pack(dir, signal);
      },
    });
    const olderHandler: typeof handler = (request, call) => handler({ ...request, gitOnly: false }, call);
    const { take: fetchRelease, undo } = await cluster({}, supportsGitOnly ? handler : olderHandler);
    expect(await fetchRelease(next())).toEqual({ commit, takenFrom: 'giver' });
    expect(archived).toEqual([supportsGitOnly ? '.git' : FOLDER]);
    const dir = join(taken, `${APP}-next`);
    expect((await readdir(dir)).sort()).toEqual(files);
    expect(await readFile(join(dir, 'docker-compose.yml'), 'utf8')).toBe('services: {}\n');
    await undo(next());
    expect(await readdir(taken)).toEqual([]);
  });
});
describe('serving releases', () => {
  async function download(tls: TlsMaterial, request: { app: string; folder: string }) {
    const { port } = await cluster();
    const connection = connect({ host: '127.0.0.1', port, name: 'giver' }, { tls });
    cleanup.add(() => connection.close());
    let bytes = 0;
    for await (const { data } of connection.stream(peerMethods.Release, request)) bytes += data.length;
    return bytes;
  }

  it('allows a peer and denies an operator over gRPC', async () => {
    const request = { app: APP, folder: FOLDER };
    expect(await download(taker, request)).toBeGreaterThan(0);
    await expect(download(operator, request)).rejects.toMatchObject({ code: 'denied' });
  });

  it('denies an operator over the release protocol', async () => {
    const { port } = await cluster();
    const target = { host: '127.0.0.1', port, name: 'giver' };
    const link = createLink(await openStream(target, { tls: operator, protocol: releaseProtocol }), {
      other: 'giver',
    });
    link.send({ kind: 'release', version: 1, app: APP, folder: FOLDER });
    const reply = link.receive('end');
    await expect(reply).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining('(operator) is not allowed to fetch releases'),
    });
    await link.close();
  });

  it.each([
    ['a release of another app', 'bar_master.12345', FOLDER],
    ['an empty app name', '', FOLDER],
    ['an empty release name', APP, ''],
    ['the parent directory', APP, '..'],
    ['a path as the release name', APP, `../given/${FOLDER}`],
    ['a path as the app name', '../given/foo_master.12345', basename(FOLDER)],
    ['a symbolic link', APP, `${APP}-link`],
    ['an incomplete clone', APP, `.${FOLDER}.cloning-0a1b2c3d`],
  ])('returns not-found for %s', async (_label, app, name) => {
    await mkdir(join(given, `.${FOLDER}.cloning-0a1b2c3d`));
    await symlink('/etc', join(given, `${APP}-link`));
    await expect(download(taker, { app, folder: name })).rejects.toMatchObject({ code: 'not-found' });
  });
});

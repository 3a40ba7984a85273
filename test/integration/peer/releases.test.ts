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

describe('a release that another node has', () => {
  it('arrives as it is there, is kept when it is there already, and its undo removes all but what was written there', async () => {
    const { take, undo } = await cluster();
    expect(await take()).toEqual({ commit });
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
    expect(await take()).toEqual({ commit });
    expect(await readdir(dir)).toContain('mine');

    for (let i = 0; i < 2; i++) await undo();
    expect(await readdir(taken)).toEqual(['.written']);
    expect(await readdir(join(taken, '.written', FOLDER))).toEqual(['mine']);
  });

  it('of many megabytes arrives whole', async () => {
    const big = Buffer.alloc(40_000_000);
    for (let i = 0; i < big.length; i += 4096) big.writeUInt32LE(i, i);
    await writeFile(join(folder, 'work', 'big'), big);
    await inWork('add', 'big');
    await inWork('commit', '-q', '-m', 'big');
    const grown = await git.checkout(`file://${join(folder, 'work')}`, 'master', null, join(given, FOLDER));
    const { take } = await cluster();
    await take(fetch({ commit: grown }));
    expect(big.equals(await readFile(join(taken, FOLDER, 'big')))).toBe(true);
  });

  it('replaces one of another commit', async () => {
    await inWork('commit', '-q', '--allow-empty', '-m', 'two');
    await git.checkout(`file://${join(folder, 'work')}`, 'master', null, join(taken, FOLDER));
    const { take } = await cluster();
    await take();
    expect(await git.commitOf(join(taken, FOLDER))).toBe(commit);
    expect(await readdir(taken)).toEqual([FOLDER]);
  });
});
describe('a release that ran elsewhere', () => {
  const ran = () => ({ commit, release: FOLDER, nodes: ['nobody', 'giver'] });
  const next = () => fetch({ folder: join(taken, `${APP}-next`), from: '', ran: ran() });
  const files = ['.env', '.git', 'bin', 'docker-compose.yml', 'inside', 'outside'];

  it.each([
    ['comes without what it has written, and without git', true, false],
    ['comes from a peer that gives the whole folder too', false, false],
    ['comes from what is put away of it', true, true],
  ])('%s', async (_what, knows, isPast) => {
    await writeFile(join(given, FOLDER, 'docker-compose.yml'), 'changed');
    if (isPast) await removeFolders(given, APP, { keep: '', past: [FOLDER] }, AbortSignal.timeout(10_000));
    const asked: string[] = [];
    const give = release({
      deployments: (app) => deploymentsOf(given, app),
      putAway: (app) => putAwayOf(given, app),
      pack: (dir, signal) => {
        asked.push(basename(dir));
        return pack(dir, signal);
      },
    });
    const older: typeof give = (request, call) => give({ ...request, gitOnly: false }, call);
    const { take, undo } = await cluster({}, knows ? give : older);
    expect(await take(next())).toEqual({ commit, takenFrom: 'giver' });
    expect(asked).toEqual([knows ? '.git' : FOLDER]);
    const dir = join(taken, `${APP}-next`);
    expect((await readdir(dir)).sort()).toEqual(files);
    expect(await readFile(join(dir, 'docker-compose.yml'), 'utf8')).toBe('services: {}\n');
    await undo(next());
    expect(await readdir(taken)).toEqual([]);
  });
});
describe('a node gives', () => {
  async function ask(tls: TlsMaterial, request: { app: string; folder: string }) {
    const { port } = await cluster();
    const connection = connect({ host: '127.0.0.1', port, name: 'giver' }, { tls });
    cleanup.add(() => connection.close());
    let bytes = 0;
    for await (const { data } of connection.stream(peerMethods.Release, request)) bytes += data.length;
    return bytes;
  }

  it('its releases to peers alone', async () => {
    const request = { app: APP, folder: FOLDER };
    expect(await ask(taker, request)).toBeGreaterThan(0);
    await expect(ask(operator, request)).rejects.toMatchObject({ code: 'denied' });
  });

  it('them to peers alone, whatever they speak', async () => {
    const { port } = await cluster();
    const target = { host: '127.0.0.1', port, name: 'giver' };
    const link = createLink(await openStream(target, { tls: operator, protocol: releaseProtocol }), {
      other: 'giver',
    });
    link.send({ kind: 'release', version: 1, app: APP, folder: FOLDER });
    const asked = link.receive('end');
    await expect(asked).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining('(operator) is not allowed to fetch releases'),
    });
    await link.close();
  });

  it.each([
    ['of another app', 'bar_master.12345', FOLDER],
    ['of no app', '', FOLDER],
    ['of all apps', APP, ''],
    ['outside', APP, '..'],
    ['by a path', APP, `../given/${FOLDER}`],
    ['by a path of the app', '../given/foo_master.12345', basename(FOLDER)],
    ['through a link', APP, `${APP}-link`],
    ['half-made', APP, `.${FOLDER}.cloning-0a1b2c3d`],
  ])('nothing %s', async (_what, app, name) => {
    await mkdir(join(given, `.${FOLDER}.cloning-0a1b2c3d`));
    await symlink('/etc', join(given, `${APP}-link`));
    await expect(ask(taker, { app, folder: name })).rejects.toMatchObject({ code: 'not-found' });
  });
});

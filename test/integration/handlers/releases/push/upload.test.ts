import { randomBytes } from 'node:crypto';
import { chmod, cp, mkdir, readdir, readFile, readlink, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { namedAppSource } from '../../../../../src/app/identity.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { prepareUpload } from '../../../../../src/cli/up/upload/prepare-upload.ts';
import { sendUpload } from '../../../../../src/cli/up/upload/send-upload.ts';
import { removeOldReleaseDirs } from '../../../../../src/docker/release-cleanup.ts';
import { createGit } from '../../../../../src/git/git.ts';
import { createPushedRepositories } from '../../../../../src/git/pushed-repositories.ts';
import { loadPushed } from '../../../../../src/handlers/releases/push/push.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import type { PeerConnection } from '../../../../../src/rpc/connection.ts';
import { kv } from '../../../../support/consul-fixture.ts';
import { writeSourceTree } from '../../../../support/source-tree.ts';
import { actionsWith } from '../../../../support/steps.ts';
import { commit as commitFile, startPushCluster, tempDir, usePushing } from './push-nodes.ts';

usePushing();

const { signal } = new AbortController();
const { repo, branch } = namedAppSource('shop');

async function prepare(files: Parameters<typeof writeSourceTree>[1], directory = 'source') {
  await writeSourceTree(join(tempDir, directory), files);
  return await prepareUpload(join(tempDir, directory), { omit: [], data: [], required: [] }, signal);
}

const send = (prepared: Awaited<ReturnType<typeof prepare>>, connection: PeerConnection, app = 'shop') =>
  sendUpload(prepared, { app }, { connection, signal });

const settingsOf = (commit: string) => appSettingsSchema.parse({ source: { kind: 'upload', commit } });

const nodesWithUpload = (expected: string[], name = 'shop') =>
  vi.waitFor(async () => expect((await loadPushed(kv, name, signal))?.nodes.toSorted()).toEqual(expected), {
    timeout: 60_000,
  });

it('delivers the exact bytes, names and modes, also in a copy, and the cleanup removes them', async () => {
  const { connect, on } = await startPushCluster();
  const source = join(tempDir, 'source');
  await writeSourceTree(source, {
    '.gitattributes':
      '* text eol=crlf ident export-ignore\n*.bin filter=lfs\n*.u working-tree-encoding=UTF-16\n',
    '.gitmodules': '[submodule "lib"\n',
    'mixed.txt': '$Id$\na\r\nb\n',
    'text.u': 'text',
    'pointer.bin': 'version https://git-lfs.github.com/spec/v1\n',
    'lib/.git/HEAD': 'ref: refs/heads/master\n',
    'lib/code.js': 'code',
    'lib.js': 'sorted before lib/',
    'a b/new\nline e\u0301.txt': '',
    'large.dat': randomBytes(700_000),
    'private.conf': 'private',
    'run.sh': 'true',
    'empty/nested/': '',
    'shared/': '',
  });
  const notUtf8 = (name: string) => Buffer.concat([Buffer.from(`${source}/${name}`), Buffer.from([0xe9])]);
  await writeFile(notUtf8('file'), 'latin');
  await mkdir(notUtf8('directory'));
  await symlink('../lib/code.js', join(source, 'a b', 'link'));
  await chmod(join(source, 'private.conf'), 0o600);
  await chmod(join(source, 'run.sh'), 0o755);
  await chmod(join(source, 'shared'), 0o777);
  const { commit } = await send(await prepare({}), connect('n3'));

  const { git, root } = on('n1');
  const [first, second] = [join(root, 'shop-1'), join(root, 'shop-2')];
  await git.checkout(repo, branch, commit, first);
  await cp(join(first, '.git'), join(tempDir, 'saved'), { recursive: true });
  await git.restore(join(tempDir, 'saved'), { branch: 'master', commit }, second);
  for (const release of [first, second]) {
    const compare = ['-r', '--no-dereference', '-x', '.git', source, release];
    expect((await runCommand('diff', compare, { accept: [0, 1] })).stdout).toBe('');
    expect(await readlink(join(release, 'a b', 'link'))).toBe('../lib/code.js');
    for (const name of ['objects', 'index', 'covey-files.json'])
      expect((await stat(join(release, '.git', name))).mode & 0o077).toBe(0);
    const modes = ['private.conf', 'run.sh', 'shared'].map(
      async (name) => (await stat(join(release, name))).mode & 0o777,
    );
    expect(await Promise.all(modes)).toEqual([process.getuid?.() === 0 ? 0o600 : 0o644, 0o755, 0o777]);
  }
  expect(await readdir(join(first, 'lib'))).toEqual(['code.js']);
  await nodesWithUpload(['n1', 'n3']);
  expect(await removeOldReleaseDirs(root, 'shop', { keep: '', past: [] }, signal)).toEqual([]);
  expect(await readdir(root)).toEqual(['.pushed']);
});

it('sends only changes, and keeps the running upload when later ones are not deployed', async () => {
  const { connect, on, writeRecord } = await startPushCluster();
  const large = randomBytes(300_000);
  const running = await send(await prepare({ large, version: '1' }), connect('n1'));
  expect(running.sentBytes).toBeGreaterThan(large.length);
  await writeRecord('shop', {
    repo_url: repo,
    branch,
    master: 'n1',
    slave: 'n2',
    settings: settingsOf(running.commit),
  });
  await nodesWithUpload(['n1', 'n2']);

  const elsewhere = await prepare({ large, version: '1' }, 'other-laptop');
  expect(await send(elsewhere, connect('n2'))).toEqual({ commit: running.commit, sentBytes: 0 });
  const replaced = await send(await prepare({ version: '2' }), connect('n2'));
  expect(replaced.sentBytes).toBeLessThan(1_000);
  const betweenNodes = createPushedRepositories(on('n2').root).sendPack(
    'shop',
    replaced.commit,
    running.commit,
    signal,
  );
  expect(Buffer.concat(await Array.fromAsync(betweenNodes)).length).toBeLessThan(1_000);
  await send(await prepare({ version: '3' }), connect('n1'));

  await on('n1').stop();
  const { git, root } = on('n2');
  await git.checkout(repo, branch, running.commit, join(root, 'shop-1'));
  expect(await readFile(join(root, 'shop-1', 'version'), 'utf8')).toBe('1');
  await expect(git.checkout(repo, branch, replaced.commit, join(root, 'shop-2'))).rejects.toThrow(
    'was replaced by a later upload from alice',
  );
});

it('stores nothing if a file changes during the upload, and rejects the slower of two uploads', async () => {
  const { connect, on } = await startPushCluster();
  const connection = connect('n1');
  const broken = await prepare({ a: randomBytes(600_000), z: 'before' });
  await writeFile(join(tempDir, 'source', 'z'), 'afterwards');
  await expect(send(broken, connection)).rejects.toThrow('z changed while covey was reading');
  expect(await loadPushed(kv, 'shop', signal)).toBeUndefined();

  const [slow, fast] = [await prepare({}), await prepare({ fast: '' }, 'fast')];
  const overtaken: PeerConnection = {
    ...connection,
    async *exchange(method, inputs, options) {
      for await (const reply of connection.exchange(method, inputs, options)) {
        await send(fast, connect('n2'));
        yield reply;
      }
    },
  };
  await expect(send(slow, overtaken)).rejects.toThrow('Another upload of shop finished');
  const { git, root } = on('n1');
  expect(await git.checkout(repo, branch, null, join(root, 'shop-1'))).toBe(fast.commit);
  await send(slow, connection);
  expect(await git.checkout(repo, branch, null, join(root, 'shop-2'))).toBe(slow.commit);
});

it('keeps the previous upload if one is interrupted mid-stream, and accepts the next one', async () => {
  const { connect, on } = await startPushCluster();
  const connection = connect('n1');
  const previous = await send(await prepare({ version: '1' }), connection);
  const next = await prepare({ large: randomBytes(4_000_000), version: '2' });
  const interruption = new AbortController();
  async function* interruptAfterThree<T>(inputs: AsyncIterable<T>): AsyncGenerator<T> {
    let count = 0;
    for await (const input of inputs) {
      if (++count > 3) return interruption.abort();
      yield input;
    }
  }
  const interrupted: PeerConnection = {
    ...connection,
    exchange: (method, inputs) =>
      connection.exchange(method, (ended) => interruptAfterThree(inputs(ended)), {
        signal: interruption.signal,
      }),
  };
  await expect(send(next, interrupted)).rejects.toThrow(/cancel|abort/i);
  expect(interruption.signal.aborted).toBe(true);

  const { git, root } = on('n1');
  expect(await git.checkout(repo, branch, null, join(root, 'shop-1'))).toBe(previous.commit);
  await send(next, connection);
  expect(await git.checkout(repo, branch, null, join(root, 'shop-2'))).toBe(next.commit);
});

it('keeps the pushed branch of an adopted app, fetches its upload, and then rejects `covey push`', async () => {
  const { connect, on, push, app, writeRecord } = await startPushCluster();
  const pushedCommit = await commitFile('pushed');
  expect((await push('n1', '--master', 'n1')).exitCode).toBe(0);
  const record = { repo_url: 'covey:shop', branch: 'master', master: 'n1' };
  await writeRecord(app, { ...record, settings: { adopted: true } });
  const { commit } = await send(await prepare({ file: 'uploaded' }), connect('n2'), app);
  await nodesWithUpload(['n1', 'n2'], `${app}+upload`);
  expect((await on('n1').checkout()).commit).toBe(pushedCommit);

  const { git, root } = on('n1');
  const release = join(root, `${app}-1`);
  const source = { repo: 'covey:shop', branch: 'master', commit, from: '' };
  const settings = { app, settings: settingsOf(commit) };
  await actionsWith({ git }).run(
    { kind: 'fetch', folder: release, project: 'shop', ...source, settings },
    { signal, report: () => undefined, mandate: { app, fence: 1, operation: 'o' } },
  );
  expect(await readFile(join(release, 'file'), 'utf8')).toBe('uploaded');

  await writeRecord(app, { ...record, settings: settingsOf(commit) });
  expect((await push('n1')).stderr).toMatch(/`covey .*up` has given it another source/);
});

it('never passes the address of an upload to git', async () => {
  const git = createGit();
  await expect(git.resolve(repo, branch)).rejects.toThrow('is not a git repository');
  await expect(git.checkout(repo, branch, 'a'.repeat(40), join(tempDir, 'release'))).rejects.toThrow(
    'is not a git repository',
  );
});

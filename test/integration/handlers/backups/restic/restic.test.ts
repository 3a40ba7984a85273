import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { aptInstall } from '../../../../../lab/host/apt.ts';
import { createRestic, type Repository } from '../../../../../src/handlers/backups/restic/restic.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { freePort } from '../../../../support/free-port.ts';
import { installRestic } from '../../../../support/restic.ts';
import { startS3 } from '../../../../support/s3.ts';
import { type Sshd, startSshd } from '../../../../support/sshd.ts';

const { signal } = new AbortController();
const AT = Date.parse('2026-03-01T09:00:00Z');
let directory: string;
let sshd: Sshd | undefined;
let count = 0;

beforeAll(async () => {
  await installRestic();
  await aptInstall(['openssh-server']);
  directory = await mkdtemp(join(tmpdir(), 'covey-restic-'));
  sshd = await startSshd(directory);
});

afterAll(async () => {
  await sshd?.stop();
  await rm(directory, { recursive: true, force: true });
});

const restic = () =>
  createRestic({ workDir: join(directory, 'own'), ssh: async () => `ssh -F ${sshd?.config ?? ''}` });
const repositoryAt = (url: string, more: Partial<Repository> = {}): Repository => ({
  url,
  password: 'correct horse',
  credentials: {},
  ...more,
});
const saveInput = () => ({
  directory: join(directory, 'data'),
  paths: ['volumes/shop_db'],
  host: 'n1',
  tags: ['shop.ddb14'],
  at: AT,
  limit: 0,
});

beforeEach(async () => {
  count += 1;
  await mkdir(join(directory, 'data/volumes/shop_db'), { recursive: true });
  await writeFile(join(directory, 'data/volumes/shop_db/row'), 'first');
});

/** Creates a repository, backs up a file, changes the file, and expects to restore the original. */
async function expectRoundTrip(repository: Repository): Promise<void> {
  const driver = restic();
  expect(await driver.exists(repository, signal)).toBe(false);
  await driver.create(repository, signal);
  expect(await driver.exists(repository, signal)).toBe(true);
  const saved = await driver.save(repository, saveInput(), { signal });
  await writeFile(join(directory, 'data/volumes/shop_db/row'), 'second');
  const [snapshot] = await driver.list(repository, signal, 'shop.ddb14');
  expect(snapshot).toMatchObject({ at: AT, host: 'n1', tags: ['shop.ddb14'] });
  expect(snapshot?.id.startsWith(saved.id)).toBe(true);
  const into = join(directory, `back${count}`);
  await driver.load(repository, { id: saved.id, include: ['/volumes/shop_db'], into }, { signal });
  expect(await readFile(join(into, 'volumes/shop_db/row'), 'utf8')).toBe('first');
}

describe('backup and restore', () => {
  it('restores the original data from a directory', () =>
    expectRoundTrip(repositoryAt(join(directory, `repo${count}`))));

  it('restores the original data over SFTP', () =>
    expectRoundTrip(repositoryAt(`sftp:root@bench:${directory}/by-sftp`)));

  it('restores the original data from an S3-compatible store, which denies a wrong key', async () => {
    const s3 = await startS3(directory);
    try {
      const credentials = { ...s3.credentials, RESTIC_CACERT: s3.certificate };
      await expectRoundTrip(repositoryAt(s3.url, { credentials }));
      const wrong = { ...credentials, AWS_ACCESS_KEY_ID: 'nobody' };
      await expect(
        restic().exists(repositoryAt(s3.url, { credentials: wrong }), signal),
      ).rejects.toMatchObject({
        code: 'denied',
        message: expect.stringContaining(`The backup store ${s3.url} denied access to this node.\n    `),
      });
    } finally {
      await s3.stop();
    }
  });
});

it('lists directories and reads files in a backup, and rejects links and missing paths', async () => {
  const repository = repositoryAt(join(directory, `repo${count}`));
  await restic().create(repository, signal);
  const targetDir = join(directory, 'data/volumes/shop_db');
  await mkdir(join(targetDir, 'empty'));
  const bytes = Buffer.alloc(3_000_000, 'row\0');
  await writeFile(join(targetDir, 'a file'), bytes);
  await writeFile(join(targetDir, 'no bytes'), '');
  await symlink('/etc/passwd', join(targetDir, 'link'));
  const { id } = await restic().save(repository, saveInput(), { signal });
  const readPath = (path: string) => Array.fromAsync(restic().readPath(repository, { id, path }, signal));
  const all = (await readPath('/volumes/shop_db')) as { name: string; kind: string; size: number }[];
  expect(all.map(({ name, kind, size }) => [name, kind, size]).toSorted()).toEqual([
    ['a file', 'file', bytes.length],
    ['empty', 'directory', 0],
    ['link', 'link', 0],
    ['no bytes', 'file', 0],
    ['row', 'file', 5],
  ]);
  expect(await readPath('/volumes/shop_db/empty')).toEqual([]);
  expect(await readPath('/volumes/shop_db/no bytes')).toEqual([Buffer.alloc(0)]);
  expect(Buffer.concat((await readPath('/volumes/shop_db/a file')) as Buffer[]).equals(bytes)).toBe(true);
  await expect(readPath('/volumes/shop_db/link')).rejects.toThrow('is neither a file nor a directory.');
  await expect(readPath('/volumes/shop_db/gone')).rejects.toThrow(
    'The backup does not contain /volumes/shop_db/gone.',
  );
  await rm(join(directory, 'data'), { recursive: true });
});

describe('restic errors', () => {
  it('reports a wrong password as refused', async () => {
    const repository = repositoryAt(join(directory, `repo${count}`));
    await restic().create(repository, signal);
    const wrong = restic().exists({ ...repository, password: 'battery' }, signal);
    await expect(wrong).rejects.toMatchObject({
      code: 'refused',
      message: `The password is wrong for the repository ${repository.url}.`,
    });
  });

  it('reports an unreachable store without revealing its password', async () => {
    const url = `rest:http://127.0.0.1:${await freePort()}/`;
    const credentials = { RESTIC_REST_USERNAME: 'anna', RESTIC_REST_PASSWORD: 'very secret' };
    const error = await restic()
      .exists(repositoryAt(url, { credentials }), signal)
      .catch((thrown) => thrown);
    expect(error).toMatchObject({ code: 'unavailable' });
    expect(error.message).toContain(`The backup store ${url} is unreachable.\n    `);
    expect(error.message).toContain('connection refused');
    expect(`${error.message} ${error.cause}`).not.toMatch(/very(%20| )secret/);
  });

  it('reports a damaged repository as a restic failure', async () => {
    const repository = repositoryAt(join(directory, `repo${count}`));
    await restic().create(repository, signal);
    await chmod(join(repository.url, 'config'), 0o600);
    await writeFile(join(repository.url, 'config'), 'x'.repeat(200));
    await expect(restic().exists(repository, signal)).rejects.toThrow(
      `restic failed on the backup store ${repository.url}.\n    `,
    );
  });

  it('reports a repository as locked while another restic process uses it', async () => {
    const repository = repositoryAt(join(directory, `repo${count}`));
    await restic().create(repository, signal);
    const { id } = await restic().save(repository, saveInput(), { signal });
    const env = { ...process.env, RESTIC_PASSWORD: repository.password };
    const args = ['backup', '--stdin', '-r', repository.url, '--no-cache'];
    const other = spawn('restic', args, { env, stdio: ['pipe', 'ignore', 'inherit'] });
    const isLocked = async () => (await readdir(join(repository.url, 'locks'))).length > 0;
    await vi.waitFor(async () => expect(await isLocked()).toBe(true), 60_000);
    await expect(restic().forget(repository, [id], signal)).rejects.toMatchObject({
      code: 'locked',
      message: `Another restic process has locked the repository ${repository.url}.`,
    });
    other.stdin.end('text');
    await once(other, 'exit');
    await restic().forget(repository, [id], signal);
  });

  it('reports a failed upload after which restic hangs', async () => {
    const bin = join(directory, `bin${count}`);
    await mkdir(bin);
    // The real restic hangs only in some runs, so this script replaces it.
    const failure = 'Save(<data/4fad6a7600>) failed: write 4fad6a7600-tmp: no space left on device';
    await writeFile(join(bin, 'restic'), `#!/bin/sh\necho '${failure}' >&2\nexec sleep 600\n`, {
      mode: 0o755,
    });
    // Credentials are passed as environment variables.
    const credentials = { PATH: `${bin}:${process.env.PATH}` };
    const repository = repositoryAt(join(directory, `repo${count}`), { credentials });

    const saved = restic().save(repository, saveInput(), { signal: AbortSignal.timeout(15_000) });

    await expect(saved).rejects.toThrow(`The backup store ${repository.url} is full.`);
  });

  it('reports a full store in a backup, and a full target in a restore', async () => {
    const targetDir = join(directory, `small${count}`);
    await mkdir(targetDir);
    await runCommand('mount', ['-t', 'tmpfs', '-o', 'size=2M', 'tmpfs', targetDir]);
    try {
      const repository = repositoryAt(join(targetDir, 'repo'));
      await restic().create(repository, signal);
      const big = join(directory, 'data/volumes/shop_db/big');
      await runCommand('dd', ['if=/dev/urandom', `of=${big}`, 'bs=1M', 'count=24', 'status=none']);
      const saved = restic().save(repository, saveInput(), { signal: AbortSignal.timeout(100_000) });
      await expect(saved).rejects.toMatchObject({
        code: 'unavailable',
        message: expect.stringContaining(`The backup store ${repository.url} is full.\n    `),
      });
      const other = repositoryAt(join(directory, `repo${count}`));
      await restic().create(other, signal);
      const { id } = await restic().save(other, saveInput(), { signal });
      const back = restic().load(other, { id, include: ['/volumes'], into: targetDir }, { signal });
      await expect(back).rejects.toThrow(
        `There is not enough free space in ${targetDir} to restore the backup.`,
      );
      await truncate(big);
      expect(await restic().list(repository, signal)).toEqual([]);
    } finally {
      await runCommand('umount', [targetDir]);
    }
  });
});

it('discards the backup if a file could not be read', async () => {
  const repository = repositoryAt(join(directory, `repo${count}`));
  await restic().create(repository, signal);
  const broken = join(directory, `broken${count}`);
  await mkdir(broken);
  // Reading a process's memory from offset 0 fails, even for root.
  await symlink('/proc/self', join(broken, 'volumes'));
  const saved = restic().save(
    repository,
    { ...saveInput(), directory: broken, paths: ['volumes/mem'] },
    { signal },
  );
  await expect(saved).rejects.toThrow('Some files could not be read, so the backup was discarded.');
  expect(await restic().list(repository, signal)).toEqual([]);
});

it('forgets only the given snapshots', async () => {
  const repository = repositoryAt(join(directory, `repo${count}`));
  await restic().create(repository, signal);
  const first = await restic().save(repository, saveInput(), { signal });
  await restic().save(repository, { ...saveInput(), at: AT + 60_000, parent: first.id }, { signal });
  await restic().forget(repository, [first.id], signal);
  expect((await restic().list(repository, signal)).map((snapshot) => snapshot.at)).toEqual([AT + 60_000]);
});

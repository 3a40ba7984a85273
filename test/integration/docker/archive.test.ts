import { randomUUID } from 'node:crypto';
import { lstat, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createRepositoryTarStream, createTarStream, extractTarStream } from '../../../src/docker/archive.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

let tempDir: string;
let staging: string;
const signal = new AbortController().signal;
const inTempDir = (...parts: string[]) => path.join(tempDir, ...parts);

beforeEach(async () => {
  tempDir = await mkdtemp(path.join(tmpdir(), 'covey-archive-'));
  staging = inTempDir('taken', 'staging');
  await mkdir(inTempDir('taken'));
  await mkdir(inTempDir('given', 'sub'), { recursive: true });
});
afterEach(() => rm(tempDir, { recursive: true }));

/** Builds a malicious archive by running tar once for each argument list, in order. */
async function maliciousArchive(...calls: string[][]): Promise<AsyncIterable<Uint8Array>> {
  for (const [index, args] of calls.entries()) {
    await runCommand('tar', [index === 0 ? '-cf' : '-rf', inTempDir('evil.tar'), '-P', ...args], {
      cwd: inTempDir('given'),
    });
  }
  const bytes = await readFile(inTempDir('evil.tar'));
  return (async function* () {
    yield bytes;
  })();
}

describe('packing and unpacking an archive', () => {
  it("fails with tar's error if the directory does not exist", async () => {
    await expect(
      extractTarStream(createTarStream(inTempDir('none'), signal), staging, signal),
    ).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining('No such file'),
    });
  });

  it('packs a repository while covey adds its own files to it', async () => {
    await mkdir(inTempDir('given', 'objects'));
    await writeFile(inTempDir('given', 'objects', 'pack'), Buffer.alloc(8_000_000));
    await writeFile(inTempDir('given', 'covey-settings.json'), '{}');
    async function* whilePinning() {
      for await (const chunk of createRepositoryTarStream(inTempDir('given'), signal)) {
        await writeFile(inTempDir('given', `covey-${randomUUID()}.json`), '{}');
        await rm(inTempDir('given', 'covey-settings.json'), { force: true });
        yield chunk;
      }
    }
    await extractTarStream(whilePinning(), staging, signal);
    expect(await readdir(staging, { recursive: true })).toEqual(['objects', 'objects/pack']);
  });

  it('terminates tar if the reader stops early or the caller aborts', async () => {
    await writeFile(inTempDir('given', 'big'), Buffer.alloc(8_000_000));
    const abandoned = createTarStream(inTempDir('given'), signal);
    expect((await abandoned.next()).done).toBe(false);
    await abandoned.return();

    const controller = new AbortController();
    const aborted = createTarStream(inTempDir('given'), controller.signal);
    await aborted.next();
    controller.abort(new CoveyError('cancelled', 'enough'));
    const readRest = async () => {
      for await (const _ of aborted);
    };
    await expect(readRest()).rejects.toThrow('enough');
    // pgrep exits with 1 if no process matches.
    const { exitCode } = await runCommand('pgrep', ['-f', inTempDir('given')], { accept: [0, 1] });
    expect(exitCode).toBe(1);
  });

  it('fails on input that is not a tar archive, whether short or long', async () => {
    for (const size of [10, 10_000_000]) {
      async function* junk() {
        yield Buffer.alloc(size, 'x');
      }
      await expect(extractTarStream(junk(), `${staging}-${size}`, signal)).rejects.toMatchObject({
        code: 'failed',
        message: expect.stringContaining('tar --extract exited with 2'),
      });
    }
  });

  it('reads the source to its end, even after the last byte of the archive', async () => {
    await writeFile(inTempDir('given', 'file'), 'text');
    let isFullyRead = false;
    async function* slow() {
      yield* createTarStream(inTempDir('given'), signal);
      // Give tar up to a second to exit. A tar that is waiting for more input gives no sign of it.
      const deadline = Date.now() + 1_000;
      const hasExited = async () =>
        (await runCommand('pgrep', ['-f', `tar --extract.*${staging}`], { accept: [0, 1] })).exitCode === 1;
      while (Date.now() < deadline && !(await hasExited()));
      yield Buffer.alloc(0);
      isFullyRead = true;
    }
    await extractTarStream(slow(), staging, signal);
    expect(isFullyRead).toBe(true);
    expect(await readFile(path.join(staging, 'file'), 'utf8')).toBe('text');
  });

  it("fails with the source's error if the source throws", async () => {
    async function* failing() {
      yield* createTarStream(inTempDir('given'), signal);
      throw new CoveyError('unavailable', 'it broke off');
    }
    await expect(extractTarStream(failing(), staging, signal)).rejects.toThrow('it broke off');
  });
});

describe('unpacking a malicious archive', () => {
  it('rejects a name that contains ".." and writes nothing outside the target', async () => {
    await writeFile(inTempDir('given', 'file'), 'evil');
    const archive = await maliciousArchive(['--transform=s,^,../,', 'file']);
    await expect(extractTarStream(archive, staging, signal)).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining("contains '..'"),
    });
    expect(await readdir(inTempDir('taken'))).toEqual(['staging']);
  });

  it('extracts an absolute name below the target', async () => {
    await writeFile(inTempDir('given', 'file'), 'evil');
    const outside = inTempDir('taken', 'file');
    await extractTarStream(
      await maliciousArchive([`--transform=s,^file,${outside},`, 'file']),
      staging,
      signal,
    );
    expect(await readdir(inTempDir('taken'))).toEqual(['staging']);
    expect(await readFile(path.join(staging, outside), 'utf8')).toBe('evil');
  });

  it.each([
    ['absolute', () => inTempDir('taken')],
    ['relative', () => '..'],
  ])('does not write outside the target through a symlink that is %s', async (_kind, target) => {
    await symlink(target(), inTempDir('given', 'link'));
    await writeFile(inTempDir('given', 'file'), 'evil');
    const archive = await maliciousArchive(['link'], ['--transform=s,^file,link/file,', 'file']);
    await expect(extractTarStream(archive, staging, signal)).rejects.toMatchObject({ code: 'failed' });
    expect(await readdir(inTempDir('taken'))).toEqual(['staging']);
  });

  it('does not hard-link or modify a file outside the target', async () => {
    await writeFile(inTempDir('taken', 'precious'), 'mine');
    await writeFile(inTempDir('given', 'a'), 'evil');
    await runCommand('ln', ['a', 'b'], { cwd: inTempDir('given') });
    const precious = inTempDir('taken', 'precious');
    // The archive declares "b" as a hard link to the file outside the target.
    const archive = await maliciousArchive([`--transform=s,^a$,${precious},H`, 'a', 'b']);
    // Extraction may succeed or fail. Only the assertions below matter.
    await extractTarStream(archive, staging, signal).catch(() => undefined);
    expect(await readFile(precious, 'utf8')).toBe('mine');
    expect((await lstat(precious)).nlink).toBe(1);
  });
});

import { chmod, chown, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  createReleaseDir,
  listReleaseDirs,
  removeReleaseDir,
  sweepReleaseDirs,
} from '../../../src/lib/release-dirs.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'covey-folder-'));
});
afterEach(() => rm(root, { recursive: true }));

describe('createReleaseDir', () => {
  const fill = (text: string) => async (staging: string) => {
    await mkdir(staging);
    await writeFile(path.join(staging, 'file'), text);
  };
  const dir = () => path.join(root, 'below', 'foo-1');
  const text = () => readFile(path.join(dir(), 'file'), 'utf8');
  const siblings = () => readdir(path.dirname(dir()));

  it('creates the directory, and replaces an existing one', async () => {
    await createReleaseDir(dir(), fill('one'));
    expect(await text()).toBe('one');
    await createReleaseDir(dir(), fill('two'));
    expect(await text()).toBe('two');
    expect(await siblings()).toEqual(['foo-1']);
  });

  it('changes nothing on a failure, and uses a staging directory that is swept after a crash', async () => {
    await createReleaseDir(dir(), fill('one'));
    let staging = '';
    const failing = createReleaseDir(dir(), async (stagingDir) => {
      staging = stagingDir;
      await fill('two')(stagingDir);
      throw new Error('broke');
    });
    await expect(failing).rejects.toThrow('broke');
    expect(await text()).toBe('one');
    expect(await siblings()).toEqual(['foo-1']);
    await fill('cut off')(staging);
    expect(await sweepReleaseDirs(path.dirname(dir()))).toEqual([path.basename(staging)]);
  });

  it('changes nothing and reports the cause if only the final sync fails', async () => {
    await asNobody(async () => {
      const parent = path.dirname(dir());
      // With mode 0o300, entries can be renamed, but the directory cannot be opened for the sync.
      const expectSyncFailure = async (text: string) => {
        await chmod(parent, 0o300);
        await expect(createReleaseDir(dir(), fill(text))).rejects.toMatchObject({
          code: 'EACCES',
          path: parent,
        });
        await chmod(parent, 0o700);
      };
      await mkdir(parent);
      await expectSyncFailure('one');
      expect(await readdir(parent)).toEqual([]);
      await createReleaseDir(dir(), fill('one'));
      await expectSyncFailure('two');
      expect(await text()).toBe('one');
      expect(await readdir(parent)).toEqual(['foo-1']);
    });
  });

  it('reports the original error if the cleanup fails too', async () => {
    await asNobody(async () => {
      const parent = path.dirname(dir());
      const failing = createReleaseDir(dir(), async (staging) => {
        await fill('one')(staging);
        await chmod(parent, 0o500);
        throw new Error('broke');
      });
      await expect(failing).rejects.toThrow('broke');
      await chmod(parent, 0o700);
      expect(await sweepReleaseDirs(parent)).toHaveLength(1);
    });
  });
});

/** Runs `work` as an unprivileged user, because root ignores file permissions. */
async function asNobody(work: () => Promise<void>): Promise<void> {
  if (process.geteuid?.() !== 0) return work();
  await chown(root, 65_534, 65_534);
  process.seteuid?.(65_534);
  try {
    await work();
  } finally {
    process.seteuid?.(0);
  }
}

describe('release directories', () => {
  const make = (...names: string[]) =>
    Promise.all(names.map((name) => mkdir(path.join(root, name, 'sub'), { recursive: true })));

  it('are listed for one app, in both naming schemes', async () => {
    const expected = ['foo_a.12345-0b9f-11', 'foo_a.12345@2020-01-02T030405.678901'];
    await make(
      ...expected,
      'foo_a.12345-b.67890-0b9f',
      'foo_a.123456-x',
      'foo_a.12345',
      '.foo_a.12345-1.cloning-00000000',
    );
    await writeFile(path.join(root, 'foo_a.12345-file'), '');
    expect(await listReleaseDirs(root, 'foo_a.12345')).toEqual(expected.map((name) => path.join(root, name)));
    expect(await listReleaseDirs(path.join(root, 'none'), 'foo')).toEqual([]);
  });

  it('are removed idempotently, and other paths are rejected', async () => {
    await make('foo-1', 'foo-2');
    for (let i = 0; i < 2; i++) await removeReleaseDir(root, path.join(root, 'foo-1'));
    expect(await readdir(root)).toEqual(['foo-2']);
    for (const dir of [
      root,
      '/',
      path.join(root, 'foo-2', 'sub'),
      path.join(root, '..'),
      path.join(root, 'foo-2', '..'),
    ]) {
      await expect(removeReleaseDir(root, dir)).rejects.toThrow(
        `${dir} is not a release directory in ${root}.`,
      );
    }
    expect(await readdir(root)).toEqual(['foo-2']);
  });

  it('are swept or restored if a crash left them incomplete', async () => {
    await make('.foo-1.cloning-0a1b2c3d', '.foo-1.leaving-0a1b2c3d', 'foo-1', '.other');
    expect((await sweepReleaseDirs(root)).length).toBe(2);
    expect((await readdir(root)).sort()).toEqual(['.other', 'foo-1']);
    // Simulate crashes between the two renames of a replacement, and after them.
    await make('.foo-1.replaced-0a1b2c3d', '.foo-2.replaced-0a1b2c3d', '.foo-2.cloning-0a1b2c3d');
    await sweepReleaseDirs(root);
    expect((await readdir(root)).sort()).toEqual(['.other', 'foo-1', 'foo-2']);
  });
});

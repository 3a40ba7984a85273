import { chmod, cp, mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { root } from '../../../lab/settings.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-checkout-'));
});
afterEach(() => rm(directory, { recursive: true }));

const git = (cwd: string, ...args: string[]) => run(['git', ...args], { cwd });
const runScript = (cwd: string, args: string[], env: Record<string, string> = {}) =>
  execa(process.execPath, args, { cwd, env, all: true, reject: false });

describe('a clone with the settings of Git for Windows', () => {
  /** Clones a repository with the project's scripts. */
  async function cloneAsOnWindows(): Promise<string> {
    const origin = join(directory, 'origin');
    for (const path of ['.gitattributes', 'node', 'lab/start.mjs', 'lab/prepare.mjs'])
      await cp(join(root, path), join(origin, path), { recursive: true });
    await git(origin, 'init', '--quiet');
    await git(origin, 'add', '--chmod=+x', '.');
    await git(
      origin,
      '-c',
      'user.name=t',
      '-c',
      'user.email=t@example.com',
      'commit',
      '--quiet',
      '-m',
      'Add',
    );
    const settings = ['core.autocrlf=true', 'core.fileMode=false', 'core.symlinks=false'];
    await git(directory, 'clone', '--quiet', ...settings.map((each) => `--config=${each}`), origin, 'clone');
    return join(directory, 'clone');
  }

  it('has scripts that a shell can parse', async () => {
    const clone = await cloneAsOnWindows();
    expect(await git(clone, 'ls-files', '--eol')).not.toContain('w/crlf');
    for (const name of ['inspect.sh', 'install.sh', 'join.sh'])
      await run(['sh', '-n', join(clone, 'node', name)]);
  });

  it('gets its executable bits back before the lab or the tests start', async () => {
    const clone = await cloneAsOnWindows();
    await chmod(join(clone, 'node/install.sh'), 0o644);
    expect((await runScript(clone, ['lab/start.mjs'])).all).toContain('Usage');
    expect((await stat(join(clone, 'node/install.sh'))).mode & 0o777).toBe(0o755);
  });

  it('is not packaged if a script has CRLF anyway', async () => {
    const clone = await cloneAsOnWindows();
    await writeFile(join(clone, 'node/join.sh'), '#!/bin/sh\r\n');
    expect(await runScript(clone, ['lab/prepare.mjs'])).toMatchObject({
      exitCode: 1,
      all: expect.stringContaining('node/join.sh has Windows line endings'),
    });
  });

  it('loses nothing, because the project has no symbolic links and no names that Windows rejects', async () => {
    const entries = (await git(root, 'ls-files', '--stage', '-z')).split('\0').filter(Boolean);
    expect(entries.filter((entry) => entry.startsWith('120000'))).toEqual([]);
    const paths = entries.map((entry) => entry.slice(entry.indexOf('\t') + 1).toLowerCase());
    const rejected = /[<>:"\\|?*]|[. ](\/|$)|(^|\/)(con|prn|aux|nul|com\d|lpt\d)([./]|$)/;
    expect(paths.filter((path) => rejected.test(path))).toEqual([]);
    expect(new Set(paths).size).toBe(paths.length);
  });
});

it('on native Windows, the lab and the tests refuse to start and name WSL', async () => {
  const preload = join(directory, 'windows.cjs');
  await writeFile(preload, "Object.defineProperty(process, 'platform', { value: 'win32' });");
  expect(await runScript(root, ['--require', preload, 'lab/start.mjs'])).toMatchObject({
    exitCode: 1,
    all: expect.stringMatching(/native Windows.*WSL/),
  });
});

describe('the prepare script in a global install from git', () => {
  /** Creates a project without dependencies, whose build writes the file `built`. */
  async function createProject(): Promise<void> {
    await mkdir(join(directory, 'lab'));
    await cp(join(root, 'lab/prepare.mjs'), join(directory, 'lab/prepare.mjs'));
    await cp(join(root, '.npmrc'), join(directory, '.npmrc'));
    const scripts = { generate: 'true', build: 'echo yes > built' };
    await writeFile(join(directory, 'package.json'), JSON.stringify({ name: 'covey', scripts }));
  }

  it("builds the package although npm passes on the user's --allow-scripts", async () => {
    await createProject();
    await writeFile(join(directory, 'package-lock.json'), '{"lockfileVersion":3,"packages":{"":{}}}');
    const result = await runScript(directory, ['lab/prepare.mjs'], { npm_config_allow_scripts: 'covey' });
    expect(result.exitCode, result.all).toBe(0);
    expect(await readFile(join(directory, 'built'), 'utf8')).toBe('yes\n');
  });

  it('shows why `npm ci` failed', async () => {
    await createProject();
    expect(await runScript(directory, ['lab/prepare.mjs'])).toMatchObject({
      exitCode: 1,
      all: expect.stringContaining('package-lock.json'),
    });
  });
});

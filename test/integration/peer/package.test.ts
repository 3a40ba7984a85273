import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { beforeAll, expect, test, vi } from 'vitest';
import { run } from '../../../lab/run.ts';
import { root } from '../../../lab/settings.ts';
import { useCertificates } from '../cli/run-cli.ts';
import {
  expectWorks,
  install,
  installNode,
  pack,
  runInstalled,
  tempDir,
  useInstallDirectory,
} from './installed.ts';

useCertificates();
useInstallDirectory();
// npm unpacks a complete Node.js, which is slow on a busy machine.
vi.setConfig({ testTimeout: 180_000 });

let prefix: string;
beforeAll(async () => {
  prefix = await install(await pack(), 'prefix');
});

test('the package installs no dependencies and contains no TypeScript sources', async () => {
  const modules = join(prefix, 'lib/node_modules');
  expect(await readdir(modules)).toEqual(['covey']);
  const files = await readdir(join(modules, 'covey'), { recursive: true });
  expect(files.filter((name) => /\.ts$|(^|\/)node_modules$|baseline/.test(name))).toEqual([]);
  expect(files).toContain('dist/licences.txt');
});

test('the installed CLI works with Node.js 26', async () => {
  await expectWorks(prefix, await installNode(26));
});

test.each([18, 24])('the CLI exits with a one-line error on Node.js %i, which is too old', async (major) => {
  const { exitCode, stdout, stderr } = await runInstalled(prefix, await installNode(major), ['app', 'list']);
  expect({ exitCode, stdout, stderr }).toEqual({
    exitCode: 1,
    stdout: '',
    stderr: expect.stringMatching(/^covey needs Node 26 or later, and this is [\d.]+: install a newer one$/),
  });
});

test('the CLI works if npm installs it from git', { timeout: 600_000 }, async () => {
  const clone = join(tempDir, 'clone');
  await run(['git', 'clone', '--quiet', root, clone]);
  // npm 11 advises this flag after every install.
  const fromGit = await install(`git+${pathToFileURL(clone)}`, 'from-git', '--allow-scripts=covey');
  await expectWorks(fromGit, process.execPath);
});

test('the package contains a peer that loads and fails only because its settings are missing', async () => {
  const peer = join(prefix, 'lib/node_modules/covey/dist/peer.js');
  const env = { COVEY_CONFIG: join(tempDir, 'nowhere') };
  const { exitCode, stderr } = await execa(process.execPath, [peer], { env, reject: false });
  expect({ exitCode, stderr }).toEqual({ exitCode: 78, stderr: expect.stringContaining('does not exist') });
});

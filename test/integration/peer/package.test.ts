import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, test, vi } from 'vitest';
import { useCertificates } from '../cli/run-cli.ts';
import { expectWorks, install, installNode, pack, tempDir, useInstallDirectory } from './installed.ts';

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

test('the installed CLI works with the oldest supported Node.js', async () => {
  await expectWorks(prefix, await installNode(20));
});

test('the package contains a peer that loads and fails only because its settings are missing', async () => {
  const peer = join(prefix, 'lib/node_modules/covey/dist/peer.js');
  const env = { COVEY_CONFIG: join(tempDir, 'nowhere') };
  const { exitCode, stderr } = await execa(process.execPath, [peer], { env, reject: false });
  expect({ exitCode, stderr }).toEqual({ exitCode: 78, stderr: expect.stringContaining('does not exist') });
});

import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { root } from '../../../lab/settings.ts';

/** An installed package whose CLI only prints "started". */
let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-bin-'));
  await cp(join(root, 'bin'), join(directory, 'bin'), { recursive: true });
  await cp(join(root, 'package.json'), join(directory, 'package.json'));
  await mkdir(join(directory, 'dist'));
  await writeFile(join(directory, 'dist/covey.js'), 'console.log("started")');
});
afterAll(() => rm(directory, { recursive: true }));

/** Runs the launcher with the current Node, which pretends to be another version or platform. */
async function startWithNodeVersion(version: string, platform: string = process.platform) {
  const versions = JSON.stringify({ ...process.versions, node: version });
  const preload = join(directory, `${version}.cjs`);
  await writeFile(
    preload,
    `Object.defineProperties(process, { versions: { value: ${versions} }, platform: { value: '${platform}' } });`,
  );
  const { exitCode, all } = await execa(
    process.execPath,
    ['--require', preload, join(directory, 'bin/covey')],
    {
      all: true,
      reject: false,
      env: { TEMP: directory }, // On Windows, Node.js writes its compile cache there.
    },
  );
  return { exitCode, all };
}

it.each(['26.0.0', '28.1.0'])('starts with Node %s', async (version) => {
  expect(await startWithNodeVersion(version)).toEqual({ exitCode: 0, all: 'started' });
});

it.each(['18.20.4', '24.21.0', '25.9.0'])('reports that Node %s is too old', async (version) => {
  const message = `covey needs Node 26 or later, and this is ${version}: install a newer one`;
  expect(await startWithNodeVersion(version)).toEqual({ exitCode: 1, all: message });
});

it('warns that native Windows is unsupported, names WSL, and still starts', async () => {
  const { exitCode, all } = await startWithNodeVersion('26.0.0', 'win32');
  expect(exitCode).toBe(0);
  expect(all).toMatch(/does not support native Windows.*WSL/);
  expect(all).toContain('started');
});

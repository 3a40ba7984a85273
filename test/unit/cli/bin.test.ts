import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { root } from '../../../lab/settings.ts';

/** What is installed, with a command that says that it was started. */
let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'covey-bin-'));
  await cp(join(root, 'bin'), join(folder, 'bin'), { recursive: true });
  await cp(join(root, 'package.json'), join(folder, 'package.json'));
  await mkdir(join(folder, 'dist'));
  await writeFile(join(folder, 'dist/covey.js'), 'console.log("started")');
});
afterAll(() => rm(folder, { recursive: true }));

/** Runs it by this Node, which says that it is another one. */
async function startedBy(version: string) {
  const versions = JSON.stringify({ ...process.versions, node: version });
  const as = join(folder, `${version}.cjs`);
  await writeFile(as, `Object.defineProperty(process, 'versions', { value: ${versions} });`);
  const { exitCode, all } = await execa(process.execPath, ['--require', as, join(folder, 'bin/covey')], {
    all: true,
    reject: false,
  });
  return { exitCode, all };
}

it.each(['20.12.0', '22.0.0', '24.1.0'])('starts with Node %s', async (version) => {
  expect(await startedBy(version)).toEqual({ exitCode: 0, all: 'started' });
});

it.each(['18.20.4', '20.11.1'])('says that Node %s is too old', async (version) => {
  const said = `covey needs Node 20.12 or later, and this is ${version}: install a newer one`;
  expect(await startedBy(version)).toEqual({ exitCode: 1, all: said });
});

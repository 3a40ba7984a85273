import { existsSync } from 'node:fs';
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../../../lab/run.ts';
import { root } from '../../../lab/settings.ts';

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-image-'));
});
afterAll(() => rm(directory, { recursive: true }));

/** Returns the paths that .dockerignore includes in the build context. */
async function includedPaths(): Promise<string[]> {
  const [first, ...others] = (await readFile(join(root, '.dockerignore'), 'utf8')).trim().split('\n');
  expect([first, ...others.filter((line) => !line.startsWith('!'))]).toEqual(['*']);
  return others.map((line) => line.slice(1));
}

/** Copies the files under `paths` that git tracks or does not ignore into `context`. */
async function copyTo(context: string, paths: readonly string[]): Promise<void> {
  const listed = await run(['git', 'ls-files', '-co', '--exclude-standard', '--', ...paths], { cwd: root });
  const files = listed.split('\n').filter((file) => existsSync(join(root, file)));
  await Promise.all(files.map((file) => cp(join(root, file), join(context, file))));
}

test.each([
  ['a clone filtered by .dockerignore', includedPaths],
  // For a git URL, BuildKit uses the entire tree and ignores .dockerignore.
  ['a repository URL', async () => ['.']],
])("the Dockerfile builds the peer's package from %s", async (_, paths) => {
  const work = await mkdtemp(join(directory, 'build-'));
  const sources = join(work, 'sources');
  await copyTo(sources, await paths());
  const dockerfile = await readFile(join(root, 'Dockerfile'), 'utf8');
  const [, buildCommand = ''] = /^COPY \. \.\nRUN (.*)$/m.exec(dockerfile) ?? [];
  // This checkout's node_modules replaces the one that `npm ci` installs earlier in the Dockerfile.
  const script = 'mkdir node_modules; mount --bind "$0" node_modules; eval "$1"';
  const inMountNamespace = ['unshare', '--mount', '--propagation', 'private', 'sh', '-euc', script];
  await run([...inMountNamespace, join(root, 'node_modules'), buildCommand], { cwd: sources });
  const env = { COVEY_CONFIG: join(directory, 'nowhere') };
  const peer = await execa(process.execPath, [join(work, 'package/dist/peer.js')], { env, reject: false });
  expect(peer).toMatchObject({ exitCode: 78, stderr: expect.stringContaining('does not exist') });
});

import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Source } from '../../../src/generated/covey/v1/Source.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { writeSourceTree } from '../../support/source-tree.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const compose = (tag: string, more = '') =>
  `name: site\nservices:\n  web:\n    image: web:1\n    environment: {TAG: ${tag}}\n${more}`;
const SHOP = { 'compose.yaml': compose('shop'), 'web.conf': 'a\nb\n', 'start.sh': 'shop\n' };
const BLOG = { ...SHOP, 'compose.yaml': compose('blog', '  mail: {image: mail}\n'), 'start.sh': 'blog\n' };

let root: string;
let env: Record<string, string>;
beforeAll(async () => {
  const { dockerConfig } = await dockerTools();
  env = { PATH: process.env.PATH ?? '', DOCKER_CONFIG: dockerConfig, DOCKER_HOST: 'unix:///nowhere.sock' };
  root = await mkdtemp(join(tmpdir(), 'covey-origin-'));
  await writeSourceTree(join(root, 'release'), SHOP);
});
afterAll(() => rm(root, { recursive: true }));

async function project(parent: string, files: Record<string, string>): Promise<string> {
  await writeSourceTree(join(root, parent, 'docker'), files);
  return join(root, parent, 'docker');
}

const git = (cwd: string, ...args: string[]) =>
  runCommand('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd });

/** Runs `covey up --yes` against a cluster whose app `docker` has this source, if there is one. */
async function up(stored: Source | undefined, ...args: string[]) {
  let source: Source | undefined;
  const served = await startFakePeer({
    Apps: async () => ({ apps: stored ? [{ name: 'docker' }] : [] }),
    App: async () => ({ containers: [{ service: 'web' }] }),
    WhoAmI: async () => ({ name: 'alice', role: 'admin' }),
    BaseDomain: async () => ({}),
    Settings: async () => ({ hasSettings: true, source: stored ?? null, urls: ['https://shop.test'] }),
    async *Files({ path }) {
      const release = join(root, 'release');
      if (path !== '') return yield { data: await readFile(join(release, path)) };
      for (const name of await readdir(release))
        yield { entry: { name, kind: 'FILE', size: (await stat(join(release, name))).size } };
    },
    async *Push(inputs) {
      for await (const input of inputs) if (input.start) yield { there: {} };
      yield { end: {} };
    },
    async *Up(request) {
      yield { plan: { app: 'docker', operation: 'deploy' } };
      if (request.planOnly) return;
      source = request.source ?? undefined;
      yield { outcome: { app: 'docker' } };
    },
  });
  const { exitCode, stderr } = await covey(['up', ...args, '--yes', ...peerArgs(served)], env);
  return { exitCode, stderr, source };
}

const REFUSED = { exitCode: 73, source: undefined };
const DEPLOYED = { exitCode: 0, stderr: '' };

test('another directory of the same name replaces an app only with `--name`', async () => {
  const [shop, blog] = [await project('shop', SHOP), await project('blog', { ...SHOP, 'start.sh': 'blog' })];
  const { source } = await up(undefined, shop);
  expect(await up(source, blog)).toMatchObject({ ...REFUSED, stderr: expect.stringContaining(shop) });
  expect(await up(source, blog, '--name', 'docker')).toMatchObject({
    ...DEPLOYED,
    source: { origins: [{ directory: blog }] },
  });
});

test('a CI checkout deploys the app, but a sibling directory or a second site does not', async () => {
  const shop = await project('repo/shop', SHOP);
  const blog = await project('repo/blog', SHOP);
  const [repo, job] = [join(root, 'repo'), join(root, 'job')];
  await git(repo, 'init');
  await git(repo, 'remote', 'add', 'origin', 'git@git.test:team/sites.git');
  await git(repo, 'add', '.');
  await git(repo, 'commit', '-m', 'First');
  await writeSourceTree(shop, { '.env': 'PASSWORD=one\n' });
  const { source } = await up(undefined, shop);
  expect(await up(source, blog)).toMatchObject(REFUSED);

  await writeSourceTree(shop, BLOG);
  await git(repo, 'commit', '-am', 'Second');
  await git(root, 'clone', '--depth=1', `file://${repo}`, job);
  await git(job, 'remote', 'set-url', 'origin', 'https://ci:horse@git.test/team/sites');
  const fromJob = await up(source, join(job, 'shop/docker'));
  expect(fromJob).toMatchObject(DEPLOYED);
  expect(JSON.stringify(fromJob.source)).not.toContain('horse');

  await writeSourceTree(join(job, 'shop/docker'), { '.env': 'PASSWORD=two\n' });
  expect(await up(source, join(job, 'shop/docker'))).toMatchObject(REFUSED);
});

test('an app without a stored origin accepts a change, but no other files or domains', async () => {
  const stored = { upload: 'a'.repeat(40) };
  const changed = await project('changed', {
    ...SHOP,
    'compose.yaml': compose('next', '    expose: [80]\n'),
  });
  expect(await up(stored, changed)).toMatchObject(DEPLOYED);
  expect(await up(stored, changed, '--domain', 'blog.test')).toMatchObject(REFUSED);
  expect(await up(stored, await project('other', BLOG))).toMatchObject(REFUSED);
});

test.each(['https://git.test/blog/docker.git', 'https://git.test:3000/shop/docker.git'])(
  'the URL %s does not replace the app of another repository',
  async (url) => {
    const stored = { repo: 'https://git.test/shop/docker', branch: 'main' };
    expect(await up(stored, url, '--branch', 'main')).toMatchObject(REFUSED);
  },
);

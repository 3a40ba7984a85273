import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { Source } from '../../../src/generated/covey/v1/Source.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { readVolumePath } from '../../../src/volumes/read-path.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { writeSourceTree } from '../../support/source-tree.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const compose = (tag: string, more = '') =>
  `name: site\nservices:\n  web:\n    image: web:1\n    environment: {TAG: ${tag}}\n${more}`;
const SHOP = { 'compose.yaml': compose('shop'), 'web.conf': 'a\nb\n', 'start.sh': 'shop\n' };
const BLOG = { ...SHOP, 'compose.yaml': compose('blog', '  mail: {image: mail}\n'), 'start.sh': 'blog\n' };

const ENTRY_KINDS = { file: 'FILE', directory: 'FOLDER', link: 'LINK', other: 'OTHER' } as const;

let root: string;
let env: Record<string, string>;
beforeAll(async () => {
  const { dockerConfig } = await dockerTools();
  env = { PATH: process.env.PATH ?? '', DOCKER_CONFIG: dockerConfig, DOCKER_HOST: 'unix:///nowhere.sock' };
  root = await mkdtemp(join(tmpdir(), 'covey-origin-'));
  await writeSourceTree(join(root, 'release'), SHOP);
});

/** The state of the app `docker` in the cluster. */
let running: { release: string; variables: Record<string, string>; deployedAt: number; repo: string };
beforeEach(() => {
  const variables = { PASSWORD: 'one', DB_PASSWORD: 'one', DB_NAME: 'one', MAIL_SECRET: 'one' };
  running = { release: join(root, 'release'), variables, deployedAt: 1, repo: 'covey://apps/docker' };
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
    Apps: async () => ({ apps: stored ? [{ name: 'docker', repo: running.repo }] : [] }),
    App: async () => ({
      containers: [{ service: 'web' }],
      releases: [{ commit: stored?.upload ?? '', deployedAt: running.deployedAt }],
    }),
    WhoAmI: async () => ({ name: 'alice', role: 'admin' }),
    Nodes: async () => ({ checksAddresses: true }),
    BaseDomain: async () => ({}),
    Settings: async ({ compare }) => ({
      hasSettings: true,
      source: stored ?? null,
      urls: ['https://shop.test'],
      variables: Object.keys(running.variables).map((name) => ({ name, file: '.env' })),
      differingVariables: compare
        .filter(({ name, value }) => name in running.variables && running.variables[name] !== `${value}`)
        .map(({ name }) => name),
    }),
    async *Files({ path }) {
      for await (const item of readVolumePath(running.release, path))
        yield Buffer.isBuffer(item) ? { data: item } : { entry: { ...item, kind: ENTRY_KINDS[item.kind] } };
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

test("in the container of a node's CLI, a directory is identified by its path on the node", async () => {
  const original = env;
  onTestFinished(() => {
    env = original;
  });
  async function upOnNode(stored: Source | undefined, site: string, files: Record<string, string>) {
    await rm(join(root, 'work'), { recursive: true, force: true });
    const mounted = await project('work', files);
    env = { ...original, NODE_MOUNT_SOURCE: `/root/${site}/docker`, NODE_MOUNT_TARGET: mounted };
    return up(stored, mounted);
  }
  const { source } = await upOnNode(undefined, 'shop', SHOP);
  expect(source).toMatchObject({ origins: [{ directory: '/root/shop/docker' }] });
  expect(await upOnNode(source, 'blog', { ...SHOP, 'start.sh': 'blog' })).toMatchObject({
    ...REFUSED,
    stderr: expect.stringContaining('/root/shop/docker'),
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
  const elsewhere = { ...source, origins: [{ ...source?.origins?.[0], host: 'laptop' }] };
  expect(await up(elsewhere, join(job, 'shop/docker'))).toMatchObject({
    ...REFUSED,
    stderr: expect.stringContaining('PASSWORD'),
  });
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

describe('an app without a stored origin', () => {
  const stored = { upload: 'a'.repeat(40) };
  const FILES = {
    'compose.yaml': `name: site
services:
  web:
    image: git.test:5000/team/store:1
    environment: [MYSQL_DATABASE=orders, TAG=one]
`,
    '.env': 'DB_PASSWORD=one\nDB_NAME=one\nMAIL_SECRET=one\n',
    'web.conf': 'a\nb\n',
    'start.sh': 'start\n',
    'html/index.html': '<h1>Shop</h1>\n',
  };
  beforeEach(async () => {
    running.release = await project('running', FILES);
  });
  const edited = (from: string, to: string) =>
    project(
      'blog',
      Object.fromEntries(Object.entries(FILES).map(([file, text]) => [file, text.replace(from, to)])),
    );

  test.each([
    ['database password', 'DB_PASSWORD=one', 'DB_PASSWORD=two', 'DB_PASSWORD'],
    ['database name in .env', 'DB_NAME=one', 'DB_NAME=two', 'DB_NAME'],
    ['database name in the compose file', 'orders', 'posts', 'MYSQL_DATABASE'],
    ['image', 'store:1', 'ghost:1', 'services.web.image'],
    ['Compose project name', 'name: site', 'name: news', 'name in compose.yaml'],
    ['name in a file', 'Shop', 'Blog', 'html/index.html'],
  ])('is not replaced by a project with another %s', async (_, from, to, evidence) => {
    expect(await up(stored, await edited(from, to))).toMatchObject({
      ...REFUSED,
      stderr: expect.stringContaining(evidence),
    });
  });

  test.each([
    ['a new registry and tag', 'git.test:5000/team/store:1', 'hub.test/store:2'],
    ['one rotated secret', 'MAIL_SECRET=one', 'MAIL_SECRET=two'],
    ['a new line that names the directory', '</h1>', '</h1>\n<p>Read our blog</p>'],
  ])('accepts %s', async (_, from, to) => {
    expect(await up(stored, await edited(from, to))).toMatchObject(DEPLOYED);
  });

  test('is not replaced by another compose file that is older than its upload', async () => {
    const directory = await edited('TAG=one', 'TAG=two');
    expect(await up(stored, directory)).toMatchObject(DEPLOYED);
    running.deployedAt = Date.now();
    expect(await up(stored, directory)).toMatchObject(REFUSED);
  });

  test('accepts only clones of the repository that it was imported or adopted from', async () => {
    const clone = await project('clone', FILES);
    await git(clone, 'init');
    await git(clone, 'remote', 'add', 'origin', 'git@git.test:team/store.git');
    const imported = (remote: string) => ({ ...stored, origins: [{ host: 'old', remote, prefix: '.' }] });
    expect(await up(imported('git.test/team/news'), clone)).toMatchObject(REFUSED);
    for (const remote of ['git.test/team/store', ''])
      expect((await up(imported(remote), clone)).source?.origins).toMatchObject([{ directory: clone }]);
    running.repo = 'https://git.test/team/news';
    expect(await up(stored, clone)).toMatchObject(REFUSED);
  });
});

test.each(['https://git.test/blog/docker.git', 'https://git.test:3000/shop/docker.git'])(
  'the URL %s does not replace the app of another repository',
  async (url) => {
    const stored = { repo: 'https://git.test/shop/docker', branch: 'main' };
    expect(await up(stored, url, '--branch', 'main')).toMatchObject(REFUSED);
  },
);

// Previews of a directory and kept rehearsals, on the host's Docker. The tests run in order.
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, test, vi } from 'vitest';
import { identify, namedAppSource, projectOf } from '../../../src/app/identity.ts';
import { SECRET_PREFIX } from '../../../src/app/keys.ts';
import { loadRecord } from '../../../src/cluster/records.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { openVolumeStore } from '../../../src/volumes/store.ts';
import { cliPath } from '../../support/built-package.ts';
import { kv } from '../../support/consul-fixture.ts';
import { disk, useDisk } from '../../support/disk-fixture.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import { certificates, cleanup, useNodes } from '../handlers/secrets/secret-nodes.ts';
import { startDeployNode } from './deploy-token-node.ts';

useDisk();
useNodes();
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const APP = `shop${randomBytes(3).toString('hex')}`;
const { repo } = namedAppSource(APP);
const preview = identify(repo, 'preview').name;
const kept = identify(repo, 'covey-rehearsal').name;
const BLOG_URL = `https://git.example.com/${APP}-blog`;
const [blog, keptBlog] = [identify(BLOG_URL, 'main').name, identify(BLOG_URL, 'main-covey-rehearsal').name];
const engine = createDockerEngine();
const { signal } = new AbortController();
let root: string;
let env: Record<string, string>;

/** The service exits unless it starts on existing data. */
const COMPOSE = `services:
  web:
    image: ${TINY_IMAGE}
    command: [/bin/sh, /code/start.sh]
    stop_grace_period: 0s
    healthcheck: {test: [CMD, /bin/cat, /ready], interval: 1s}
    environment: {PASSWORD: "\${PASSWORD:-unset}", API_KEY: }
    volumes: ["./data:/data", "./code:/code:ro"]
`;
const startScript = (version: string) =>
  `cat /data/row && echo ${version} >> /data/starts && echo > /ready && exec sleep 600\n`;

async function write(files: Record<string, string>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, APP, name)), { recursive: true });
    await writeFile(join(root, APP, name), text);
  }
}

const attempt = (args: readonly string[], input = '') =>
  execa(process.execPath, [cliPath, ...args], {
    cwd: join(root, APP),
    env,
    extendEnv: false,
    reject: false,
    input,
    all: true,
  });

async function covey(...args: string[]): Promise<string> {
  const { exitCode, all } = await attempt(args);
  expect(exitCode, all).toBe(0);
  return all;
}

async function runIn(app: string, script: string): Promise<string> {
  const [container] = await engine.containers({ project: projectOf(app) });
  return (await runCommand('docker', ['exec', container?.id ?? '', 'sh', '-c', script])).stdout.trim();
}

const stateOf = (app: string) => runIn(app, 'echo $(cat /data/row /data/starts) $PASSWORD $API_KEY');
const recordOf = async (app: string) => (await loadRecord(kv, app, signal))?.record;
const secretsOf = (app: string) => kv.list(`${SECRET_PREFIX}${app}/`);

async function removeFromDocker(project: string): Promise<void> {
  for (const { id } of await engine.containers({ project }))
    await engine.removeContainer(id, { force: true });
  await engine.removeNetworks(project);
  for (const volume of await engine.volumes())
    if (volume.startsWith(`${project}_`)) await engine.removeVolume(volume);
  for (const image of await engine.imageNames(`covey-kept/${project}`)) await engine.untagImage(image);
}

beforeAll(async () => {
  const { dockerConfig } = await dockerTools();
  root = await mkdtemp(join(tmpdir(), 'covey-previews-'));
  cleanup.add(() => rm(root, { recursive: true }));
  for (const app of [APP, preview, kept, blog, keptBlog]) cleanup.add(() => removeFromDocker(projectOf(app)));
  const gitConfig = join(root, 'gitconfig');
  await writeFile(gitConfig, `[url "file://${join(root, 'blog')}"]\n\tinsteadOf = ${BLOG_URL}\n`);
  const port = await startDeployNode({ state: join(root, 'state'), dockerConfig, gitConfig });
  await certificates.of('alice', 'operator');
  env = {
    PATH: process.env.PATH ?? '',
    HOME: root,
    DOCKER_CONFIG: dockerConfig,
    COVEY_PEERS: `127.0.0.1:${port}`,
    COVEY_TLS_DIR: certificates.dir('alice'),
  };
  await write({
    'compose.yaml': COMPOSE,
    '.env': 'PASSWORD=real\nCOVEY_PREVIEW_PASSWORD=for-previews\n',
    'code/start.sh': startScript('v1'),
    'data/row': 'seed\n',
  });
  expect((await attempt(['secret', 'set', APP, 'API_KEY'], 'live-key')).exitCode).toBe(0);
  await covey('up', '--yes');
  await runIn(APP, 'echo order > /data/row');
});

test('a preview that fails to start leaves no copy of the data', async () => {
  await write({ 'code/start.sh': 'echo broken > /data/row; exit 1\n' });
  const { exitCode, all } = await attempt(['app', 'preview', APP, '.']);
  expect([exitCode, all]).toEqual([2, expect.stringContaining('The operation was undone.')]);
  const store = await openVolumeStore(disk.path);
  const volumes = [...(await store.list()), ...(await store.snapshots()).map(({ volume }) => volume)];
  expect(volumes.filter((volume) => !volume.startsWith(`${APP}_`))).toEqual([]);
});

test("a directory's preview is private, starts on a copy of the data, and gets no real variable", async () => {
  const before = await recordOf(APP);
  await write({ 'code/start.sh': startScript('v2') });
  expect(await covey('app', 'preview', APP, '.')).toContain('The preview is private.');
  expect(await stateOf(preview)).toBe('order v1 v2 for-previews');
  expect(await stateOf(APP)).toBe('order v1 real live-key');
  expect(await recordOf(APP)).toEqual(before);
});

test('the same command updates the preview, which keeps its own data', async () => {
  await write({ 'code/start.sh': startScript('v3') });
  await covey('app', 'preview', APP, '.');
  expect(await stateOf(preview)).toBe('order v1 v2 v3 for-previews');
});

test('`--keep` runs the rehearsed release privately and offline, with the real variables', async () => {
  await write({ 'code/start.sh': startScript('v4') });
  const output = await covey('up', '--rehearse', '--keep');
  expect(output).toMatch(/will be removed at .+, or by `covey app destroy .+`\.\nNothing was deployed\./);
  expect(await stateOf(kept)).toBe('order v1 v4 real live-key');
  expect(await stateOf(APP)).toBe('order v1 real live-key');
  expect(await recordOf(kept)).toMatchObject({ trial: { offline: true }, protection: [{ site: '*' }] });
  const [container] = await engine.containers({ project: projectOf(kept) });
  const inspect = [
    'network',
    'inspect',
    '--format',
    '{{.Internal}}',
    ...Object.keys(container?.networks ?? {}),
  ];
  expect((await runCommand('docker', inspect)).stdout.trim()).toBe('true');
});

test.each([
  [['app', 'preview', APP, '.', '--name', 'covey-rehearsal'], 'a kept rehearsal, and nothing else'],
  [['app', 'update', kept], 'its release cannot change'],
  [['env', 'set', kept, 'PASSWORD=other'], 'its release cannot change'],
  [['app', 'follow', 'on', kept], 'follows no branch'],
  [['domain', 'unprotect', kept], 'cannot become public'],
])('%j does not change a kept rehearsal', async (args, message) => {
  const { exitCode, all } = await attempt(args);
  expect([exitCode === 0, all]).toEqual([false, expect.stringContaining(message)]);
});

test('another `--keep` starts on the current data again, and `--yes` then deploys the release', async () => {
  await write({ 'code/start.sh': startScript('v5') });
  await covey('up', '--keep', '--yes');
  expect(await stateOf(kept)).toBe('order v1 v5 real live-key');
  expect(await stateOf(APP)).toBe('order v1 v5 real live-key');
});

test('the copies of the secrets are removed with a kept rehearsal, and if it fails to start', async () => {
  expect(await secretsOf(kept)).not.toEqual([]);
  await covey('app', 'destroy', kept, '--yes');
  expect(await secretsOf(kept)).toEqual([]);
  await write({ 'code/start.sh': 'exit 1\n' });
  expect((await attempt(['up', '--keep', '--yes'])).all).toContain(
    'The rehearsal passed, but its preview failed',
  );
  expect(await secretsOf(kept)).toEqual([]);
  expect(await stateOf(APP)).toBe('order v1 v5 real live-key');
});

test('an app without settings gets a private preview too, whose commit survives a later deploy', async () => {
  const cwd = join(root, 'blog');
  const git = (...args: string[]) =>
    runCommand('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd });
  const commit = async (version: string) => {
    const web = `image: ${TINY_IMAGE}, pull_policy: never, command: [/bin/sleep, "600"], stop_grace_period: 0s`;
    await writeFile(
      join(cwd, 'compose.yaml'),
      `services: {web: {${web}, environment: [VERSION=${version}]}}\n`,
    );
    await git('add', '.');
    await git('commit', '-qm', version);
  };
  await mkdir(cwd);
  await git('init', '-q', '-b', 'main');
  await commit('rehearsed');
  await covey('app', 'deploy', BLOG_URL, 'main', '--master', 'n1');
  await covey('app', 'update', blog, '--rehearse', '--keep');
  await git('switch', '-qc', 'main-covey-rehearsal');
  await commit('unreviewed');
  await covey('app', 'deploy', BLOG_URL, 'main-covey-rehearsal');
  expect(await runIn(keptBlog, 'echo $VERSION')).toBe('rehearsed');
  expect(await recordOf(keptBlog)).toMatchObject({ trial: { offline: true }, protection: [{ site: '*' }] });
});

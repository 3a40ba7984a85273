import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, test, vi } from 'vitest';
import { identify, projectOf } from '../../../src/app/identity.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { cliPath } from '../../support/built-package.ts';
import { useDisk } from '../../support/disk-fixture.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import { certificates, cleanup, useNodes } from '../handlers/secrets/secret-nodes.ts';
import { startDeployNode } from './deploy-token-node.ts';

useDisk();
useNodes();
vi.setConfig({ testTimeout: 300_000 });

const suffix = randomBytes(3).toString('hex');
const [shop, blog, wiki] = ['shop', 'blog', 'wiki'].map((name) => `${name}${suffix}`) as [
  string,
  string,
  string,
];
const wikiUrl = `https://git.example.com/${wiki}`;
const engine = createDockerEngine();
let root: string;
let env: Record<string, string>;

/** Runs the CLI without a terminal, as the admin or with only a token. */
function covey(args: string[], { cwd = root, token }: { cwd?: string; token?: string } = {}) {
  const credentials = token ? { COVEY_TOKEN: token } : { COVEY_TLS_DIR: certificates.dir('alice') };
  const options = { cwd, extendEnv: false, reject: false, stdin: 'ignore', all: true } as const;
  return execa(process.execPath, [cliPath, ...args], { ...options, env: { ...env, ...credentials } });
}

async function succeed(...args: Parameters<typeof covey>) {
  const result = await covey(...args);
  expect(result.exitCode, result.all).toBe(0);
  return result;
}

const git = (cwd: string, ...args: string[]) =>
  runCommand('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd });

/** Commits a compose file whose container has the variable VERSION. */
async function commit(name: string, version: number, more = ''): Promise<string> {
  const dir = join(root, name);
  await mkdir(dir, { recursive: true });
  await git(dir, 'init', '-q', '-b', 'main');
  const service = `image: ${TINY_IMAGE}, command: [/bin/sleep, "600"], stop_grace_period: 0s, network_mode: none`;
  await writeFile(
    join(dir, 'compose.yaml'),
    `services:\n  web: {${service}, environment: {VERSION: "${version}"}${more}}\n`,
  );
  await git(dir, 'add', 'compose.yaml');
  await git(dir, 'commit', '-qm', `Version ${version}`);
  return dir;
}

async function freshCheckout(name: string): Promise<string> {
  const dir = await mkdtemp(join(root, 'job-'));
  await git(dir, 'clone', '-q', join(root, name), '.');
  return dir;
}

async function environmentOf(app: string): Promise<string[]> {
  const [container] = await engine.containers({ project: projectOf(app) });
  const { stdout } = await runCommand('docker', [
    'inspect',
    '-f',
    '{{json .Config.Env}}',
    container?.id ?? '',
  ]);
  return JSON.parse(stdout);
}

const apps = [shop, identify(`covey:${blog}`, 'main').name, identify(wikiUrl, 'main').name] as const;

beforeAll(async () => {
  const { dockerConfig } = await dockerTools();
  root = await mkdtemp(join(tmpdir(), 'covey-deploy-token-'));
  cleanup.add(() => rm(root, { recursive: true }));
  cleanup.add(async () => {
    for (const project of apps.map(projectOf)) {
      for (const { id } of await engine.containers({ project }))
        await engine.removeContainer(id, { force: true });
      for (const image of await engine.imageNames(`covey-kept/${project}`)) await engine.untagImage(image);
    }
  });
  const gitConfig = join(root, 'gitconfig');
  await writeFile(gitConfig, `[url "file://${join(root, wiki)}"]\n\tinsteadOf = ${wikiUrl}\n`);
  const port = await startDeployNode({ state: join(root, 'state'), dockerConfig, gitConfig });
  await certificates.of('alice', 'operator');
  env = {
    PATH: process.env.PATH ?? '',
    HOME: root,
    DOCKER_CONFIG: dockerConfig,
    COVEY_PEERS: `127.0.0.1:${port}`,
  };
  await succeed(['user', 'add', 'ci', '--role', 'operator']);
});

const createToken = async (app: string) =>
  (await succeed(['user', 'token', 'add', 'ci', '--deploy', app])).stdout;

test('covey push and covey deploy work with the deploy token of their app, and with no other', async () => {
  await succeed(['app', 'push', '--master', 'n1'], { cwd: await commit(blog, 1) });
  await commit(wiki, 1);
  await succeed(['app', 'deploy', wikiUrl, 'main', '--master', 'n1']);
  const [blogToken, wikiToken] = await Promise.all([createToken(blog), createToken(wiki)]);
  await commit(blog, 2);
  await commit(wiki, 2);
  const cwd = await freshCheckout(blog);

  const pushed = await succeed(['app', 'push', '--name', blog, '--wait'], { cwd, token: blogToken });
  expect(pushed.stdout).toContain('done, deploy');
  expect(await environmentOf(apps[1])).toContain('VERSION=2');
  await succeed(['app', 'deploy', wikiUrl, 'main', '--wait'], { token: wikiToken });
  expect(await environmentOf(apps[2])).toContain('VERSION=2');

  const otherApp = await covey(['app', 'push', '--name', blog], { cwd, token: wikiToken });
  expect(otherApp.stderr).toContain('may not create or use another app');
  const listed = await succeed(['app', 'list', '--json'], { token: wikiToken });
  expect(JSON.parse(listed.stdout).apps).toMatchObject([{ name: apps[2] }]);
});

test('a deploy token adds no access to the node, also not through a later deploy by an admin', async () => {
  const token = await createToken(blog);
  const cwd = await commit(blog, 3, ', cap_add: [SYS_TIME]');
  const push = ['app', 'push', '--name', blog, '--wait'];
  const refusal = /may not add access to the node.\n.*Service web sets `cap_add: SYS_TIME`/;
  expect((await covey(push, { cwd, token })).stderr).toMatch(refusal);
  expect((await covey(['app', 'deploy', `covey:${blog}`, 'main'])).stderr).toMatch(refusal);
  expect(await environmentOf(apps[1])).toContain('VERSION=2');

  await succeed(push, { cwd });
  await commit(blog, 4, ', cap_add: [SYS_TIME]');
  await succeed(push, { cwd, token });
  expect(await environmentOf(apps[1])).toContain('VERSION=4');

  await commit(blog, 5, ', cap_add: [SYS_NICE]');
  const trusted = await succeed(['user', 'token', 'add', 'ci', '--deploy', blog, '--allow-host-access']);
  await succeed(push, { cwd, token: trusted.stdout });
  expect((await succeed(['user', 'token', 'list'])).stdout).toContain('may add host access');
});

test('a deploy token fetches only the submodules of the running release', async () => {
  const token = await createToken(wiki);
  const library = await commit('library', 1);
  const dir = join(root, wiki);
  await git(
    dir,
    '-c',
    'protocol.file.allow=always',
    'submodule',
    'add',
    '-q',
    `file://${library}`,
    'library',
  );
  await commit(wiki, 3);
  const deploy = ['app', 'deploy', wikiUrl, 'main', '--wait'];
  expect((await covey(deploy, { token })).stderr).toMatch(/may not add access.*the submodule library/s);
  await succeed(deploy);
  await commit(wiki, 4);
  await succeed(deploy, { token });
  expect(await environmentOf(apps[2])).toContain('VERSION=4');
});

test('covey up from a checkout without .env keeps the variables, and the token dies with its app', async () => {
  const laptop = await commit(shop, 1, ', env_file: .env');
  await writeFile(join(laptop, '.env'), 'PASSWORD=made-up-value\n');
  await succeed(['up', '--yes'], { cwd: laptop });
  const { stdout: token, stderr: notice } = await succeed(['user', 'token', 'add', 'ci', '--deploy', shop]);
  expect(notice).toContain(`Deployed code can still read, change and delete the data of ${shop}`);
  expect(notice).toContain('can become root on a node');
  await commit(shop, 2, ', env_file: .env');
  const job = { cwd: await freshCheckout(shop), token };
  const up = ['up', '--name', shop, '--yes', '--wait'];

  const planned = await succeed(['up', '--name', shop, '--plan', '--json'], job);
  expect(planned.stdout).toContain('"plan"');
  expect(planned.all).not.toContain('made-up-value');
  const { all } = await succeed(['up', '--name', shop, '--verbose'], job);
  expect(all).toContain('done, deploy');
  expect(all).not.toContain('made-up-value');
  expect(await environmentOf(shop)).toEqual(expect.arrayContaining(['VERSION=2', 'PASSWORD=made-up-value']));

  await succeed([...up, '--env', 'TAG=v2'], job);
  const compose = await readFile(join(job.cwd, 'compose.yaml'), 'utf8');
  await writeFile(join(job.cwd, 'compose.yaml'), compose.replace('env_file', 'pid: $MODE, env_file'));
  for (const flags of [[], ['--plan'], ['--rehearse']])
    expect((await covey(['up', '--name', shop, '--env', 'MODE=host', ...flags], job)).stderr).toContain(
      'Service web sets `pid: host`',
    );
  await writeFile(join(job.cwd, 'compose.yaml'), compose);
  await writeFile(join(job.cwd, '.env'), '');
  expect((await covey(up, job)).stderr).toContain('may not delete variables (PASSWORD)');
  expect((await covey(['app', 'destroy', shop, '--yes'], job)).stderr).toContain('may not destroy apps');
  expect((await covey(['up', '--name', 'other', '--yes'], job)).stderr).toContain('use another app');
  expect(await environmentOf(shop)).toContain('PASSWORD=made-up-value');

  await succeed(['app', 'destroy', shop, '--yes']);
  await succeed(['up', '--yes'], { cwd: laptop });
  expect((await covey(up, job)).stderr).toContain('which has been destroyed');
  expect((await succeed(['user', 'token', 'list'])).stdout).toContain(`ci (deploys ${shop}, destroyed)`);
});

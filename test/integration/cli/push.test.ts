import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { PushInput__Output as PushInput } from '../../../src/generated/covey/v1/PushInput.ts';
import type { PushThere } from '../../../src/generated/covey/v1/PushThere.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { cliPath } from '../../support/built-package.ts';
import { certificates, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-cli-push-'));
});
afterEach(() => rm(directory, { recursive: true }));

const git = async (...args: string[]) => {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  return (await runCommand('git', [...identity, ...args], { cwd: directory })).stdout.trim();
};

async function commit(text = 'one'): Promise<string> {
  await git('init', '--quiet', '--initial-branch=main');
  await writeFile(join(directory, 'file'), text);
  await git('add', 'file');
  await git('commit', '--quiet', '--message', 'next');
  return git('rev-parse', 'HEAD');
}

/** Starts a peer that has the commit in `there` and accepts at most `maxBytes`. */
async function startPushPeer({ there = {}, maxBytes = 1e9 }: { there?: PushThere; maxBytes?: number } = {}) {
  const requests: PushInput['start'][] = [];
  const deployed: string[] = [];
  let bytes = 0;
  const served = await startFakePeer({
    Push: async function* (inputs) {
      for await (const { start: first, pack } of inputs) {
        if (first) requests.push(first);
        if (first) yield { there };
        bytes += pack?.length ?? 0;
        if (bytes > maxBytes) throw new CoveyError('refused', 'That is too much.');
      }
      yield { end: { app: 'shop_main.12345', nodes: ['n1'], lacking: ['n2'] } };
    },
    Apps: async () => ({ apps: [] }),
    Deploy: async function* ({ repo, branch }) {
      deployed.push(`${repo} ${branch}`);
      yield { outcome: { app: 'shop_main.12345', deployId: 'id' } };
    },
  });
  const push = (cwd: string, ...args: string[]) =>
    execa(process.execPath, [cliPath, 'app', 'push', ...args, ...peerArgs(served)], {
      cwd,
      env: { PATH: '/usr/bin:/bin', HOME: directory, COVEY_TLS_DIR: certificates.dir('alice') },
      extendEnv: false,
      reject: false,
      stdin: 'ignore',
      timeout: 30_000,
    });
  return { requests, deployed, push, bytes: () => bytes };
}

it('sends the missing commits, and reuses the name of the first push', async () => {
  const { requests, deployed, push, bytes } = await startPushPeer();
  const tip = await commit();
  await writeFile(join(directory, 'file'), 'changed');
  for (const name of ['a b', 'c', 'd', 'e', 'f']) await writeFile(join(directory, name), '');
  await mkdir(join(directory, 'below'));
  const first = await push(join(directory, 'below'), '--name', 'shop', '--master', 'n1');
  expect([first.exitCode, first.stderr]).toEqual([0, '']);
  expect(first.stdout).toContain(
    'warning: Uncommitted changes are not deployed: file, a b, c, d, e and 1 more\n' +
      `Pushed ${bytes()} B. The commits are stored on n1.\nwarning: n2 will fetch the commits later.\n`,
  );
  const expected = { repo: 'covey:shop', branch: 'main', commit: tip, force: false, slave: '' };
  expect(requests).toEqual([{ ...expected, master: 'n1' }]);
  expect(bytes()).toBeGreaterThan(100);
  const second = await push(directory, '--json');
  expect(requests[1]).toEqual({ ...expected, master: '' });
  expect(second.stdout.split('\n').map((line) => JSON.parse(line))).toMatchObject([
    { warning: expect.stringContaining('Uncommitted changes') },
    { pushed: { app: 'shop_main.12345', nodes: ['n1'], lacking: ['n2'], bytes: expect.any(Number) } },
    { warning: 'n2 will fetch the commits later.' },
    { outcome: { app: 'shop_main.12345' } },
  ]);
  expect(deployed).toEqual(['covey:shop main', 'covey:shop main']);
});

it('sends nothing if the cluster has all commits, and only the difference if it has most', async () => {
  const old = await commit('x'.repeat(10));
  const random = Buffer.from(Array.from({ length: 100_000 }, (_, at) => (at * at * 7_919) % 251));
  await writeFile(join(directory, 'large'), random);
  await git('add', 'large');
  const pushed = await commit('two');
  const current = await startPushPeer({ there: { commit: pushed, known: true } });
  expect((await current.push(directory)).exitCode).toBe(0);
  expect([current.bytes(), current.deployed.length]).toEqual([0, 1]);
  const tip = await commit('three');
  const nearlyCurrent = await startPushPeer({ there: { commit: pushed, known: true } });
  expect((await nearlyCurrent.push(directory)).exitCode).toBe(0);
  expect(nearlyCurrent.requests[0]?.commit).toBe(tip);
  expect(nearlyCurrent.bytes()).toBeLessThan(1_000);
  const lost = await startPushPeer({ there: { commit: old, known: false } });
  expect((await lost.push(directory)).exitCode).toBe(0);
  expect(lost.bytes()).toBeGreaterThan(nearlyCurrent.bytes());
});

it('prints the error and does not deploy if the peer rejects the upload', async () => {
  const { push, deployed } = await startPushPeer({ maxBytes: 100 });
  const noise = Array.from({ length: 3_000_000 }, (_, at) =>
    String.fromCharCode(32 + ((at * at * 31 + at) % 89)),
  );
  await commit(noise.join(''));
  const { exitCode, stderr } = await push(directory);
  expect([exitCode, stderr]).toEqual([72, 'covey: That is too much.']);
  expect(deployed).toEqual([]);
});

it.each([
  ['is not a repository', async () => {}, [], 65, 'is not in a git repository.'],
  ['has no commits', () => git('init', '-q', '-b', 'main'), [], 66, 'The branch main has no commits in '],
  [
    'does not have the specified branch',
    () => commit(),
    ['--branch', 'x'],
    66,
    'The branch x has no commits in ',
  ],
  [
    'has no branch checked out',
    async () => git('checkout', '-q', await commit()),
    [],
    65,
    'No branch is checked out in ',
  ],
  [
    'is a shallow clone',
    async () => {
      await commit();
      const tip = await commit('two');
      await writeFile(join(directory, '.git', 'shallow'), `${tip}\n`);
    },
    [],
    65,
    'it is a shallow clone.',
  ],
])('sends nothing from a directory that %s', async (_label, prepare, args, status, message) => {
  const { push, requests, deployed } = await startPushPeer();
  await prepare();
  const { exitCode, stderr } = await push(directory, ...args);
  expect([exitCode, stderr]).toEqual([status, expect.stringContaining(message)]);
  expect([requests, deployed]).toEqual([[], []]);
});

it('requires --name if no name can be derived from the directory', async () => {
  const { push, requests } = await startPushPeer();
  await commit();
  const odd = join(directory, '___');
  await runCommand('git', ['clone', '-q', directory, odd]);
  const { stderr } = await push(odd);
  expect(stderr).toBe(
    `covey: Cannot derive an app name from the directory ${odd}.\nSpecify a name with \`--name NAME\`.`,
  );
  expect((await push(odd, '--name', 'shop')).exitCode).toBe(0);
  expect(requests).toMatchObject([{ repo: 'covey:shop' }]);
});

it('names the compose file that it deploys from a subdirectory, and the inputs that git ignores', async () => {
  const { push, deployed } = await startPushPeer();
  await commit();
  await mkdir(join(directory, 'shop'));
  const files = {
    '.gitignore': '*.env\n*.log\n*.override.yaml\n',
    'compose.yaml':
      'services: {web: {command: cat debug.log, env_file: ["./shop/my app.env", forced.env]}} # old.env\n',
    'shop/compose.yaml': 'services: {}\n',
    'compose.override.yaml': '',
    'shop/my app.env': '',
    '.env': '',
    'forced.env': '',
    'old.env': '',
    'debug.log': '',
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
  await git('add', '.');
  await git('add', '--force', 'forced.env');
  await commit('two');
  const { stdout, exitCode } = await push(join(directory, 'shop'));
  expect([exitCode, deployed.length]).toEqual([0, 1]);
  expect(stdout).toContain(
    `root of the repository, ${directory}, with compose.yaml, not the subdirectory shop/.`,
  );
  expect(stdout).toContain(
    'git ignores, so they are not deployed: .env, compose.override.yaml, shop/my app.env.',
  );
});

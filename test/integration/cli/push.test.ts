import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { PushInput__Output as PushInput } from '../../../src/generated/covey/v1/PushInput.ts';
import type { PushThere } from '../../../src/generated/covey/v1/PushThere.ts';
import { run } from '../../../src/lib/command.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { at, certificates, main, start, useCertificates } from './runs.ts';

useCertificates();

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'covey-cli-push-'));
});
afterEach(() => rm(folder, { recursive: true }));

const git = async (...args: string[]) => {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  return (await run('git', [...identity, ...args], { cwd: folder })).stdout.trim();
};

async function commit(text = 'one'): Promise<string> {
  await git('init', '--quiet', '--initial-branch=main');
  await writeFile(join(folder, 'file'), text);
  await git('add', 'file');
  await git('commit', '--quiet', '--message', 'next');
  return git('rev-parse', 'HEAD');
}

/** A peer that has this commit, and takes so many bytes. */
async function peer({ there = {}, most = 1e9 }: { there?: PushThere; most?: number } = {}) {
  const asked: PushInput['start'][] = [];
  const deployed: string[] = [];
  let bytes = 0;
  const served = await start({
    Push: async function* (inputs) {
      for await (const { start: first, pack } of inputs) {
        if (first) asked.push(first);
        if (first) yield { there };
        bytes += pack?.length ?? 0;
        if (bytes > most) throw new CoveyError('refused', 'That is too much.');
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
    execa(process.execPath, [main, 'push', ...args, ...at(served)], {
      cwd,
      env: { PATH: '/usr/bin:/bin', HOME: folder, COVEY_TLS_DIR: certificates.dir('alice') },
      extendEnv: false,
      reject: false,
      stdin: 'ignore',
      timeout: 30_000,
    });
  return { asked, deployed, push, bytes: () => bytes };
}

it('sends what the cluster lacks, by the name that it had the first time', async () => {
  const { asked, deployed, push, bytes } = await peer();
  const tip = await commit();
  await writeFile(join(folder, 'file'), 'changed');
  for (const name of ['a b', 'c', 'd', 'e', 'f']) await writeFile(join(folder, name), '');
  await mkdir(join(folder, 'below'));
  const first = await push(join(folder, 'below'), '--name', 'shop', '--master', 'n1');
  expect([first.exitCode, first.stderr]).toEqual([0, '']);
  expect(first.stdout).toContain(
    'warning: Uncommitted changes are not deployed: file, a b, c, d, e and 1 more\n' +
      'Pushed 0 kB. The commits are stored on n1.\nwarning: n2 will fetch the commits later.\n',
  );
  const about = { repo: 'covey:shop', branch: 'main', commit: tip, force: false, slave: '' };
  expect(asked).toEqual([{ ...about, master: 'n1' }]);
  expect(bytes()).toBeGreaterThan(100);
  const second = await push(folder, '--json');
  expect(asked[1]).toEqual({ ...about, master: '' });
  expect(second.stdout.split('\n').map((line) => JSON.parse(line))).toMatchObject([
    { warning: expect.stringContaining('Uncommitted changes') },
    { pushed: { app: 'shop_main.12345', nodes: ['n1'], lacking: ['n2'], bytes: expect.any(Number) } },
    { warning: 'n2 will fetch the commits later.' },
    { outcome: { app: 'shop_main.12345' } },
  ]);
  expect(deployed).toEqual(['covey:shop main', 'covey:shop main']);
});

it('sends nothing where all of it is there, and little where most of it is', async () => {
  const old = await commit('x'.repeat(10));
  const random = Buffer.from(Array.from({ length: 100_000 }, (_, at) => (at * at * 7_919) % 251));
  await writeFile(join(folder, 'large'), random);
  await git('add', 'large');
  const known = await commit('two');
  const all = await peer({ there: { commit: known, known: true } });
  expect((await all.push(folder)).exitCode).toBe(0);
  expect([all.bytes(), all.deployed.length]).toEqual([0, 1]);
  const tip = await commit('three');
  const most = await peer({ there: { commit: known, known: true } });
  expect((await most.push(folder)).exitCode).toBe(0);
  expect(most.asked[0]?.commit).toBe(tip);
  expect(most.bytes()).toBeLessThan(1_000);
  const lost = await peer({ there: { commit: old, known: false } });
  expect((await lost.push(folder)).exitCode).toBe(0);
  expect(lost.bytes()).toBeGreaterThan(most.bytes());
});

it('says why the peer takes no more, and deploys nothing', async () => {
  const { push, deployed } = await peer({ most: 100 });
  const noise = Array.from({ length: 3_000_000 }, (_, at) =>
    String.fromCharCode(32 + ((at * at * 31 + at) % 89)),
  );
  await commit(noise.join(''));
  const { exitCode, stderr } = await push(folder);
  expect([exitCode, stderr]).toEqual([72, 'covey: That is too much.']);
  expect(deployed).toEqual([]);
});

it.each([
  ['is no repository', async () => {}, [], 65, 'is not in a git repository.'],
  ['has no commit', () => git('init', '-q', '-b', 'main'), [], 66, 'The branch main has no commits in '],
  ['has no such branch', () => commit(), ['--branch', 'x'], 66, 'The branch x has no commits in '],
  [
    'has no branch checked out',
    async () => git('checkout', '-q', await commit()),
    [],
    65,
    'No branch is checked out in ',
  ],
  [
    'has a part of the history',
    async () => {
      await commit();
      const tip = await commit('two');
      await writeFile(join(folder, '.git', 'shallow'), `${tip}\n`);
    },
    [],
    65,
    'it is a shallow clone.',
  ],
])('of a folder that %s nothing is sent', async (_what, make, args, status, message) => {
  const { push, asked, deployed } = await peer();
  await make();
  const { exitCode, stderr } = await push(folder, ...args);
  expect([exitCode, stderr]).toEqual([status, expect.stringContaining(message)]);
  expect([asked, deployed]).toEqual([[], []]);
});

it('a folder whose name gives none needs one', async () => {
  const { push, asked } = await peer();
  await commit();
  const odd = join(folder, '___');
  await run('git', ['clone', '-q', folder, odd]);
  const { stderr } = await push(odd);
  expect(stderr).toBe(
    `covey: Cannot derive an app name from the directory ${odd}.\nSpecify a name with \`--name NAME\`.`,
  );
  expect((await push(odd, '--name', 'shop')).exitCode).toBe(0);
  expect(asked).toMatchObject([{ repo: 'covey:shop' }]);
});

it('names the compose file that it deploys from a subdirectory, and the inputs that git ignores', async () => {
  const { push, deployed } = await peer();
  await commit();
  await mkdir(join(folder, 'shop'));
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
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
  await git('add', '.');
  await git('add', '--force', 'forced.env');
  await commit('two');
  const { stdout, exitCode } = await push(join(folder, 'shop'));
  expect([exitCode, deployed.length]).toEqual([0, 1]);
  expect(stdout).toContain(
    `root of the repository, ${folder}, with compose.yaml, not the subdirectory shop/.`,
  );
  expect(stdout).toContain(
    'git ignores, so they are not deployed: .env, compose.override.yaml, shop/my app.env.',
  );
});

import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { Command } from 'commander';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { addGlobalOptions } from '../../../src/cli/global-options.ts';

/** A fake `docker`, whose peer image is the directory `image`. */
const DOCKER = `#!/bin/sh
case "$1 $*" in
  image*) echo "sha256:\${IMAGE:-one}" ;;
  inspect*) echo running ;;
  run*'tar -chf'*)
    echo unpacked >> "$HOME/unpacked"
    tar -cf - -C "$HOME/image" libatomic.so.1 app usr/local/bin/node | head -c "\${ARCHIVE_BYTES:-1000000}" ;;
  *) echo "container: $*" ;;
esac
`;

/** Like the real one, this Node.js does not start without its library. */
const NODE = `#!/bin/sh
[ -e "\${LD_LIBRARY_PATH%%:*}/libatomic.so.1" ] || exit 127
[ "$1" = --version ] || exec sh "$@"
`;

const CLI = `
trap 'echo interrupted; exit 0' INT
echo "host: $* in $PWD"
[ -z "\${SCRIPT-}" ] || eval "$SCRIPT"
`;

let home: string;

beforeEach(async () => {
  home = await realpath(await mkdtemp(join(tmpdir(), 'covey-node-')));
  await write('bin/docker', DOCKER);
  await write('bin/id', '#!/bin/sh\necho "$USER_ID"\n');
  await write('image/libatomic.so.1', '');
  await write('image/usr/local/bin/node', NODE);
  await write('image/app/bin/covey', CLI);
});
afterEach(() => rm(home, { recursive: true }));

async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(join(home, path)), { recursive: true });
  await writeFile(join(home, path), text, { mode: 0o755 });
}

function covey(line: string, env: Record<string, string> = {}, input = '') {
  const base = { PATH: `${home}/bin:/usr/bin:/bin`, HOME: home, XDG_CACHE_HOME: home, USER_ID: '0' };
  return execa('sh', [resolve('node/covey'), ...line.split(' ')], {
    cwd: home,
    env: { ...base, ...env },
    extendEnv: false,
    reject: false,
    input,
  });
}

const cachedCopies = () => readdir(join(home, 'covey'));

const globalOptions = addGlobalOptions(new Command()).options.map(({ long, required }) =>
  required ? `${long} value` : long,
);

it.each([
  'cp shop:/data /root/data',
  'cp ./theme shop:/data',
  'debug report',
  '--json debug report',
  'app import old:/srv/shop',
  'app --peer node2 source shop ./shop',
  'app preview shop cart --ask-password',
  'app preview shop .',
  'cluster config set git.key --file=key',
  'run shop web -- sh',
  'port-forward shop db:5432',
  'domain protect shop --ask-password',
  `${globalOptions.join(' ')} --peer=node2 cp shop:/data .`,
])('runs covey %s outside any container', async (line) => {
  expect(await covey(line)).toMatchObject({ exitCode: 0, stdout: `host: ${line} in ${home}`, stderr: '' });
});

it.each([
  'app import',
  'app source',
  'cluster --json dns show',
  'cluster ca init',
  'node list',
  'domain protect shop',
  'logs cp',
  '--peer cp status',
  'env import shop .env',
  '--peer',
])('runs covey %s in a container', async (line) => {
  expect((await covey(line)).stdout).toMatch(/^container: /);
});

it.each(['cluster init root@a', 'cluster add root@a', 'node --peer a add root@a'])(
  'refuses covey %s',
  async (line) => {
    expect(await covey(line)).toMatchObject({
      exitCode: 72,
      stdout: '',
      stderr: expect.stringContaining('CA key'),
    });
  },
);

it.each(['logs web', 'app show', 'app source', 'snapshot list', 'domain list'])(
  'runs covey %s outside any container only in a project',
  async (line) => {
    expect((await covey(line)).stdout).toMatch(/^container: /);
    await write('compose.yaml', '');
    expect((await covey(line)).stdout).toMatch(/^host: /);
  },
);

it.each(['env list shop', 'snapshot list shop', 'move shop --to node2'])(
  'runs covey %s in a container, also in a project',
  async (line) => {
    await write('compose.yaml', '');
    expect((await covey(line)).stdout).toMatch(/^container: /);
  },
);

it('passes on standard input, the SSH agent and the exit status, also on the first run', async () => {
  const env = { SSH_AUTH_SOCK: '/agent', SCRIPT: 'cat; echo "$SSH_AUTH_SOCK"; exit 7' };
  const { stdout, exitCode } = await covey('run shop web -- cat', env, 'typed\n');
  expect([stdout.split('\n').slice(1), exitCode]).toEqual([['typed', '/agent'], 7]);
});

it("calls the node's cluster even if the user has selected another one", async () => {
  await write('.covey/cluster', 'other\n');
  const env = { COVEY_CLUSTER: 'other', SCRIPT: 'echo "[$COVEY_CLUSTER] $COVEY_PEERS $COVEY_TLS_DIR"' };
  expect((await covey('cp a shop:/a', env)).stdout).toContain('[] 127.0.0.1:7700 /etc/covey/tls');
});

it('copies each image once, and removes an old copy after Ctrl-C has stopped its last command', async () => {
  const running = covey('port-forward shop db:5432', { SCRIPT: 'while :; do sleep 0.05; done' });
  await once(running.stdout, 'data');
  await Promise.all([1, 2].map(() => covey('app source shop', { IMAGE: 'two' })));
  expect(await cachedCopies()).toEqual(['cli-one', 'cli-two']);
  running.kill('SIGINT');
  expect((await running).stdout).toContain('interrupted');
  await covey('app source shop', { IMAGE: 'two' });
  expect(await cachedCopies()).toEqual(['cli-two']);
  expect(await readFile(join(home, 'unpacked'), 'utf8')).toBe('unpacked\n'.repeat(2));
});

it.each([
  ['the user is not root', { USER_ID: '1000' }, 'Use sudo'],
  ['the copy of the CLI is incomplete', { ARCHIVE_BYTES: '2048' }, 'could not be copied'],
])('uses a container only for commands without local files if %s', async (_, env, reason) => {
  expect(await covey('cp shop:/data .', env)).toMatchObject({
    exitCode: 72,
    stdout: '',
    stderr: expect.stringContaining(reason),
  });
  expect((await covey('run shop web -- true', env)).stdout).toMatch(/^container: exec /);
  expect((await covey('cp shop:/data .')).stdout).toMatch(/^host: /);
});

it('does not run the CLI as process 1 of a container, which would ignore a second Ctrl-C', async () => {
  expect((await covey('up')).stdout).toMatch(/^container: run .*--init /);
});

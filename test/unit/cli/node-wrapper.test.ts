import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from 'vitest';

let bin: string;
beforeEach(async () => {
  bin = await mkdtemp(join(tmpdir(), 'covey-bin-'));
});
afterEach(() => rm(bin, { recursive: true }));

/**
 * A fake `docker`. As with the real one, the process in the container receives no signals from
 * `docker exec`, except for keys typed on its own terminal.
 */
const docker = `#!/bin/sh
[ "$1" != inspect ] || { echo running; exit; }
shift
variable=NONE=
while :; do case $1 in -i) shift ;; -e) variable=$2; shift 2 ;; *) break ;; esac; done
shift
if [ "$1" != sh ]; then
  echo $$ > "$0.pid"
  exec setsid -w env --default-signal=INT "$variable" "$@"
fi
"$@"
# The command may be gone by the time at which the signal is known to have reached it.
while kill -0 "$(cat "$0.pid")" 2> /dev/null; do sleep 0.01; done
`;

const covey = `#!/bin/sh
trap 'echo "it was undone" >&2; exit 69' INT
echo "begins: $*"
read -r line && echo "read: $line"
while :; do sleep 0.1; done
`;

it('Ctrl-C reaches a command whose output is piped, and its final output and exit status are passed on', async () => {
  for (const [name, script] of Object.entries({ docker, covey }))
    await writeFile(join(bin, name), script, { mode: 0o755 });
  const shell = spawn('sh', ['node/covey', 'move', 'a b', '--to', 'node2'], {
    env: { PATH: `${bin}:/usr/bin:/bin` },
    // A separate process group, so that the signal reaches all of it, as Ctrl-C on a terminal does.
    detached: true,
  });
  const errors = text(shell.stderr);
  shell.stdin.end('typed\n');
  let out = '';
  for await (const chunk of shell.stdout) {
    out += chunk;
    if (out.includes('read:')) break;
  }
  expect(out).toBe('begins: move a b --to node2\nread: typed\n');
  const exited = once(shell, 'exit');
  process.kill(-(shell.pid ?? 0), 'SIGINT');
  expect(await exited).toEqual([69, null]);
  expect(await errors).toBe('it was undone\n');
});

it.each([
  ['check', '/work/my shop'],
  ['cluster ca', '/work/my shop'],
  ['app push', '/work/my shop'],
  ['cluster ca', '/work/my shop'],
  ['up', '/work/my shop'],
])('covey %s mounts the current directory as %s', async (command, mountPoint) => {
  const directory = join(bin, 'my shop');
  await mkdir(directory);
  await writeFile(join(bin, 'docker'), `#!/bin/sh\nprintf '%s\\n' "$@"\n`, { mode: 0o755 });
  const shell = spawn('sh', [resolve('node/covey'), ...command.split(' '), '--name', 'a b'], {
    cwd: directory,
    env: { PATH: `${bin}:/usr/bin:/bin`, PWD: directory },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const args = (await text(shell.stdout)).split('\n');
  expect(args).toContain(`${directory}:${mountPoint}`);
  expect(args[args.indexOf('-w') + 1]).toBe(mountPoint);
  expect(args.slice(args.indexOf('covey/peer:latest') + 1)).toEqual([
    ...command.split(' '),
    '--name',
    'a b',
    '',
  ]);
});

it("covey up passes the directory's path on the node to its container", async () => {
  const directory = join(bin, 'blog/my docker');
  await mkdir(directory, { recursive: true });
  const printMount = `#!/bin/sh\nprintf '%s\\n' "$NODE_MOUNT_SOURCE" "$NODE_MOUNT_TARGET" "$*"\n`;
  await writeFile(join(bin, 'docker'), printMount, { mode: 0o755 });
  const shell = spawn('sh', [resolve('node/covey'), 'up'], {
    cwd: directory,
    env: { PATH: `${bin}:/usr/bin:/bin`, PWD: directory },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  expect((await text(shell.stdout)).split('\n').slice(0, 3)).toEqual([
    directory,
    '/work/my docker',
    expect.stringContaining('-e NODE_MOUNT_SOURCE -e NODE_MOUNT_TARGET'),
  ]);
});

it.each(['app push', 'check'])('covey %s in a subdirectory mounts the entire repository', async (command) => {
  const repoRoot = join(bin, 'my repo');
  const cwd = join(repoRoot, 'apps/shop');
  for (const each of [cwd, join(repoRoot, '.git')]) await mkdir(each, { recursive: true });
  await writeFile(join(bin, 'docker'), `#!/bin/sh\nprintf '%s\\n' "$@"\n`, { mode: 0o755 });
  const env = { PATH: `${bin}:/usr/bin:/bin`, PWD: cwd };
  const shell = spawn('sh', [resolve('node/covey'), ...command.split(' ')], {
    cwd,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const args = (await text(shell.stdout)).split('\n');
  expect(args).toContain(`${repoRoot}:/work/my repo`);
  expect(args[args.indexOf('-w') + 1]).toBe('/work/my repo/apps/shop');
});

it.each([
  ['user whoami', 'running'],
  ['user whoami', 'exited'],
  ['app push', 'running'],
])('covey %s receives COVEY_TOKEN and COVEY_PEERS by name while the peer is %s', async (command, state) => {
  const script = `#!/bin/sh\n[ "$1" != inspect ] || { echo ${state}; exit; }\necho "$@"\n`;
  await writeFile(join(bin, 'docker'), script, { mode: 0o755 });
  const env = { PATH: `${bin}:/usr/bin:/bin`, PWD: bin, COVEY_TOKEN: 'secret', COVEY_PEERS: 'node2' };
  const shell = spawn('sh', [resolve('node/covey'), command], {
    cwd: bin,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const argv = await text(shell.stdout);
  expect(argv).toContain(' -e COVEY_TOKEN -e COVEY_PEERS ');
  expect(argv).not.toContain('secret');
});

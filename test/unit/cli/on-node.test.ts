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
 * As Docker does it: what runs in the container gets none of the signals of `docker exec`, but what
 * is typed on a terminal of its own.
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

it('Ctrl-C reaches a command whose output is piped, and its last words and exit status are heard', async () => {
  for (const [name, script] of Object.entries({ docker, covey }))
    await writeFile(join(bin, name), script, { mode: 0o755 });
  const shell = spawn('sh', ['node/covey', 'move', 'a b', '--to', 'node2'], {
    env: { PATH: `${bin}:/usr/bin:/bin` },
    // A group of its own, which Ctrl-C of a terminal reaches as a whole.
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
  const ended = once(shell, 'exit');
  process.kill(-(shell.pid ?? 0), 'SIGINT');
  expect(await ended).toEqual([69, null]);
  expect(await errors).toBe('it was undone\n');
});

it.each([
  ['check', '/work'],
  ['push', '/work/my shop'],
])('covey %s has the current folder, as %s', async (verb, place) => {
  const folder = join(bin, 'my shop');
  await mkdir(folder);
  await writeFile(join(bin, 'docker'), `#!/bin/sh\nprintf '%s\\n' "$@"\n`, { mode: 0o755 });
  const shell = spawn('sh', [resolve('node/covey'), verb, '--name', 'a b'], {
    cwd: folder,
    env: { PATH: `${bin}:/usr/bin:/bin`, PWD: folder },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const words = (await text(shell.stdout)).split('\n');
  expect(words).toContain(`${folder}:${place}`);
  expect(words[words.indexOf('-w') + 1]).toBe(place);
  expect(words.slice(-4)).toEqual([verb, '--name', 'a b', '']);
});

it.each(['push', 'check'])('covey %s in a subdirectory has the whole repository', async (verb) => {
  const top = join(bin, 'my repo');
  const cwd = join(top, 'apps/shop');
  for (const each of [cwd, join(top, '.git')]) await mkdir(each, { recursive: true });
  await writeFile(join(bin, 'docker'), `#!/bin/sh\nprintf '%s\\n' "$@"\n`, { mode: 0o755 });
  const env = { PATH: `${bin}:/usr/bin:/bin`, PWD: cwd };
  const shell = spawn('sh', [resolve('node/covey'), verb], {
    cwd,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const words = (await text(shell.stdout)).split('\n');
  expect(words).toContain(`${top}:/work/my repo`);
  expect(words[words.indexOf('-w') + 1]).toBe('/work/my repo/apps/shop');
});

it.each([
  ['whoami', 'running'],
  ['whoami', 'exited'],
  ['push', 'running'],
])('covey %s receives COVEY_TOKEN and COVEY_PEERS by name while the peer is %s', async (verb, state) => {
  const script = `#!/bin/sh\n[ "$1" != inspect ] || { echo ${state}; exit; }\necho "$@"\n`;
  await writeFile(join(bin, 'docker'), script, { mode: 0o755 });
  const env = { PATH: `${bin}:/usr/bin:/bin`, PWD: bin, COVEY_TOKEN: 'secret', COVEY_PEERS: 'node2' };
  const shell = spawn('sh', [resolve('node/covey'), verb], {
    cwd: bin,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const argv = await text(shell.stdout);
  expect(argv).toContain(' -e COVEY_TOKEN -e COVEY_PEERS ');
  expect(argv).not.toContain('secret');
});

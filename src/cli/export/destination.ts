// The directory of an export, on this machine or behind SSH. Root writes to it, because files have many owners.
import { posix, resolve } from 'node:path';
import { execa } from 'execa';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { parseImportLocation } from '../import/location.ts';
import { connectRemoteHost, type RemoteHost, type RemoteProcess, STREAM_SETTINGS } from '../import/remote.ts';

export interface Destination {
  /** The location as the user knows it. */
  name: string;
  /** Runs a shell script as root in the directory. `inside PATH` fails if a link leads the path out of it. */
  run(
    script: string,
    args: readonly string[],
    options: { label: string; input?: string | Uint8Array },
  ): Promise<string>;
  spawn(script: string, args: readonly string[], signal: AbortSignal): RemoteProcess;
  close(): Promise<void>;
}

const PROBE_SCRIPT = `export LC_ALL=C
echo "user=$(id -u):$(id -g)"
echo "directory=$(realpath -m -- "$1")"
rsync --version 2> /dev/null | grep -Eq 'protocol version (3[1-9]|[4-9][0-9])' && echo rsync=yes
[ "$(id -u)" != 0 ] && sudo -n true 2> /dev/null && echo sudo=yes
true`;

/** A tenant's project or data may have a link to any path of this machine. */
const PRELUDE = `set -eu; export LC_ALL=C; umask 022
user=$1; top=$2; shift 2
[ -d "$top" ] || install -d -o "\${user%:*}" -g "\${user#*:}" -- "$top"
cd -- "$top"
inside() {
  case $(realpath -m -- "$1")/ in "$top"/*) ;; *) echo "A symbolic link leads $1 out of the directory." >&2; exit 1 ;; esac
}
`;

export function localHost(): RemoteHost {
  const env = loadFullEnvironment();
  return {
    name: 'this machine',
    run: async ([file = '', ...args], options) => (await runCommand(file, args, { ...options, env })).stdout,
    spawn: ([file = '', ...args], { signal }) =>
      execa(file, args, { ...STREAM_SETTINGS, env, cancelSignal: signal }),
    close: () => Promise.resolve(),
  };
}

/** Errors: `refused` without root or rsync, and those of SSH. */
export async function openDestination(
  location: string,
  { identity, signal }: { identity: string | undefined; signal: AbortSignal },
): Promise<Destination> {
  const remote = /^[^/]+:/.test(location) ? parseImportLocation(location) : undefined;
  const host = remote ? await connectRemoteHost(remote.destination, { identity, signal }) : localHost();
  try {
    const typed = remote ? posix.normalize(remote.directory) : resolve(location);
    const output = await host.run(['sh', '-c', PROBE_SCRIPT, 'sh', typed], {
      signal,
      label: 'The check for rsync',
    });
    const {
      user = '',
      directory,
      rsync,
      sudo,
    } = Object.fromEntries(output.split('\n').map((line) => line.split(/=(.*)/)));
    const other = 'Or export to a Linux server, as `root@HOST:DIRECTORY`.';
    if (!directory || !rsync)
      throw new CoveyError(
        'refused',
        `The export needs rsync 3.1 or later and GNU's core utilities on ${host.name}.`,
        {
          hint: `Install them, for example with \`apt install rsync\`. ${other}`,
        },
      );
    const isRoot = user.startsWith('0:');
    if (!isRoot && !sudo)
      throw new CoveyError(
        'refused',
        `The export needs root on ${host.name}, to give the files their owners.`,
        {
          hint: remote
            ? 'Connect as root, or as a user whose sudo needs no password.'
            : `Run \`sudo -v\` first. ${other}`,
        },
      );
    const command = (script: string, args: readonly string[]) => [
      ...(isRoot ? [] : ['sudo', '-n']),
      ...['sh', '-c', `${PRELUDE}${script}`, 'sh', user, directory, ...args],
    ];
    return {
      name: remote ? `${remote.destination}:${directory}` : directory,
      run: (script, args, options) => host.run(command(script, args), { ...options, signal }),
      spawn: (script, args, until) => host.spawn(command(script, args), { signal: until }),
      close: () => host.close(),
    };
  } catch (thrown) {
    await host.close();
    throw thrown;
  }
}

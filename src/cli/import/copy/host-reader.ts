import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { PROGRAM_ARCHIVE_SCRIPT } from '../../../lib/program-archive.ts';
import { unlessAborted } from '../../../lib/unless-aborted.ts';
import type { RemoteHost } from '../remote.ts';
import { remoteFailure, waitForRemoteExit } from './remote-process.ts';

/** Runs programs on the old host that can read all files in some directories. */
export interface HostReader {
  /** Returns the command line that runs `argv` with that access. */
  command(argv: readonly string[]): string[];
  /** Returns the path under which the programs see a directory, with a trailing slash. */
  pathOf(directory: string): string;
  /** Returns false if the reader has ended, or has no access to the directory. */
  canRead(directory: string): boolean;
  close(): Promise<void>;
}

/** Returns a reader that runs the host's own programs as root. */
export function createRootReader(access: 'root' | 'sudo'): HostReader {
  return {
    // The callers parse error messages, so these must not be translated.
    command: (argv) => [...(access === 'sudo' ? ['sudo', '-n'] : []), 'env', 'LC_ALL=C', ...argv],
    pathOf: (directory) => directory.replace(/\/*$/, '/'),
    canRead: () => true,
    close: () => Promise.resolve(),
  };
}

/** The programs of a container: those of the host with these names, or those in a tar archive. */
type ContainerPrograms = { names: readonly string[] } | { archive: Uint8Array };

const CONTAINER_OPTIONS = [
  '--rm',
  '--interactive',
  '--network=none',
  '--read-only',
  '--log-driver=none',
  '--cap-drop=ALL',
  '--cap-add=DAC_OVERRIDE',
  '--security-opt=no-new-privileges',
  // Relabelling the directories for SELinux would change them.
  '--security-opt=label=disable',
];

/**
 * The container runs until its input closes, and the host's shell then removes the image. Both
 * therefore also disappear if the CLI is killed or the connection breaks.
 */
const RUN_SCRIPT = `name=$1; shift
docker run --name "$name" --env "PATH=$PATH:/usr/bin:/bin" "$@" "$name" cat
status=$?
docker rmi "$name" > /dev/null 2>&1
exit $status`;

/** A failure of tar must not leave an empty image, so the archive is complete before the import. */
const IMPORT_SCRIPT = `set -e; name=$1; script=$2; shift 2
archive=$(mktemp); trap 'rm -f "$archive"' EXIT
sh -c "$script" sh "$@" > "$archive"
docker import - "$name" < "$archive"`;

const CLOSE_TIMEOUT_MS = 30_000;

/** `--mount` takes one line of CSV. Unlike `--volume`, it does not create a missing directory. */
const mountOption = (source: string, target: string) =>
  `--mount=type=bind,"source=${source.replaceAll('"', '""')}",target=${target},readonly`;

/**
 * Starts a temporary container in which the directories are mounted read-only. It needs only access
 * to Docker. The container keeps running, because `docker exec` is faster than `docker run`.
 */
export async function startContainerReader(
  host: RemoteHost,
  { directories, programs }: { directories: readonly string[]; programs: ContainerPrograms },
  signal: AbortSignal,
): Promise<HostReader> {
  const name = `covey-import-${randomBytes(6).toString('hex')}`;
  const mounted = [...new Set(directories)];
  const targetOf = (directory: string) => `/source/${mounted.indexOf(directory)}`;
  signal.throwIfAborted();
  // This is not aborted, because only the next command removes the image.
  await importImage(host, name, programs, new AbortController().signal);

  const timeout = new AbortController();
  const mounts = mounted.map((directory) => mountOption(directory, targetOf(directory)));
  const argv = ['sh', '-c', RUN_SCRIPT, 'sh', name, ...CONTAINER_OPTIONS, ...mounts];
  const container = host.spawn(argv, { signal: timeout.signal });
  let isRunning = true;
  const exited = waitForRemoteExit(container).finally(() => {
    isRunning = false;
  });
  const close = async () => {
    const timer = setTimeout(() => timeout.abort(), CLOSE_TIMEOUT_MS);
    container.stdin.end();
    await exited.finally(() => clearTimeout(timer));
  };
  try {
    container.stdin.write('\n');
    const echoed = once(container.stdout, 'data').then(() => undefined);
    const exit = await unlessAborted(Promise.race([echoed, exited]), signal);
    if (exit) throw remoteFailure(host, `start a container that reads ${mounted.join(', ')}`, exit, signal);
  } catch (thrown) {
    await close();
    throw thrown;
  }
  return {
    command: (command) => ['docker', 'exec', '--interactive', name, ...command],
    pathOf: (directory) => `${targetOf(directory)}/`,
    canRead: (directory) => isRunning && mounted.includes(directory),
    close,
  };
}

async function importImage(
  host: RemoteHost,
  name: string,
  programs: ContainerPrograms,
  signal: AbortSignal,
): Promise<void> {
  const label = 'Creating a temporary image';
  if ('archive' in programs)
    await host.run(['docker', 'import', '-', name], { signal, label, input: programs.archive });
  else {
    const argv = ['sh', '-c', IMPORT_SCRIPT, 'sh', name, PROGRAM_ARCHIVE_SCRIPT, ...programs.names];
    await host.run(argv, { signal, label });
  }
}

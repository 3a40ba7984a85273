import { mkdir } from 'node:fs/promises';
import { loadFullEnvironment } from '../../../config/cli-environment.ts';
import { feedCommand } from '../../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { escapeWildcards } from '../../../lib/rsync.ts';
import type { RemoteHost } from '../remote.ts';
import { createRootReader, type HostReader, startContainerReader } from './host-reader.ts';
import { checkCopyTools } from './host-tools.ts';
import { holdOutput, type RemoteExit, remoteFailure, waitForRemoteExit } from './remote-process.ts';

interface RemoteDirectory {
  directory: string;
  /** Files and directories to leave out, by their path relative to `directory`. Not patterns. */
  exclude: readonly string[];
  /** The local directory. It is created if it is missing, and gets the mode of `directory`. */
  into: string;
}

/**
 * Copies a directory from the old host with its modes, including files that only root may read.
 * Owners are preserved only if this process runs as root. Errors: `unavailable` if the connection
 * breaks, `refused` if the local disk is full, `failed`.
 */
export async function readRemoteDirectory(
  host: RemoteHost,
  request: RemoteDirectory,
  signal: AbortSignal,
): Promise<void> {
  const { access } = await checkCopyTools(host, signal);
  await mkdir(request.into, { recursive: true });
  const container = { directories: [request.directory], programs: { names: ['cat', 'tar'] } };
  const reader =
    access === 'container' ? await startContainerReader(host, container, signal) : createRootReader(access);
  const finished = new AbortController();
  try {
    await extract(host, reader, request, AbortSignal.any([signal, finished.signal]));
  } finally {
    finished.abort();
    await reader.close();
  }
}

async function extract(
  host: RemoteHost,
  reader: HostReader,
  { directory, exclude, into }: RemoteDirectory,
  signal: AbortSignal,
): Promise<void> {
  const excludes = exclude.map((path) => `--exclude=./${escapeWildcards(path.replace(/^\.\/|\/+$/g, ''))}`);
  const create = ['tar', '-cf', '-', '--numeric-owner', '-C', reader.pathOf(directory), ...excludes, '.'];
  const tar = host.spawn(reader.command(create), { signal });
  tar.stdin.end();
  const output = holdOutput(tar);

  async function* archive(): AsyncGenerator<Buffer> {
    yield* output;
    const exit = await waitForRemoteExit(tar);
    if (exit.exitCode !== 0 && !hasOnlyChangedFiles(exit))
      throw remoteFailure(host, `read ${directory}`, exit, signal);
  }

  // GNU tar and bsdtar write nothing outside of `into`. With `--ignore-zeros`, they read to the end
  // of the stream, where a failure on the old host shows.
  const args = ['-xpf', '-', '--numeric-owner', '--ignore-zeros', '-C', into];
  const { PATH } = loadFullEnvironment();
  const options = { signal, label: `Extracting ${directory}`, env: { ...(PATH && { PATH }) } };
  await feedCommand('tar', args, archive(), options).catch((thrown: unknown) => {
    const error = asCoveyError(thrown);
    if (!/No space left on device|quota exceeded|Wrote only \d+ of/.test(error.message)) throw error;
    throw new CoveyError('refused', `Cannot copy ${directory} to ${into}: the local disk is full.`, {
      cause: error,
      hint: 'Free up disk space, or set TMPDIR to a directory on a larger disk.',
    });
  });
}

/** The app is running, so it may write to its directory, for example a log file. */
function hasOnlyChangedFiles({ exitCode, errors }: RemoteExit): boolean {
  const messages = errors.split('\n').filter((line) => line.startsWith('tar: '));
  const isChange = (line: string) =>
    /changed as we read it|removed before we read it|shrank by|socket ignored/.test(line);
  return exitCode === 1 && messages.length > 0 && messages.every(isChange);
}

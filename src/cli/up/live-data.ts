import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { runCommand } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { hasCode } from '../../lib/files.ts';
import { pathInRoot } from './project-directory.ts';

const DOCKER_TIMEOUT_MS = 10_000;

/** PostgreSQL's data is in the mounted directory, in `pgdata`, or in `18/docker`. */
const PID_FILE_DEPTH = 2;
const PID_FILE = 'postmaster.pid';

/** A directory with more entries does not lead to a database's directory. */
const MAX_SEARCHED_ENTRIES = 20;

const COPY_RISK = 'A copy of data that is in use may be corrupt.';

/**
 * Verifies that no local program writes to the directories that are about to fill volumes.
 * @param seeds relative to `root`
 * @throws CoveyError `refused`
 */
export async function assertSeedsAreIdle(
  root: string,
  seeds: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  if (seeds.length === 0) return;
  const mounts = await localWritableMounts(signal);
  for (const seed of seeds) {
    const directory = join(root, seed);
    const writer = mounts.find(({ source }) => pathInRoot(directory, source) !== undefined);
    if (writer)
      throw new CoveyError(
        'refused',
        `Cannot upload ./${seed}: the local container ${writer.container} is running and can write to it. ${COPY_RISK}`,
        { hint: 'Run `docker compose stop`, then run the command again.' },
      );
    const pidFile = await findPidFile(directory, PID_FILE_DEPTH);
    if (pidFile !== undefined)
      throw new CoveyError(
        'refused',
        `Cannot upload ./${seed}: PostgreSQL is running in it, or did not shut down cleanly. ${COPY_RISK}`,
        { hint: `Stop PostgreSQL, or start it and stop it again. A clean shutdown removes ${pidFile}.` },
      );
  }
}

const containerSchema = z.object({
  Name: z.string(),
  Mounts: z.array(z.object({ Source: z.string().default(''), RW: z.boolean() })).nullable(),
});

/** Returns the writable mounts of running containers, or none if Docker does not run here. */
async function localWritableMounts(signal: AbortSignal): Promise<{ container: string; source: string }[]> {
  const options = { env: loadFullEnvironment(), signal, timeoutMs: DOCKER_TIMEOUT_MS, accept: [0, 1] };
  const listed = await runCommand('docker', ['ps', '--quiet'], options).catch((thrown) => {
    if (!['unavailable', 'timeout'].includes(asCoveyError(thrown).code)) throw thrown;
  });
  const ids = listed?.exitCode === 0 ? listed.stdout.split('\n').filter((id) => id !== '') : [];
  if (ids.length === 0) return [];
  // The status is 1 if a container has exited in the meantime. The others are still printed.
  const format = '{"Name":{{json .Name}},"Mounts":{{json .Mounts}}}';
  const { stdout } = await runCommand(
    'docker',
    ['container', 'inspect', '--format', format, ...ids],
    options,
  );
  const lines = stdout.split('\n').filter((line) => line !== '');
  return lines.flatMap((line) => {
    const { Name: name, Mounts: mounts } = containerSchema.parse(JSON.parse(line));
    return (mounts ?? [])
      .filter((mount) => mount.RW && mount.Source !== '')
      .map((mount) => ({
        container: name.replace(/^\//, ''),
        // Docker Desktop reports the path inside its virtual machine.
        source: mount.Source.replace(/^\/host_mnt(?=\/)/, ''),
      }));
  });
}

async function findPidFile(directory: string, depth: number): Promise<string | undefined> {
  const entries = await readdir(directory, { withFileTypes: true }).catch((thrown) => {
    // The upload reports a directory that it cannot read.
    if (!['ENOENT', 'ENOTDIR', 'EACCES'].some((code) => hasCode(thrown, code))) throw thrown;
    return [];
  });
  if (entries.some(({ name }) => name === PID_FILE)) return join(directory, PID_FILE);
  if (depth === 0 || entries.length > MAX_SEARCHED_ENTRIES) return undefined;
  for (const entry of entries.filter((each) => each.isDirectory())) {
    const found = await findPidFile(join(directory, entry.name), depth - 1);
    if (found !== undefined) return found;
  }
  return undefined;
}

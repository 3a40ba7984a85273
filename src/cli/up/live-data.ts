import { readdir, realpath } from 'node:fs/promises';
import { hostname } from 'node:os';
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
  const containers = await listLocalContainers(signal);
  for (const seed of seeds) {
    const directory = join(root, seed);
    const writer = containers.find((container) => canWrite(container, directory, root));
    if (writer)
      throw new CoveyError(
        'refused',
        `Cannot upload ./${seed}: the local container ${writer.name} is running and can write to it. ${COPY_RISK}`,
        { hint: `Run \`docker stop ${writer.name}\`, then run the command again.` },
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
  Id: z.string(),
  Name: z.string(),
  Labels: z.record(z.string(), z.string()).nullable(),
  Mounts: z
    .array(z.object({ Source: z.string().default(''), Destination: z.string(), RW: z.boolean() }))
    .nullable(),
});

interface LocalContainer {
  name: string;
  /** The directory of its Compose project. Empty if it has none. */
  project: string;
  mounts: { source: string; target: string; isWritable: boolean }[];
}

const contains = (outer: string, inner: string): boolean =>
  outer !== '' && inner !== '' && pathInRoot(outer, inner) !== undefined;

/** Whether a container has a writable mount of the path, of a part of it, or of a directory around it. */
function canWrite({ project, mounts }: LocalContainer, path: string, root: string): boolean {
  return mounts.some(({ source, target, isWritable }) => {
    if (!isWritable) return false;
    if (contains(path, source)) return true;
    // An editor or a monitoring agent may mount the home directory, and does not write the app's data.
    if (!contains(source, path) || !(contains(root, source) || contains(root, project))) return false;
    const inContainer = join(target, pathInRoot(source, path) ?? '');
    const inner = mounts.filter((each) => each.target !== target && contains(target, each.target));
    return !inner.some((each) => contains(each.target, inContainer));
  });
}

/** Returns the running containers except the CLI's own, or none if Docker does not run here. */
async function listLocalContainers(signal: AbortSignal): Promise<LocalContainer[]> {
  const options = { env: loadFullEnvironment(), signal, timeoutMs: DOCKER_TIMEOUT_MS, accept: [0, 1] };
  const listed = await runCommand('docker', ['ps', '--quiet'], options).catch((thrown) => {
    if (!['unavailable', 'timeout'].includes(asCoveyError(thrown).code)) throw thrown;
  });
  const ids = listed?.exitCode === 0 ? listed.stdout.split('\n').filter((id) => id !== '') : [];
  if (ids.length === 0) return [];
  // The status is 1 if a container has exited in the meantime. The others are still printed.
  const format =
    '{"Id":{{json .Id}},"Name":{{json .Name}},"Labels":{{json .Config.Labels}},"Mounts":{{json .Mounts}}}';
  const { stdout } = await runCommand(
    'docker',
    ['container', 'inspect', '--format', format, ...ids],
    options,
  );
  const lines = stdout.split('\n').filter((line) => line !== '');
  const containers = lines.map((line) => containerSchema.parse(JSON.parse(line)));
  return await Promise.all(
    containers
      .filter(({ Id: id }) => id.slice(0, 12) !== hostname())
      .map(async ({ Name: name, Labels: labels, Mounts: mounts }) => ({
        name: name.replace(/^\//, ''),
        project: await localPathOf(labels?.['com.docker.compose.project.working_dir'] ?? ''),
        mounts: await Promise.all(
          (mounts ?? []).map(async (mount) => ({
            source: await localPathOf(mount.Source),
            target: mount.Destination,
            isWritable: mount.RW,
          })),
        ),
      })),
  );
}

/** Resolves the links in a path that Docker reports, if this user can reach it. */
async function localPathOf(reported: string): Promise<string> {
  // Docker Desktop reports the path inside its virtual machine.
  const path = reported.replace(/^\/host_mnt(?=\/)/, '');
  const [real] = await Promise.allSettled([realpath(path)]);
  return path !== '' && real.status === 'fulfilled' ? real.value : path;
}

/** Returns the entries of a directory, or none if it is missing or unreadable. */
export const listReadable = (directory: string) =>
  readdir(directory, { withFileTypes: true }).catch((thrown) => {
    if (!hasCode(thrown, 'ENOENT', 'ENOTDIR', 'EACCES')) throw thrown;
    return [];
  });

async function findPidFile(directory: string, depth: number): Promise<string | undefined> {
  // The upload reports a directory that it cannot read.
  const entries = await listReadable(directory);
  if (entries.some(({ name }) => name === PID_FILE)) return join(directory, PID_FILE);
  if (depth === 0 || entries.length > MAX_SEARCHED_ENTRIES) return undefined;
  for (const entry of entries.filter((each) => each.isDirectory())) {
    const found = await findPidFile(join(directory, entry.name), depth - 1);
    if (found !== undefined) return found;
  }
  return undefined;
}

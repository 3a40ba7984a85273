import { posix } from 'node:path';
import { CoveyError } from '../../../lib/errors.ts';
import type { RemoteHost } from '../remote.ts';
import {
  assertDockerAccess,
  type HostContainer,
  listHostContainers,
  withVolumeLocations,
} from './containers.ts';
import { findHostProject, type HostProject, projectDirectoriesOf } from './project.ts';

/**
 * Prints the home directory, then the real path of each argument, or nothing if it is not
 * accessible.
 */
const RESOLVE_DIRECTORIES = `printf '%s\\0' "$PWD"
for directory; do printf '%s\\0' "$(CDPATH= cd -- "$directory" 2>/dev/null && pwd -P)"; done`;

export interface DiscoveredProject extends HostProject {
  /** The other containers of the host. */
  neighbors: HostContainer[];
}

/**
 * Returns the compose project in a directory of the host. Its containers may be stopped.
 * @throws CoveyError `not-found`, `conflict`, `denied` or `unavailable`
 */
export async function discoverProject(
  host: RemoteHost,
  { directory: typed, name }: { directory: string; name?: string | undefined },
  signal: AbortSignal,
): Promise<DiscoveredProject> {
  await assertDockerAccess(host, signal);
  const all = await listHostContainers(host, signal);
  const known = projectDirectoriesOf(all);
  const resolved = await host.run(['sh', '-c', RESOLVE_DIRECTORIES, 'sh', typed, ...known], { signal });
  const [home = '/', ...real] = resolved.split('\0');
  const directory = posix.resolve(home, typed);
  const realPaths = new Map([directory, ...known].map((path, index) => [path, real[index] || path]));
  const project = findHostProject(all, { host: host.name, directory, realPaths, name });
  if (project === undefined) {
    const running = projectDirectoriesOf(all.filter(({ isRunning }) => isRunning));
    const message = real[0]
      ? `No compose project${name === undefined ? '' : ` named ${name}`} runs in ${directory} on ${host.name}.`
      : `The directory ${directory} does not exist on ${host.name}, or the SSH user cannot access it.`;
    const hint =
      running.length > 0
        ? `Compose projects run in these directories: ${running.join(', ')}.`
        : 'Check the path, and start the project with `docker compose up -d`.';
    throw new CoveyError('not-found', message, { hint });
  }
  return {
    ...project,
    containers: await withVolumeLocations(host, project.containers, signal),
    neighbors: all.filter((each) => !project.containers.includes(each)),
  };
}

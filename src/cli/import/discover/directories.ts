import { posix } from 'node:path';
import type { RemoteHost } from '../remote.ts';
import type { HostProject } from './project.ts';

/** A larger directory is data, whatever its other entries are. */
const MAX_ENTRIES = 1_000;

/** Prints a record for each argument: `d` and the entries for a directory, otherwise nothing. */
const LIST = `for path; do
  if [ -d "$path" ]; then echo d; ls -A "$path/" 2>/dev/null | head -n ${MAX_ENTRIES}; fi
  printf '\\0'
done`;

/**
 * Returns the entries of those paths that are directories. One that the SSH user cannot read has
 * none.
 * @param paths absolute, or relative to `root`
 */
export async function listDirectories(
  host: RemoteHost,
  { root, paths }: { root: string; paths: readonly string[] },
  signal: AbortSignal,
): Promise<Map<string, string[]>> {
  const absolute = paths.map((path) => posix.resolve(root, path));
  const records = (await host.run(['sh', '-c', LIST, 'sh', ...absolute], { signal })).split('\0');
  return new Map(
    paths.flatMap((path, index) => {
      const [kind, ...entries] = (records[index] ?? '').split('\n').filter((line) => line !== '');
      return kind === 'd' ? [[path, entries] as const] : [];
    }),
  );
}

/**
 * Returns the directories of the project's volumes and data paths that no container mounts, for
 * example because a service's container was removed.
 * @param dataPaths the paths of the summary that are stored in volumes
 */
export async function findUnmountedData(
  host: RemoteHost,
  project: HostProject,
  dataPaths: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const filter = `--filter=label=com.docker.compose.project=${project.name}`;
  const format = '--format={{.Name}} {{.Label "com.docker.compose.volume"}} {{.Mountpoint}}';
  const listed = await host.run(['docker', 'volume', 'ls', filter, format], { signal });
  const mounts = project.containers.flatMap((container) => container.mounts);
  const volumes = listed.split('\n').flatMap((line) => {
    const [, name, key, directory] = /^(\S+) (\S+) (\/.*)$/.exec(line) ?? [];
    return key && directory && !mounts.some((each) => each.name === name) ? [[key, directory] as const] : [];
  });
  const root = posix.join(project.root, project.path);
  const paths = dataPaths.filter(
    (path) => /^[./]/.test(path) && !mounts.some(({ source }) => source === posix.resolve(root, path)),
  );
  const existing = [...(await listDirectories(host, { root, paths }, signal)).keys()];
  return new Map([...volumes, ...existing.map((path) => [path, posix.resolve(root, path)] as const)]);
}

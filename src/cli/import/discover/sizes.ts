import { asCoveyError } from '../../../lib/errors.ts';
import type { RemoteHost } from '../remote.ts';

/** Prints one line for each argument. `du` also fails if a file vanishes, but prints the total. */
const MEASURE = `command -v du >/dev/null || exit
for path; do set -- $(du -sk "$path/." 2>/dev/null); echo "$1"; done`;

/**
 * Returns the bytes that each directory occupies. The files may belong to any user, so `du` runs as
 * root, if necessary in a container. The map is empty if no image has `du`.
 */
export async function measureDirectories(
  host: RemoteHost,
  { paths, helperImages }: { paths: readonly string[]; helperImages: readonly string[] },
  signal: AbortSignal,
): Promise<Map<string, number>> {
  const targets = paths.map((_, index) => `/covey-measured/${index}`);
  const mounts = paths.map(
    (path, index) =>
      `--mount=type=bind,"source=${path.replaceAll('"', '""')}",target=${targets[index]},readonly`,
  );
  const run = ['docker', 'run', '--rm', '--network=none', '--user=0', '--entrypoint=sh', ...mounts];
  const commands = [
    ['sh', '-c', `[ "$(id -u)" = 0 ] || exit\n${MEASURE}`, 'sh', ...paths],
    ...helperImages.map((image) => [...run, image, '-c', MEASURE, 'sh', ...targets]),
  ];
  for (const argv of paths.length === 0 ? [] : commands) {
    const output = await host.run(argv, { signal }).catch((thrown) => {
      if (asCoveyError(thrown).code !== 'failed') throw thrown;
    });
    if (output === undefined) continue;
    const kibibytes = output.split('\n').map((line) => Number.parseInt(line, 10));
    const sizes = paths.map((path, index) => [path, (kibibytes[index] ?? Number.NaN) * 1024] as const);
    return new Map(sizes.filter(([, bytes]) => !Number.isNaN(bytes)));
  }
  return new Map();
}

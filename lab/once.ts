import { join } from 'node:path';
import { engineOptions } from './containers.ts';
import { SCRIPTS_DIR } from './disk.ts';
import { ensureDocker } from './host/engine.ts';
import { ensureImages } from './host/images.ts';
import { STATE_DIR } from './identity.ts';
import type { Log } from './run.ts';
import { images, label, root } from './settings.ts';

/**
 * Returns the `docker` arguments that run a command in the project directory on a temporary
 * machine. The machine has an empty Docker Engine and is removed when the command exits.
 */
export async function onceArguments(
  argv: readonly string[],
  log: Log,
  signal?: AbortSignal,
): Promise<string[]> {
  const { cgroupVersion } = await ensureDocker(log, signal);
  await ensureImages(log, signal, images.machine);
  const projectDir = root.replace(/\/$/, '');
  const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
  return [
    ...['run', '--rm', '--label', `${label}=once`, ...engineOptions(cgroupVersion)],
    // Neither an engine's data nor the files that tests mount can be on a container's layers.
    ...['--volume', '/var/lib/docker', '--volume', '/tmp'],
    ...['--volume', `${projectDir}:${projectDir}`, '--workdir', projectDir],
    ...['--env', `PATH=${join(projectDir, 'node_modules/.bin')}:${systemPath}`],
    // Hide the tools that tests have installed for the host, such as compose, from the machine.
    ...['--tmpfs', `${STATE_DIR}:exec`],
    ...['--entrypoint', 'tini', images.machine, '-g', '--', 'sh', `${SCRIPTS_DIR}/once.sh`, ...argv],
  ];
}

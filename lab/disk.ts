import { diskOptions, execIn, mustExec } from './containers.ts';
import { docker } from './docker.ts';
import { machineImages } from './host/images.ts';
import { type Log, pipe, step, until } from './run.ts';
import { images, label, names } from './settings.ts';

// A disk's file is sparse, so it occupies only the space in use.
const DISK_SIZE = '200G';
const TEMPLATE_CONTAINER = 'covey-lab-template';
/** The directory on each machine that contains the scripts from lab/images/machine. */
export const SCRIPTS_DIR = '/usr/local/lib/covey-lab';
const MARKER_FILE = '/var/lib/docker/covey-images';

/**
 * Runs a `disk.sh` command on the machines' disks. The script runs in a temporary container, so the
 * host needs no file system tools and no mounts.
 */
export function runDiskCommand(
  command: 'init' | 'clone' | 'drop' | 'images',
  cgroupVersion: string,
  args: string[] = [],
): Promise<string> {
  const options = [
    '--rm',
    '--label',
    `${label}=disk`,
    '--network',
    'none',
    '--entrypoint',
    'sh',
    ...diskOptions(cgroupVersion),
  ];
  return docker(['run', ...options, images.machine, `${SCRIPTS_DIR}/disk.sh`, command, ...args]);
}

/** Writes out a machine's system disk, so that a power cut cannot damage what the lab has installed. */
export async function syncSystemDisk(container: string): Promise<void> {
  await mustExec(container, ['sync', '--file-system', '/var/lib/docker']);
}

/**
 * Parses an engine's marker file, which maps the tag of each loaded image to its ID on the host.
 */
function parseMarker(text: string): Map<string, string> {
  return new Map(
    text
      .split('\n')
      .filter(Boolean)
      .map((line) => line.split(' ') as [string, string]),
  );
}

function requiredImages(ids: Map<string, string>): Map<string, string> {
  return new Map(machineImages.map((tag) => [tag, ids.get(tag) ?? '']));
}

function tagsToLoad(loaded: Map<string, string>, ids: Map<string, string>): string[] {
  return [...requiredImages(ids)].filter(([tag, id]) => loaded.get(tag) !== id).map(([tag]) => tag);
}

/**
 * Loads the images that are missing or outdated in the running engine of a machine or of the
 * template. Returns their tags.
 */
export async function syncImages(
  container: string,
  ids: Map<string, string>,
  signal?: AbortSignal,
): Promise<string[]> {
  const loaded = parseMarker((await execIn(container, ['cat', MARKER_FILE])).stdout);
  const tags = tagsToLoad(loaded, ids);
  if (tags.length === 0) return [];
  // Use a single stream so that shared layers are transferred only once.
  await pipe(
    ['docker', 'save', ...tags],
    ['docker', 'exec', '-i', container, 'docker', 'load', '--quiet'],
    signal,
  );
  const text = [...requiredImages(ids)].map(([tag, id]) => `${tag} ${id}\n`).join('');
  await mustExec(
    container,
    ['sh', '-c', `cat > ${MARKER_FILE}.new && mv ${MARKER_FILE}.new ${MARKER_FILE}`],
    {
      input: text,
    },
  );
  return tags;
}

/**
 * Creates or updates the template, which is a system disk whose engine has all images loaded. Each
 * new machine gets a copy of the template. Only changed images are loaded.
 */
export async function ensureTemplate(
  ids: Map<string, string>,
  cgroupVersion: string,
  log: Log,
  signal?: AbortSignal,
): Promise<void> {
  await docker(['volume', 'create', '--label', `${label}=store`, names.store]);
  await runDiskCommand('init', cgroupVersion, [DISK_SIZE]);
  const tags = tagsToLoad(parseMarker(await runDiskCommand('images', cgroupVersion)), ids);
  if (tags.length === 0) return;
  await step(log, `template: ${tags.length} images loaded`, async () => {
    await docker(['rm', '-f', TEMPLATE_CONTAINER]).catch(() => '');
    const options = [
      '--detach',
      '--name',
      TEMPLATE_CONTAINER,
      '--label',
      `${label}=template`,
      '--network',
      'none',
      '--entrypoint',
      'tini',
    ];
    await docker([
      'run',
      ...options,
      ...diskOptions(cgroupVersion),
      images.machine,
      '-g',
      '--',
      'sh',
      `${SCRIPTS_DIR}/template.sh`,
    ]);
    try {
      await waitForEngine(TEMPLATE_CONTAINER, signal);
      await syncImages(TEMPLATE_CONTAINER, ids, signal);
      // Stop cleanly, because machines start from the state that is left on the disk.
      await docker(['stop', '--time', '60', TEMPLATE_CONTAINER]);
    } finally {
      await docker(['rm', '-f', TEMPLATE_CONTAINER]);
    }
  });
}

/** Waits until the boot script of a machine or of the template reports that its engine is up. */
export async function waitForEngine(container: string, signal?: AbortSignal): Promise<void> {
  let logTail = '';
  await until(
    async () => {
      const { exitCode, stderr } = await execIn(container, ['test', '-e', '/run/lab-ready']);
      if (exitCode === 0) return true;
      if (stderr.includes('is not running')) {
        logTail = await docker(['logs', '--tail', '20', container]).catch(String);
        throw new Error(`${container} exited during startup:\n${logTail}`);
      }
      return undefined;
    },
    {
      timeout: 120_000,
      describe: () =>
        `${container} did not become ready. Run \`docker logs ${container}\` to find the cause.`,
      ...(signal && { signal }),
    },
  );
}

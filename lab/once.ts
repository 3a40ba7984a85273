import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { CoveyError } from '../src/lib/errors.ts';
import { engineOptions, mustExec } from './containers.ts';
import { SCRIPTS_DIR } from './disk.ts';
import { localImage } from './host/build.ts';
import { ensureDocker } from './host/engine.ts';
import { ensureImages } from './host/images.ts';
import { type Log, pipe, run, step } from './run.ts';
import { images, label, names, root } from './settings.ts';

/** A machine with its own Docker Engine and a copy of the checkout, at the same path as on the host. */
export interface TemporaryMachine {
  /** Returns the host's command that runs `argv` on the machine, as root in the project directory. */
  command(argv: readonly string[]): [string, ...string[]];
  remove(): Promise<void>;
}

const PROJECT_DIR = root.replace(/\/$/, '');
const SOURCE_DIR = '/mnt/checkout';
const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/**
 * Starts a temporary machine. It runs until its standard input is closed, so it is also removed if
 * this process is killed.
 */
export async function startTemporaryMachine(log: Log, signal?: AbortSignal): Promise<TemporaryMachine> {
  const { cgroupVersion } = await ensureDocker(log, signal);
  await ensureImages(log, signal, images.once);
  const name = `covey-lab-once-${randomBytes(4).toString('hex')}`;
  const boot = ['sh', `${SCRIPTS_DIR}/once.sh`, 'sh', '-c', 'echo ready; exec cat'];
  const args = [
    ...['run', '--rm', '--interactive', '--name', name, '--label', `${label}=once`],
    ...engineOptions(cgroupVersion),
    ...(await projectOptions()),
    ...['--entrypoint', 'tini', images.once, '-g', '--', ...boot],
  ];
  const container = execa('docker', args, { reject: false });
  const remove = async () => {
    container.stdin.end();
    await container;
  };
  const ready = new Promise<void>((resolve) => container.stdout.once('data', () => resolve()));
  const exited = await Promise.race([ready, container]);
  if (exited) throw new CoveyError('failed', `Cannot start a temporary machine:\n${exited.stderr}`);
  try {
    const copyProject = ['sh', `${SCRIPTS_DIR}/copy-project.sh`, SOURCE_DIR];
    await Promise.all([
      step(log, 'temporary machine: project copied', () => mustExec(name, copyProject, signal && { signal })),
      step(log, 'temporary machine: images loaded', () => loadLabImages(name, signal)),
    ]);
  } catch (thrown) {
    await remove();
    throw thrown;
  }
  return { command: (argv) => ['docker', 'exec', name, ...argv], remove };
}

/** Returns the `docker run` options for the project's directories and the tests' variables. */
async function projectOptions(): Promise<string[]> {
  const volumes = [
    // Neither an engine's data nor the files that tests mount can be on a container's layers.
    '/var/lib/docker',
    '/tmp',
    PROJECT_DIR,
    `${names.modules}:${PROJECT_DIR}/node_modules`,
    `${PROJECT_DIR}:${SOURCE_DIR}:ro`,
  ];
  // In a git worktree, `.git` is a file that points to the repository.
  if (statSync(join(root, '.git'), { throwIfNoEntry: false })?.isFile()) {
    const repository = await run([
      'git',
      '-C',
      root,
      'rev-parse',
      '--path-format=absolute',
      '--git-common-dir',
    ]);
    volumes.push(`${repository}:${repository}:ro`);
  }
  const variables = [
    `PATH=${PROJECT_DIR}/node_modules/.bin:${SYSTEM_PATH}`,
    `npm_config_registry=${await run(['npm', 'config', 'get', 'registry'], { cwd: root })}`,
    // Docker takes the value of a bare name from its own environment.
    ...Object.keys(process.env).filter((name) => /^(COVEY_|TEST_SHARD$|NO_COLOR$)/.test(name)),
  ];
  return [
    ...volumes.flatMap((volume) => ['--volume', volume]),
    ...variables.flatMap((variable) => ['--env', variable]),
    ...['--workdir', PROJECT_DIR],
  ];
}

/** Copies the lab's images that the host has. A test pulls or builds any other one that it needs. */
async function loadLabImages(container: string, signal?: AbortSignal): Promise<void> {
  const present: string[] = [];
  for (const tag of Object.values(images))
    if (tag !== images.once && (await localImage(tag))) present.push(tag);
  const load = ['docker', 'exec', '--interactive', container, 'docker', 'load', '--quiet'];
  await pipe(['docker', 'save', ...present], load, signal);
}

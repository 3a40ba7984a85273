import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dump } from 'js-yaml';
import * as lab from '../../lab/lab.ts';
import type { RunOptions } from '../../lab/run.ts';
import { identify, projectOf } from '../../src/app/identity.ts';
import type { Cleanup } from '../routes/cleanup.ts';

export const MASTER = 'node1';
export const SLAVE = 'node2';
export const STORE = '/var/lib/buttervolume';

export const printLine = (text: string): void => void process.stdout.write(`${text}\n`);

export function integerOption(name: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= min && value <= max) return value;
  throw new Error(`--${name} must be an integer from ${min} to ${max}, not "${text}".`);
}

/** Runs a command on a lab node and returns its output. Throws if it fails. */
export async function runOnNode(
  node: string,
  argv: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  const { stdout, stderr, exitCode } = await lab.exec(node, argv, { timeout: 900_000, ...options });
  if (exitCode !== 0)
    throw new Error(`${argv.join(' ')} on ${node} exited with status ${exitCode}: ${stderr}`);
  return stdout.trim();
}

/** Deletes the subvolumes whose paths start with `prefix`, on the master and on the slave. */
export async function deleteSubvolumesAt(prefix: string): Promise<void> {
  const script = 'set -- "$1"*; [ ! -d "$1" ] || btrfs subvolume delete "$@"';
  for (const node of [MASTER, SLAVE]) await runOnNode(node, ['sh', '-c', script, 'sh', prefix]);
}

export interface ReplicatedApp {
  name: string;
  /** `up` replicates the volumes as snapshot sets. */
  command: 'deploy' | 'up';
  /** The directory with the app's files, except for the compose file. */
  files: URL;
  services: object;
  /** Further flags of the command. */
  flags?: readonly string[];
  /** The labels of each volume. */
  volumes: Record<string, Record<string, string>>;
}

/** Deploys an app from the lab's git server, and returns the name of its Compose project. */
export async function deployReplicatedApp(
  app: ReplicatedApp,
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<string> {
  const url = await publish(app);
  const { name, project } =
    app.command === 'up' ? { name: app.name, project: projectOf(app.name) } : identify(url, 'master');
  cleanup.add(async () => {
    const { exitCode, stderr } = await lab.exec(MASTER, ['covey', 'app', 'destroy', name, '--yes', '--wait']);
    if (exitCode !== 0 && !stderr.includes('There is no app'))
      throw new Error(`Cannot destroy ${name}: ${stderr}`);
    await deleteSubvolumesAt(`${STORE}/snapshots/${project}_`);
  });
  await deployFrom(url, app, signal);
  return project;
}

/** Deploys a new commit of an app from `deployReplicatedApp`. */
export async function redeployReplicatedApp(app: ReplicatedApp, signal: AbortSignal): Promise<void> {
  await deployFrom(await publish(app), app, signal);
}

async function deployFrom(
  url: string,
  { name, command, flags = [] }: ReplicatedApp,
  signal: AbortSignal,
): Promise<void> {
  const source =
    command === 'up'
      ? ['up', url, '--branch', 'master', '--name', name, '--yes']
      : ['app', 'deploy', url, 'master'];
  await runOnNode(MASTER, ['covey', ...source, ...flags, '--master', MASTER, '--replica', SLAVE], {
    signal,
  });
}

async function publish({ name, files, services, volumes }: ReplicatedApp): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  try {
    await cp(files, directory, { recursive: true });
    const declared = Object.entries(volumes).map(([volume, labels]) => [
      volume,
      { driver: 'anybox/buttervolume:latest', labels },
    ]);
    const compose = { services, volumes: Object.fromEntries(declared) };
    await writeFile(join(directory, 'docker-compose.yml'), dump(compose, { noRefs: true }));
    return (await lab.publish(directory, name)).http;
  } finally {
    await rm(directory, { recursive: true });
  }
}

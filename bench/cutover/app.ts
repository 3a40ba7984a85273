import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as lab from '../../lab/lab.ts';
import { until } from '../../lab/run.ts';
import { identify } from '../../src/app/identity.ts';
import type { DrillTarget } from '../../src/drill/connections/client.ts';
import type { Cleanup } from '../routes/cleanup.ts';
import { execOn, runOperation, type StepTimes } from './commands.ts';

export const NODES = ['node1', 'node2', 'node3'] as const;

export const APP_DIRECTORY = new URL('app/', import.meta.url);

/** The contents of the app's volume: one large file, and further files of 4 KiB. */
export interface DataSize {
  mib: number;
  files: number;
}

export interface BenchContext {
  cleanup: Cleanup;
  signal: AbortSignal;
}

/** A running benchmark app. Its master and its slave are the first two lab nodes. */
export interface BenchApp {
  name: string;
  /** Its git repository. */
  url: string;
  /** The directory of its volume on the master. */
  volumePath: string;
  /** Its site on every node, over HTTP and HTTPS. */
  targets: readonly DrillTarget[];
  master(): string;
  slave(): string;
  /** Moves the app to its slave, so that the two nodes swap roles. */
  move(): Promise<StepTimes>;
}

/** Deploys the benchmark app and waits until its volume is full. */
export async function deployBenchApp(
  repo: string,
  size: DataSize,
  { cleanup, signal }: BenchContext,
): Promise<BenchApp> {
  const host = `${repo}.lab`;
  const url = await publish(repo, host, size);
  const { name, project } = identify(url, 'master');
  // Snapshots left by an earlier run would make the first transfer faster.
  await removeApp(name, project);
  cleanup.add(() => removeApp(name, project));

  let [master, slave]: [string, string] = [NODES[0], NODES[1]];
  await runOperation(['app', 'deploy', url, 'master', '--master', master, '--replica', slave], signal);
  const volumePath = `/var/lib/buttervolume/volumes/${project}_data`;
  await waitForCommand(master, ['test', '-e', `${volumePath}/full`], signal);
  // The site needs its certificate first.
  const visit = ['curl', '-sfk', '--max-time', '3', '--resolve', `${host}:443:127.0.0.1`, `https://${host}/`];
  await waitForCommand(master, visit, signal);
  await execOn(master, ['sync'], signal);
  return {
    name,
    url,
    volumePath,
    targets: (await Promise.all(NODES.map((node) => targetsOn(node, host)))).flat(),
    master: () => master,
    slave: () => slave,
    move: async () => {
      const steps = await runOperation(['move', name, '--to', slave, '--same-commit'], signal);
      [master, slave] = [slave, master];
      return steps;
    },
  };
}

/** Repeats a command on a node until it succeeds. */
export async function waitForCommand(node: string, argv: string[], signal: AbortSignal): Promise<void> {
  await until(async () => (await lab.exec(node, argv)).exitCode === 0 || undefined, {
    timeout: 600_000,
    every: 500,
    signal,
    describe: () => `${argv.join(' ')} keeps failing on ${node}`,
  });
}

async function targetsOn(node: string, host: string): Promise<DrillTarget[]> {
  const endpoint = { node, address: await lab.address(node) };
  return [
    { ...endpoint, port: 80, site: { scheme: 'http', host, path: '/' } },
    { ...endpoint, port: 443, site: { scheme: 'https', host, path: '/' } },
  ];
}

/** Publishes the app on the lab's git server, and returns the repository's URL. */
async function publish(repo: string, host: string, size: DataSize): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  try {
    await cp(APP_DIRECTORY, directory, { recursive: true });
    await writeFile(join(directory, '.env'), `SITE=${host}\nMIB=${size.mib}\nFILES=${size.files}\n`);
    return (await lab.publish(directory, repo)).http;
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Destroys an app if it exists, and deletes its snapshots. */
export async function removeApp(name: string, project: string): Promise<void> {
  const { stderr, exitCode } = await lab.exec('node3', ['covey', 'app', 'destroy', name, '--yes', '--wait']);
  if (exitCode !== 0 && !stderr.includes('There is no app'))
    throw new Error(`Cannot destroy ${name}: ${stderr}`);
  const script =
    'for each in /var/lib/buttervolume/snapshots/$1_*; do [ ! -d "$each" ] || btrfs subvolume delete "$each"; done';
  for (const node of NODES) await execOn(node, ['sh', '-c', script, 'sh', project]);
}

import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import * as lab from '../../lab/lab.ts';
import { until } from '../../lab/run.ts';
import { identify } from '../../src/app/identity.ts';
import type { DrillTarget } from '../../src/drill/connections/client.ts';
import type { Cleanup } from '../routes/cleanup.ts';

const NODES = ['node1', 'node2', 'node3'] as const;
const MIB = 1024 * 1024;

/** An operation to run while an app's site is under load. */
export interface Scenario {
  /** The site on every node, over HTTP and HTTPS. */
  targets: readonly DrillTarget[];
  run(): Promise<RunResult>;
}

/**
 * The scenarios. They use two apps that start on the first lab node, each with its slave on the
 * second.
 */
export interface Stage {
  /**
   * The baseline without covey: `docker compose stop`, then `up`, in the release directory of an
   * app whose volume is filled and being written to.
   */
  bare: Scenario;
  /** Redeploys that app on the same node. */
  redeploy: Scenario;
  /** Moves that app to its slave, so that master and slave swap roles. */
  move: Scenario;
  /** Redeploys an app without data on the same node, which uses start-first. */
  beside: Scenario;
  /**
   * `quiet` only waits a few seconds, for comparison with `backup`, in which the slave writes a
   * backup to a local directory.
   */
  quiet: Scenario;
  backup: Scenario;
}

/** The result of one run. `sentBytes` is the volume data sent between nodes. */
interface RunResult {
  sentBytes: number;
}

/**
 * Starts the lab, deploys both apps and returns the scenarios.
 * @param size the size of the volume in MiB
 */
export async function setStage(
  size: number,
  cleanup: Cleanup,
  print: (text: string) => void,
  signal: AbortSignal,
): Promise<Stage> {
  await lab.up(NODES.length, { log: print, signal });
  const data = await publishApp('bench-cutover', 'docker-compose.yml', size);
  const plain = await publishApp('bench-beside', 'without-data.yml', 0);
  for (const each of [data, plain]) {
    // Snapshots left by an earlier run would make the first transfer faster.
    await each.remove();
    cleanup.add(each.remove);
  }
  cleanup.add(async () => {
    for (const node of NODES) await execOrThrow(node, 'rm', '-rf', BACKUPS);
    await execOrThrow('node1', 'consul', 'kv', 'delete', '-recurse', 'covey/backup');
  });
  let [master, slave]: string[] = NODES.slice(0, 2);
  const deploy = async ({ url }: BenchApp) =>
    covey(['deploy', url, 'master', '--master', master ?? '', '--slave', slave ?? ''], signal);
  await deploy(data);
  await deploy(plain);
  const file = `/var/lib/buttervolume/volumes/${data.project}_data/data`;
  await until(async () => (await sizeOf(file)) >= size * MIB || undefined, {
    timeout: 600_000,
    every: 1_000,
    signal,
    describe: () => `${file} does not become full`,
  });
  const [targets, plainTargets] = [await targetsOf(data.host, signal), await targetsOf(plain.host, signal)];
  const move = async () => {
    const result = await covey(['move', data.name, '--to', slave ?? '', '--same-commit'], signal);
    [master, slave] = [slave, master];
    return result;
  };
  return {
    bare: { targets, run: async () => restartWithCompose(data.name, master ?? '') },
    redeploy: { targets, run: async () => deploy(data) },
    move: { targets, run: move },
    // Name the nodes, because `master` and `slave` follow the other app, which may have moved.
    beside: {
      targets: plainTargets,
      run: async () =>
        covey(['deploy', plain.url, 'master', '--master', 'node1', '--slave', 'node2'], signal),
    },
    quiet: { targets, run: () => pause(QUIET_MS, { sentBytes: 0 }, { signal }) },
    backup: {
      targets,
      run: async () => {
        const node = slave ?? '';
        await execOrThrow(node, 'sh', '-ec', SET_STORE, 'sh', BACKUPS);
        return covey(['backup', data.name], signal, node);
      },
    },
  };
}

/** About as long as a backup. */
const QUIET_MS = 10_000;

const BACKUPS = '/var/lib/buttervolume/bench-backups';
const SET_STORE =
  '[ -d "$1" ] || { mkdir "$1" && echo RESTIC_PASSWORD=only-for-the-bench | covey backup-store "$1"; }';

async function restartWithCompose(name: string, master: string): Promise<RunResult> {
  const record = JSON.parse(await execOrThrow(master, 'consul', 'kv', 'get', `app/${name}`));
  const script = 'cd "$1"; docker compose stop; docker compose up --detach';
  const directory = `/deploy/${name}-${record.deploy_id}`;
  // Keep compose from substituting `$CONTAINER` in the CADDYFILE, because covey fills it in.
  await execOrThrow(master, 'env', 'CONTAINER=$CONTAINER', 'sh', '-ec', script, 'sh', directory);
  return { sentBytes: 0 };
}

/** A benchmark app on the lab's git server. */
interface BenchApp {
  url: string;
  name: string;
  project: string;
  host: string;
  remove(): Promise<void>;
}

async function publishApp(repo: string, composeFile: string, size: number): Promise<BenchApp> {
  const host = `${repo}.lab`;
  const url = await publish(repo, composeFile, `SITE=${host}\nMIB=${size}\n`);
  const { name, project } = identify(url, 'master');
  const remove = async () => {
    const { stderr, exitCode } = await lab.exec('node1', [
      ...['covey', 'destroy', url, 'master', '--yes', '--wait'],
    ]);
    if (exitCode !== 0 && !stderr.includes('There is no app'))
      throw new Error(`destroy of ${url}: ${stderr}`);
    for (const node of NODES) await dropSnapshots(node, project);
  };
  return { url, name, project, host, remove };
}

/**
 * Waits until the site is served over HTTPS, which needs its certificate, and returns the load
 * targets.
 */
async function targetsOf(host: string, signal: AbortSignal): Promise<DrillTarget[]> {
  const visit = ['curl', '-sfk', '--max-time', '3', '--resolve', `${host}:443:127.0.0.1`, `https://${host}/`];
  await until(async () => (await lab.exec('node1', visit)).exitCode === 0 || undefined, {
    timeout: 60_000,
    signal,
    describe: () => `https://${host} does not answer`,
  });
  const targets = NODES.map(async (node): Promise<DrillTarget[]> => {
    const endpoint = { node, address: await lab.address(node) };
    return [
      { ...endpoint, port: 80, site: { scheme: 'http', host, path: '/' } },
      { ...endpoint, port: 443, site: { scheme: 'https', host, path: '/' } },
    ];
  });
  return (await Promise.all(targets)).flat();
}

/**
 * Publishes the benchmark app with one of its compose files on the lab's git server, and returns
 * the URL.
 */
async function publish(repo: string, composeFile: string, env: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  try {
    await cp(new URL('app/', import.meta.url), directory, { recursive: true });
    await cp(new URL(`app/${composeFile}`, import.meta.url), join(directory, 'docker-compose.yml'));
    await writeFile(join(directory, '.env'), env);
    return (await lab.publish(directory, repo)).http;
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Runs an operation with the CLI on a node. The default node is neither master nor slave. */
async function covey(args: string[], signal?: AbortSignal, node = 'node3'): Promise<RunResult> {
  const options = signal === undefined ? {} : { signal };
  const { stdout, stderr, exitCode } = await lab.exec(node, ['covey', ...args, '--json'], options);
  if (exitCode !== 0) throw new Error(`covey ${args.join(' ')} exited with status ${exitCode}: ${stderr}`);
  const { outcome } = JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as { outcome: RunResult };
  return { sentBytes: outcome.sentBytes };
}

async function execOrThrow(node: string, ...argv: string[]): Promise<string> {
  const { stdout, stderr, exitCode } = await lab.exec(node, argv);
  if (exitCode !== 0)
    throw new Error(`${argv.join(' ')} on ${node} exited with status ${exitCode}: ${stderr}`);
  return stdout;
}

async function sizeOf(file: string): Promise<number> {
  const { stdout, exitCode } = await lab.exec('node1', ['stat', '--format', '%s', file]);
  return exitCode === 0 ? Number(stdout) : 0;
}

/** Deletes the snapshots that remain after an app is destroyed. */
async function dropSnapshots(node: string, project: string): Promise<void> {
  const script =
    'for each in /var/lib/buttervolume/snapshots/$1_*; do [ ! -d "$each" ] || btrfs subvolume delete "$each"; done';
  await execOrThrow(node, 'sh', '-c', script, 'sh', project);
}

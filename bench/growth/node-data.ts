import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { basename, join } from 'node:path';
import { run } from '../../lab/run.ts';
import { identify } from '../../src/app/identity.ts';
import { deployDirectory } from '../../src/app/record.ts';
import { writePinnedModel } from '../../src/docker/compose/release-files.ts';
import { retainedImageName, retainedImageRepository } from '../../src/docker/images/image-name.ts';
import { formatSnapshotName } from '../../src/volumes/snapshot-name.ts';
import { TINY_IMAGE } from '../../test/support/docker-tools.ts';
import type { SizedCluster } from '../../test/support/sized-cluster.ts';
import type { Cleanup } from '../routes/cleanup.ts';

/**
 * Creates `directory/store` with `count` snapshots, divided among the apps. Returns a function that
 * adds one more. The file system is in memory, because each snapshot commits a transaction.
 */
export async function fillStore(
  directory: string,
  { apps }: SizedCluster,
  count: number,
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<() => Promise<unknown>> {
  const [memory, store] = [join(directory, 'memory'), join(directory, 'store')];
  const [image, source] = [join(memory, 'store.img'), join(store, 'source')];
  for (const path of [memory, store]) await mkdir(path);
  await run(['mount', '-t', 'tmpfs', 'tmpfs', memory]);
  cleanup.add(() => run(['umount', '--lazy', memory]));
  await run(['truncate', '-s', '8G', image]);
  await run(['mkfs.btrfs', '-q', image]);
  await run(['mount', '-o', 'loop', image, store]);
  cleanup.add(() => run(['umount', '--lazy', store]));
  await mkdir(join(store, 'snapshots'));
  await run(['btrfs', 'subvolume', 'create', source]);
  const pathOf = (at: number, now: number) =>
    join(store, 'snapshots', formatSnapshotName(`${apps[at % apps.length]?.name}_data`, now * 1000 - at));
  const snapshot = ['btrfs', '-q', 'subvolume', 'snapshot', '-r', source];
  // With a separate reading of the clock for each, two snapshots could get the same name.
  const startedAt = Date.now();
  const input = Array.from({ length: count }, (_, at) => pathOf(at, startedAt)).join('\0');
  await run(['xargs', '-0', '-n', '1', '-P', '4', ...snapshot], { input, signal });
  return () => run([...snapshot, pathOf(0, Date.now())]);
}

/** Writes the release of each app, as its slave stores it. They share one image. */
export async function writeReleases(root: string, { apps }: SizedCluster, cleanup: Cleanup): Promise<void> {
  const id = await run(['docker', 'image', 'inspect', '--format', '{{.Id}}', TINY_IMAGE]);
  const image = retainedImageName('sized0', id);
  await run(['docker', 'tag', TINY_IMAGE, image]);
  cleanup.add(() => run(['docker', 'rmi', image]));
  const model = {
    services: { web: { image } },
    'x-covey-source': { images: { web: { image: TINY_IMAGE } } },
  };
  for (const { name, record } of apps) {
    const directory = deployDirectory(root, name, record);
    await mkdir(join(directory, '.git'), { recursive: true });
    await writePinnedModel(directory, name, model);
  }
}

/** Creates containers that never run, so that the node's list of containers grows too. */
export async function createOtherContainers(
  count: number,
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<void> {
  for (let at = 0; at < count && !signal.aborted; at++) {
    const id = await run(['docker', 'create', '--network', 'none', TINY_IMAGE, 'sh']);
    cleanup.add(() => run(['docker', 'rm', id]));
  }
}

/** Serves the repository of an app with one container on loopback, and returns its URL. */
export async function serveAppRepository(directory: string, cleanup: Cleanup): Promise<string> {
  const path = join(directory, 'benchgrowth');
  await run(['git', 'init', '--quiet', '--initial-branch', 'main', path]);
  const worker = {
    image: TINY_IMAGE,
    command: ['sleep', '3600'],
    network_mode: 'none',
    stop_signal: 'SIGKILL',
  };
  await writeFile(join(path, 'compose.yaml'), JSON.stringify({ services: { worker } }));
  await run(['git', '-C', path, 'add', '.']);
  await run([
    'git',
    '-C',
    path,
    '-c',
    'user.name=bench',
    '-c',
    'user.email=bench@example',
    'commit',
    '-m',
    'App',
  ]);
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    const args = ['daemon', '--inetd', '--export-all', `--base-path=${directory}`];
    spawn('git', args, { stdio: [socket, socket, 'ignore'] }).once('exit', () => socket.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.add(() => server.close());
  const url = `git://127.0.0.1:${(server.address() as AddressInfo).port}/${basename(path)}`;
  cleanup.add(() => removeProject(identify(url, 'main').project));
  return url;
}

async function removeProject(project: string): Promise<void> {
  const list = async (...args: string[]) => (await run(['docker', ...args])).split('\n').filter(Boolean);
  for (const id of await list('ps', '-aq', '--filter', `label=com.docker.compose.project=${project}`))
    await run(['docker', 'rm', '--force', id]);
  for (const tag of await list(
    'images',
    '--format',
    '{{.Repository}}:{{.Tag}}',
    retainedImageRepository(project),
  ))
    await run(['docker', 'rmi', tag]);
}

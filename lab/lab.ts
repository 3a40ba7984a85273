import { existsSync } from 'node:fs';
import { readdir, readFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { CoveyError } from '../src/lib/errors.ts';
import { ensureNetwork, execIn } from './containers.ts';
import { ensureTemplate, runDiskCommand, syncImages, syncSystemDisk, waitForEngine } from './disk.ts';
import { addressOf, containersLabelled, docker, inspect } from './docker.ts';
import { exclusive } from './exclusive.ts';
import { ensureGitServer, type Published, publishDirectory } from './git-server.ts';
import { ensureDocker } from './host/engine.ts';
import { ensureImages } from './host/images.ts';
import { labIdentity, type Machine, STATE_DIR, stageMachineFiles } from './identity.ts';
import {
  mustExist,
  prepareMachines,
  removeForeignMachines,
  setPartition,
  shortenHealthWatch,
  startMachine,
} from './machines.ts';
import { buildPeer, buildPeerPackage } from './peer-image.ts';
import { cutPower, killMachines } from './power-cut.ts';
import { type Log, pipe, type RunOptions, type RunResult, step } from './run.ts';
import { images, label, names, root, SERVER_RELEASES, systemdImage } from './settings.ts';
import { composeUp, probes, waitFor } from './stack.ts';

export interface LabOptions {
  log: Log;
  signal?: AbortSignal;
}

/** The version of covey that machines get. */
export interface NodeSoftware {
  /** The checkout that contains its installer and compose file. */
  checkout: string;
  /** Starts its services on running machines. `ids` maps the lab's image tags to their IDs. */
  start(machines: readonly Machine[], ids: Map<string, string>, options: LabOptions): Promise<void>;
}

const workingTree: NodeSoftware = { checkout: root, start: deploySources };

/**
 * Runs `work` under the lab's lock. Two processes that create or remove machines at once would undo
 * each other's work.
 */
export function withLabLock<T>({ log, signal }: LabOptions, work: () => Promise<T>): Promise<T> {
  return exclusive('covey-lab', log, signal, work);
}

function machineList(prefix: string, count: number): Machine[] {
  return Array.from({ length: count }, (_, i) => ({ name: `node${i + 1}`, address: `${prefix}.${11 + i}` }));
}

/**
 * Starts a lab of `nodes` machines, and returns them when their services are ready. Works from any
 * state: it creates missing machines, starts stopped ones, reconnects partitioned ones and updates
 * outdated ones.
 */
export function up(nodes: number, options: LabOptions, software = workingTree): Promise<Machine[]> {
  return withLabLock(options, () => bringUp(nodes, options, software));
}

/** Builds the images and the machine template in advance, to speed up a later `up`. */
export function prepare(options: LabOptions): Promise<void> {
  return withLabLock(options, async () => {
    const { log, signal } = options;
    const { cgroupVersion } = await ensureDocker(log, signal);
    await ensureTemplate(await ensureImages(log, signal), cgroupVersion, log, signal);
  });
}

async function bringUp(
  nodes: number,
  { log, signal }: LabOptions,
  software: NodeSoftware,
): Promise<Machine[]> {
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > 50) {
    throw new CoveyError('invalid', `\`--nodes\` must be between 1 and 50, but is ${nodes}.`);
  }
  const { cgroupVersion } = await ensureDocker(log, signal);
  const ids = await step(log, 'images: ready', () => ensureImages(log, signal));
  const host = { imageId: ids.get(images.machine) ?? '', cgroupVersion, identity: await labIdentity() };
  const foreignMachines = await removeForeignMachines(host);
  if (foreignMachines.length > 0)
    log(`Removed the machines of another checkout: ${foreignMachines.join(', ')}`);
  const prefix = await ensureNetwork();
  const machines = machineList(prefix, nodes);
  const git = await step(log, 'git server: up', () =>
    ensureGitServer(ids.get(images.git) ?? '', `${prefix}.5`),
  );
  await ensureTemplate(ids, cgroupVersion, log, signal);

  await step(log, `machines: ${nodes} up, each with its own Docker Engine and volume store`, async () => {
    await prepareMachines(machines, host);
    const start = async (machine: Machine): Promise<void> => {
      const files = await stageMachineFiles(machine, machines, git, software.checkout);
      await startMachine(machine, files, host, signal);
    };
    await Promise.all(machines.map(start));
  });
  await software.start(machines, ids, { log, ...(signal && { signal }) });
  const all = machines.map(({ name }) => name);
  for (const [service, probe] of Object.entries(probes(all))) {
    await step(log, `${service}: ready on every machine`, () =>
      Promise.all(all.map((name) => waitFor(name, service, probe, signal))),
    );
  }
  return machines;
}

async function deploySources(
  machines: readonly Machine[],
  ids: Map<string, string>,
  options: LabOptions,
): Promise<void> {
  const { log, signal } = options;
  const peerBuild = await step(log, 'package: built', () => buildPeerPackage(signal));
  await step(log, `services: started (peer ${peerBuild.digest.slice(0, 8)})`, () =>
    Promise.all(
      machines.map(async ({ name }) => {
        const container = names.machine(name);
        await syncImages(container, ids, signal);
        await buildPeer(container, peerBuild, ids.get(images.peerDeps) ?? '');
        await shortenHealthWatch(container);
        await composeUp(name, signal);
        await syncSystemDisk(container);
      }),
    ),
  );
}

/**
 * Loads the working tree's sources into the running machines, and restarts the peers that changed.
 */
export function reload(options: LabOptions): Promise<void> {
  return withLabLock(options, () => reloadSources(options));
}

async function reloadSources({ log, signal }: LabOptions): Promise<void> {
  const running: Machine[] = [];
  for (const name of await machineNames()) running.push({ name, address: await address(name) });
  if (running.length === 0)
    throw new CoveyError('refused', 'The lab is not running.', { hint: 'Run `npm run lab -- up`.' });
  const ids = await ensureImages(log, signal);
  await deploySources(running, ids, { log, ...(signal && { signal }) });
  const { peer } = probes([]);
  if (!peer) return;
  await step(log, 'peer: ready on every machine', () =>
    Promise.all(running.map(({ name }) => waitFor(name, 'peer', peer, signal))),
  );
}

/**
 * Commits a directory's contents to a branch, and creates the repository if it is new. Also
 * loads the base images that it needs.
 */
export async function publish(
  directory: string,
  name: string,
  branch = 'master',
  options: LabOptions = { log: () => undefined },
): Promise<Published> {
  const published = await publishDirectory(directory, name, branch);
  await loadBaseImages(directory, options);
  return published;
}

/** Loads the on-demand base images that a directory's Dockerfiles use into the machines. */
async function loadBaseImages(
  directory: string,
  options: LabOptions = { log: () => undefined },
): Promise<void> {
  for (const base of [images.bookworm, images.forky])
    if (await usesBaseImage(base, directory)) await loadImage(base, options);
}

async function usesBaseImage(image: string, directory: string): Promise<boolean> {
  const names = await readdir(directory, { recursive: true });
  const dockerfiles = names.filter((name) => basename(name) === 'Dockerfile');
  const texts = await Promise.all(dockerfiles.map((name) => readFile(join(directory, name), 'utf8')));
  return texts.some((text) => text.includes(`FROM ${image}`));
}

function loadImage(tag: string, options: LabOptions): Promise<void> {
  return withLabLock(options, async () => {
    await ensureImages(options.log, options.signal, tag);
    await copyImageToMachines(tag, options.signal);
  });
}

/** Copies an image of the host's engine to every machine that lacks this version of it. */
export async function copyImageToMachines(tag: string, signal?: AbortSignal): Promise<void> {
  const id = await inspect('image', tag, '{{.Id}}');
  for (const name of await machineNames()) {
    const machine = names.machine(name);
    const inspected = await execIn(machine, ['docker', 'image', 'inspect', '--format', '{{.Id}}', tag]);
    if (inspected.stdout.trim() === id) continue;
    const load = ['docker', 'exec', '-i', machine, 'docker', 'load', '--quiet'];
    await pipe(['docker', 'save', tag], load, signal);
    await syncSystemDisk(machine);
  }
}

/** Returns the names of the lab's machines, including stopped ones. */
export async function machineNames(): Promise<string[]> {
  const containers = await containersLabelled(`${label}=machine`);
  return containers.map((name) => name.replace(names.machine(''), ''));
}

/** Returns a machine's address on the lab's network. */
export async function address(node: string): Promise<string> {
  const found = await addressOf(names.machine(node));
  if (found === undefined) await mustExist(node);
  return found ?? '';
}

/**
 * Runs a command on a machine and returns its output and exit status. A non-zero status is not an
 * error.
 */
export async function exec(
  node: string,
  argv: readonly string[],
  options: RunOptions = {},
): Promise<RunResult> {
  const result = await execIn(names.machine(node), argv, options);
  // Check that the machine exists only after this failure, because a test runs thousands of
  // commands.
  if (result.exitCode === 1 && result.stdout === '' && /No such container/i.test(result.stderr))
    await mustExist(node);
  return result;
}

/** Cuts a machine's power. All its processes die at once, and its disks lose all unsynced data. */
export async function kill(node: string): Promise<void> {
  const container = await mustExist(node);
  await cutPower(container);
}

/**
 * Boots a killed machine. Returns when its Docker Engine responds; its services may take longer.
 */
export async function start(node: string, signal?: AbortSignal): Promise<void> {
  const container = await mustExist(node);
  await docker(['start', container]);
  await waitForEngine(container, signal);
}

/** Deletes a machine and its disk. The next `up` creates a replacement. */
export function remove(node: string, options: LabOptions): Promise<void> {
  return withLabLock(options, async () => {
    const container = await mustExist(node);
    const { cgroupVersion } = await ensureDocker(options.log, options.signal);
    await killMachines(['rm', '-f', '-v'], [container]);
    await runDiskCommand('drop', cgroupVersion, [node]);
  });
}

/** Disconnects a machine from all others. `exec` still works on it. */
export async function partition(node: string): Promise<void> {
  await setPartition(node, true);
}

/** Reconnects a partitioned machine. */
export async function heal(node: string): Promise<void> {
  await setPartition(node, false);
}

/**
 * Removes the lab's containers, network, disks and state on the host. Keeps the images and the
 * machine template to speed up the next `up`, unless `all` is set.
 */
export function down(options: LabOptions & { all?: boolean }): Promise<void> {
  return withLabLock(options, () => takeDown(options));
}

async function takeDown(options: LabOptions & { all?: boolean }): Promise<void> {
  const { log } = options;
  const { cgroupVersion } = await ensureDocker(log);
  const containers = await containersLabelled(label);
  const machines = await machineNames();
  if (containers.length > 0) {
    await step(log, `${containers.length} containers removed`, () =>
      killMachines(['rm', '-f', '-v'], containers),
    );
  }
  const hasStore = await inspect('volume', names.store, '{{.Name}}');
  const hasImage = await inspect('image', images.machine, '{{.Id}}');
  if (hasStore && hasImage && !options.all) await runDiskCommand('drop', cgroupVersion, machines);
  const networks = await docker(['network', 'ls', '--quiet', '--filter', `label=${label}`]);
  for (const id of networks.split('\n').filter(Boolean)) await docker(['network', 'rm', id]);
  if (options.all) {
    if (hasStore) await docker(['volume', 'rm', names.store]);
    await docker(['volume', 'rm', '--force', names.modules]);
    const repository = images.machine.replace(/:.*/, '');
    const present = await docker(['images', '--format', '{{.Repository}}:{{.Tag}}', repository]);
    for (const tag of present.split('\n').filter(Boolean)) await docker(['rmi', tag]);
    for (const tag of [
      images.plain,
      images.once,
      images.git,
      images.peerDeps,
      images.registry,
      ...SERVER_RELEASES.map(systemdImage),
    ]) {
      if (await inspect('image', tag, '{{.Id}}')) await docker(['rmi', tag]);
    }
  }
  if (existsSync(STATE_DIR)) await rm(STATE_DIR, { recursive: true });
  log(
    options.all
      ? 'Removed the lab, its images and its template.'
      : 'Removed the lab. Its images and template are kept for the next `up`.',
  );
}

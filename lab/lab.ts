import { existsSync } from 'node:fs';
import { readdir, readFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { CoveyError } from '../src/lib/errors.ts';
import { ensureNetwork, execIn } from './containers.ts';
import { disk, ensureTemplate, ready, syncImages } from './disk.ts';
import { addressOf, containersLabelled, docker, inspect } from './docker.ts';
import { exclusive } from './exclusive.ts';
import { ensureGitServer, type Published, publishFolder } from './git-server.ts';
import { ensureDocker } from './host/engine.ts';
import { ensureImages } from './host/images.ts';
import { labIdentity, type Machine, machineFiles, stateFolder } from './identity.ts';
import {
  mustExist,
  prepareMachines,
  removeOthers,
  setPartition,
  shortenHealthWatch,
  startMachine,
} from './machines.ts';
import { withPeerImage } from './past-peer.ts';
import { bringPeer, buildPeer, peerPackage } from './peer-image.ts';
import { type Log, pipe, type RunOptions, type RunResult, step } from './run.ts';
import { images, label, names, root } from './settings.ts';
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

/** Two that make or remove machines at once would undo each other's work. */
export function alone<T>({ log, signal }: LabOptions, work: () => Promise<T>): Promise<T> {
  return exclusive('covey-lab', log, signal, work);
}

function machineList(prefix: string, count: number): Machine[] {
  return Array.from({ length: count }, (_, i) => ({ name: `node${i + 1}`, address: `${prefix}.${11 + i}` }));
}

/**
 * A lab of `nodes` machines with the node's services up and serving. Whatever state the lab is in,
 * this leads there: what is missing is made, what is stopped is started, what is cut off is joined,
 * what changed is brought up to date. Returns the machines.
 */
export function up(nodes: number, options: LabOptions, software = workingTree): Promise<Machine[]> {
  return alone(options, () => bringUp(nodes, options, software));
}

/** Makes what machines are made of, for an `up` that is to come. */
export function prepare(options: LabOptions): Promise<void> {
  return alone(options, async () => {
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
  const others = await removeOthers(host);
  if (others.length > 0) log(`Removed the machines of another checkout: ${others.join(', ')}`);
  const prefix = await ensureNetwork();
  const machines = machineList(prefix, nodes);
  const git = await step(log, 'git server: up', () =>
    ensureGitServer(ids.get(images.git) ?? '', `${prefix}.5`),
  );
  await ensureTemplate(ids, cgroupVersion, log, signal);

  await step(log, `machines: ${nodes} up, each with its own Docker Engine and volume store`, async () => {
    await prepareMachines(machines, host);
    const start = async (machine: Machine): Promise<void> => {
      const files = await machineFiles(machine, machines, git, software.checkout);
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
  const made = await step(log, 'package: built', () => peerPackage(signal));
  await step(log, `services: started (peer ${made.digest.slice(0, 8)})`, () =>
    Promise.all(
      machines.map(async ({ name }) => {
        const container = names.machine(name);
        await syncImages(container, ids, signal);
        await buildPeer(container, made, ids.get(images.peerDeps) ?? '');
        await shortenHealthWatch(container);
        await composeUp(name, signal);
      }),
    ),
  );
}

/**
 * Brings changed sources of the peer to the running machines, and restarts those peers that differ.
 */
export function reload(options: LabOptions): Promise<void> {
  return alone(options, () => bringSources(options));
}

async function bringSources({ log, signal }: LabOptions): Promise<void> {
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
 * The content of a folder as a new commit on a branch of a repository, which is made if it is new.
 * The machines get the base images that not each lab has, if the folder's are built upon them.
 */
export async function publish(
  folder: string,
  name: string,
  branch = 'master',
  options: LabOptions = { log: () => undefined },
): Promise<Published> {
  const published = await publishFolder(folder, name, branch);
  for (const base of [images.bookworm, images.forky])
    if (await isBuiltUpon(base, folder)) await bringImage(base, options);
  return published;
}

async function isBuiltUpon(image: string, folder: string): Promise<boolean> {
  const names = await readdir(folder, { recursive: true });
  const recipes = names.filter((name) => basename(name) === 'Dockerfile');
  const texts = await Promise.all(recipes.map((name) => readFile(join(folder, name), 'utf8')));
  return texts.some((text) => text.includes(`FROM ${image}`));
}

function bringImage(tag: string, options: LabOptions): Promise<void> {
  return alone(options, async () => {
    const id = (await ensureImages(options.log, options.signal, tag)).get(tag);
    for (const name of await machineNames()) {
      const machine = names.machine(name);
      const held = await execIn(machine, ['docker', 'image', 'inspect', '--format', '{{.Id}}', tag]);
      if (held.stdout.trim() === id) continue;
      const load = ['docker', 'exec', '-i', machine, 'docker', 'load', '--quiet'];
      await pipe(['docker', 'save', tag], load, options.signal);
    }
  });
}

/** Gives one machine the peer that the Dockerfile of a commit builds; `reload` replaces it. */
export function bringCommit(node: string, commit: string, options: LabOptions): Promise<void> {
  return alone(options, async () => {
    const { log, signal } = options;
    const container = await mustExist(node);
    await ensureImages(log, signal);
    await step(log, `${node}: peer of commit ${commit} installed`, () =>
      withPeerImage(commit, signal, (image) => bringPeer(container, image, commit, signal)),
    );
    await composeUp(node, signal);
    const { peer } = probes([]);
    if (peer) await waitFor(node, 'peer', peer, signal);
  });
}

/** Names of the lab's machines, running or not. */
export async function machineNames(): Promise<string[]> {
  const containers = await containersLabelled(`${label}=machine`);
  return containers.map((name) => name.replace(names.machine(''), ''));
}

/** A machine's address on the lab's network. */
export async function address(node: string): Promise<string> {
  const found = await addressOf(names.machine(node));
  if (found === undefined) await mustExist(node);
  return found ?? '';
}

/**
 * Runs a command on a machine and returns what it printed and its exit status, which is no error.
 */
export async function exec(
  node: string,
  argv: readonly string[],
  options: RunOptions = {},
): Promise<RunResult> {
  const result = await execIn(names.machine(node), argv, options);
  // Only then is it asked for: a test runs thousands of commands.
  if (result.exitCode === 1 && result.stdout === '' && /No such container/i.test(result.stderr))
    await mustExist(node);
  return result;
}

/** A machine loses its power: everything on it dies at once. */
export async function kill(node: string): Promise<void> {
  const container = await mustExist(node);
  await docker(['kill', container]);
}

/**
 * A machine that was killed boots again; returns when its Docker Engine answers, its services may
 * take longer.
 */
export async function start(node: string, signal?: AbortSignal): Promise<void> {
  const container = await mustExist(node);
  await docker(['start', container]);
  await ready(container, signal);
}

/** A machine is lost for good, with its disk. `up` makes a new one in its place. */
export function remove(node: string, options: LabOptions): Promise<void> {
  return alone(options, async () => {
    const container = await mustExist(node);
    const { cgroupVersion } = await ensureDocker(options.log, options.signal);
    await docker(['rm', '-f', '-v', container]);
    await disk('drop', cgroupVersion, [node]);
  });
}

/** Cuts a machine off from all others; `exec` still reaches it. */
export async function partition(node: string): Promise<void> {
  await setPartition(node, true);
}

/** Joins a machine again that was cut off. */
export async function heal(node: string): Promise<void> {
  await setPartition(node, false);
}

/**
 * Removes the lab: containers, network, disks, state on the host. The images and the template that
 * machines start from stay, for a quick next `up`; `all` removes these too.
 */
export function down(options: LabOptions & { all?: boolean }): Promise<void> {
  return alone(options, () => takeDown(options));
}

async function takeDown(options: LabOptions & { all?: boolean }): Promise<void> {
  const { log } = options;
  const { cgroupVersion } = await ensureDocker(log);
  const containers = await containersLabelled(label);
  const machines = await machineNames();
  if (containers.length > 0) {
    await step(log, `${containers.length} containers removed`, () =>
      docker(['rm', '-f', '-v', ...containers]),
    );
  }
  const hasStore = await inspect('volume', names.store, '{{.Name}}');
  const hasImage = await inspect('image', images.machine, '{{.Id}}');
  if (hasStore && hasImage && !options.all) await disk('drop', cgroupVersion, machines);
  const networks = await docker(['network', 'ls', '--quiet', '--filter', `label=${label}`]);
  for (const id of networks.split('\n').filter(Boolean)) await docker(['network', 'rm', id]);
  if (options.all) {
    if (hasStore) await docker(['volume', 'rm', names.store]);
    const repository = images.machine.replace(/:.*/, '');
    const present = await docker(['images', '--format', '{{.Repository}}:{{.Tag}}', repository]);
    for (const tag of present.split('\n').filter(Boolean)) await docker(['rmi', tag]);
    for (const tag of [images.git, images.peerDeps]) {
      if (await inspect('image', tag, '{{.Id}}')) await docker(['rmi', tag]);
    }
  }
  if (existsSync(stateFolder)) await rm(stateFolder, { recursive: true });
  log(
    options.all
      ? 'Removed the lab, its images and its template.'
      : 'Removed the lab. Its images and template are kept for the next `up`.',
  );
}

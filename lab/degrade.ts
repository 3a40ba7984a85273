// The conditions of a degraded server. Each function returns when its condition has ended. The
// condition runs in a container beside the machine, which reverts it even if the caller dies.
import { readFile } from 'node:fs/promises';
import { nestingOptions } from './containers.ts';
import { addressOf, containersLabelled, docker } from './docker.ts';
import { mustExist } from './machines.ts';
import { images, label, names } from './settings.ts';

export const readScript = (name: string): Promise<string> =>
  readFile(new URL(`degrade/${name}`, import.meta.url), 'utf8');

/** Returns the arguments of `docker run` for a condition of `degrade/condition.sh` on a machine. */
export async function conditionArguments(
  node: string,
  ms: number,
  name: string,
  args: readonly string[],
): Promise<string[]> {
  const machine = `container:${await mustExist(node)}`;
  return [
    ...['--label', `${label}=condition`, ...nestingOptions()],
    ...['--network', machine, '--pid', machine],
    ...['--cgroupns', 'host', '--volume', '/sys/fs/cgroup:/sys/fs/cgroup:rw'],
    ...['--entrypoint', 'sh', images.machine, '-c', await readScript('condition.sh'), 'sh'],
    ...[name, `${ms / 1_000}`, ...args],
  ];
}

/** Runs a condition on a machine, and returns its output. */
async function applyCondition(
  node: string,
  ms: number,
  name: string,
  { args = [], ...options }: { args?: string[]; signal?: AbortSignal } = {},
): Promise<string> {
  return docker(['run', '--rm', ...(await conditionArguments(node, ms, name, args))], options);
}

/**
 * Stops all processes of a machine, as a provider does to migrate a VM. Its kernel still accepts
 * connections and data, unless `isSilent` is set. Containers that were frozen before stay frozen.
 * `lab.exec` fails on a paused machine.
 */
export async function pauseMachine(
  node: string,
  ms: number,
  options: { isSilent?: boolean } = {},
): Promise<void> {
  await applyCondition(node, ms, options.isSilent ? 'pause_silently' : 'pause');
}

/** Limits a machine to half a core, for which eight busy loops compete like containers. */
export async function starveCpu(node: string, ms: number): Promise<void> {
  await applyCondition(node, ms, 'starve_cpu');
}

/**
 * Runs a machine's share of the busy loops with which `nodes` machines keep the host's load at
 * `load`. The loops rest while other work causes that load.
 */
export async function raiseLoad(
  node: string,
  ms: number,
  { load, nodes, signal }: { load: number; nodes: number; signal: AbortSignal },
): Promise<void> {
  await applyCondition(node, ms, 'raise_load', { args: [`${Math.ceil(load / nodes)}`, `${load}`], signal });
}

/**
 * Limits a machine's memory, and repeatedly fills it until the OOM killer acts. Returns the number
 * of processes that it has killed.
 */
export async function exhaustMemory(node: string, ms: number): Promise<number> {
  return Number(await applyCondition(node, ms, 'exhaust_memory'));
}

/** Blocks all writes to a machine's volume store. */
export async function stallDisk(node: string, ms: number): Promise<void> {
  await applyCondition(node, ms, 'stall_disk');
}

/** Gives all machines a round trip of 30 to 50 ms to each other, and drops 1% of those packets. */
export async function degradeNetwork(ms: number): Promise<void> {
  const machines = await containersLabelled(`${label}=machine`);
  const addresses = (await Promise.all(machines.map(addressOf))).join(',');
  const script = await readScript('delay.pl');
  const nodes = machines.map((machine) => machine.replace(names.machine(''), ''));
  await Promise.all(
    nodes.map((node) => applyCondition(node, ms, 'delay_packets', { args: [addresses, script] })),
  );
}

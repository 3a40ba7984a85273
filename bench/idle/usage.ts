import { mustExec } from '../../lab/containers.ts';
import * as lab from '../../lab/lab.ts';
import { names } from '../../lab/settings.ts';
import { probes, waitFor } from '../../lab/stack.ts';
import { sleepOrThrow } from '../../src/lib/sleep.ts';

/** The containers of a node, without the prefix `covey-`. */
export const NODE_SERVICES = ['peer', 'consul', 'haproxy', 'caddy'] as const;

const TICKS_PER_SECOND = 100;
/** Memory is averaged, because it rises and falls with garbage collection. */
const MEMORY_SAMPLES = 6;

/** The average share of one core, and the average anonymous memory. */
export interface IdleUsage {
  cpuPercent: number;
  memoryMib: number;
}

/** Returns the process IDs of each of `NODE_SERVICES`, and then those of dockerd. */
async function listProcesses(node: string): Promise<string[][]> {
  const commands = [
    ...NODE_SERVICES.map((service) => ['docker', 'top', `covey-${service}`, '-eo', 'pid']),
    ['pidof', 'dockerd'],
  ];
  const outputs = await Promise.all(commands.map((argv) => mustExec(names.machine(node), argv)));
  return outputs.map((output) => output.match(/\d+/g) ?? []);
}

/** Reads `/proc` directly, because a call to the node's Docker would be measured too. */
async function readCounters(node: string, listed: readonly string[][]) {
  // A reload replaces HAProxy's worker, so each container's processes are listed again.
  const inContainer = async (pid = '') =>
    (await mustExec(names.machine(node), ['pgrep', '--ns', pid, '--nslist', 'mnt'])).trim().split('\n');
  const groups = await Promise.all(
    listed.map((pids, index) => (index < NODE_SERVICES.length ? inContainer(pids[0]) : pids)),
  );
  const files = groups.flat().flatMap((pid) => [`/proc/${pid}/stat`, `/proc/${pid}/status`]);
  // The exit status is ignored: a child may have exited, and its parent then has its CPU time.
  const { stdout } = await lab.exec(node, ['grep', '-H', '', ...files]);
  const valueAfter = (prefix: string) => new RegExp(`^/proc/${prefix}(.*)`, 'm').exec(stdout)?.[1];
  return groups.map((pids) => {
    const stats = pids.flatMap((pid) => valueAfter(`${pid}/stat:.*\\) `) ?? []);
    if (stats.length === 0) throw new Error(`A service on ${node} has stopped during the measurement.`);
    return {
      // The user and system time of the process and of its finished children.
      ticks: sum(stats.flatMap((stat) => stat.split(' ').slice(11, 15).map(Number))),
      kib: sum(pids.map((pid) => Number.parseInt(valueAfter(`${pid}/status:RssAnon:`) ?? '0', 10))),
    };
  });
}

export const sum = (values: readonly number[]): number => values.reduce((total, each) => total + each, 0);

/** Returns the usage of each of `NODE_SERVICES`, and then that of dockerd. */
export async function measureIdleUsage(
  node: string,
  seconds: number,
  signal: AbortSignal,
): Promise<IdleUsage[]> {
  const groups = await listProcesses(node);
  const first = await readCounters(node, groups);
  const startedAt = performance.now();
  const samples: (typeof first)[] = [];
  while (samples.length < MEMORY_SAMPLES) {
    await sleepOrThrow((seconds * 1000) / MEMORY_SAMPLES, signal); // The measured period.
    samples.push(await readCounters(node, groups));
  }
  const elapsedTicks = ((performance.now() - startedAt) / 1000) * TICKS_PER_SECOND;
  return first.map(({ ticks }, group) => ({
    cpuPercent: (100 * ((samples.at(-1)?.[group]?.ticks ?? Number.NaN) - ticks)) / elapsedTicks,
    memoryMib: sum(samples.map((sample) => sample[group]?.kib ?? Number.NaN)) / samples.length / 1024,
  }));
}

/** Makes the result independent of the load and the scrapes of earlier tests in the lab. */
export async function restartServices(nodes: readonly string[], signal: AbortSignal): Promise<void> {
  const containers = NODE_SERVICES.map((service) => `covey-${service}`).toReversed();
  await Promise.all(nodes.map((node) => mustExec(names.machine(node), ['docker', 'restart', ...containers])));
  for (const [service, probe] of Object.entries(probes(nodes)))
    await Promise.all(nodes.map((node) => waitFor(node, service, probe, signal)));
}

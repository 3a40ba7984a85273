import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../src/lib/command.ts';
import { startSshd } from '../../test/support/sshd.ts';
import type { Cleanup } from '../routes/cleanup.ts';
import { median } from '../statistics.ts';
import type { Stage } from './data.ts';
import type { BenchNetwork } from './network.ts';
import { startSide } from './side-process.ts';
import { cpuSeconds, type SideReport, type SideUsage } from './sides.ts';

/** One round of one method: the seconds for the full copy and for the median increment. */
export interface Sample {
  full: number;
  increment?: number;
  /**
   * The CPU seconds of both sides for the full copy, without kernel threads and the ssh server. Not
   * set for images, which the Docker daemons send.
   */
  cpu?: number;
  /** The same for the average increment. */
  incrementCpu?: number;
  /** Only for covey's method: the bytes sent, and the peak memory of each side in MiB. */
  details?: { bytes: [full: number, increment: number]; sending?: number; receiving: number };
}

export interface TransferMethod {
  name: 'pipe' | 'ssh' | 'tcp' | 'handoff';
  measure(stage: Stage, signal: AbortSignal): Promise<Sample>;
}

/** The baseline: `btrfs send | btrfs receive` on one machine. */
export function pipe(): TransferMethod {
  return {
    name: 'pipe',
    measure: (stage, signal) =>
      timed(stage, async (snapshot, parent) => {
        // The shell creates the pipe, so that the data does not pass through this process.
        const script = 'to=$1; shift; btrfs "$@" | btrfs receive -q "$to" && btrfs filesystem sync "$to"';
        const args = sendArgs(stage, snapshot, parent);
        await runCommand('bash', ['-c', script, 'pipe', await target(stage), ...args], { signal });
      }),
  };
}

/**
 * The same pipe through ssh with default settings, to a private server. Returns undefined if sshd
 * is not installed.
 */
export async function ssh(directory: string, cleanup: Cleanup): Promise<TransferMethod | undefined> {
  const server = await startSshd(directory);
  if (!server) return undefined;
  cleanup.add(server.stop);
  const remoteCommand = 'btrfs receive -q $to && btrfs filesystem sync $to';
  const script = `to=$1 config=$2; shift 2; btrfs "$@" | ssh -F "$config" bench "${remoteCommand}"`;
  return {
    name: 'ssh',
    measure: (stage, signal) =>
      timed(stage, async (snapshot, parent) => {
        const args = [await target(stage), server.config, ...sendArgs(stage, snapshot, parent)];
        await runCommand('bash', ['-c', script, 'ssh', ...args], { signal });
      }),
  };
}

/** The real rate of a link: the same number of bytes over plain TCP, from memory to memory. */
export function tcp(network: BenchNetwork, bytes: number): TransferMethod {
  return {
    name: 'tcp',
    async measure(_stage, signal) {
      await using receiver = startSide(network.receiver, ['receive-tcp', network.host], signal);
      const port = await receiver.read<number>();
      await using sender = startSide(
        network.sender,
        ['send-tcp', network.host, `${port}`, `${bytes}`],
        signal,
      );
      return { full: await sender.read<number>() };
    },
  };
}

/** covey's method, with one process per peer. */
export function handoff(network: BenchNetwork): TransferMethod {
  return {
    name: 'handoff',
    async measure({ directory, snapshots }, signal) {
      for (const state of ['state-a', 'state-b'])
        await rm(join(directory, state), { recursive: true, force: true });
      await using receiver = startSide(network.receiver, ['receive', directory, network.host], signal);
      const port = await receiver.read<number>();
      await using sender = startSide(network.sender, ['send', directory, network.host, `${port}`], signal);
      const reports: SideReport[] = [];
      const memory = { sending: 0, receiving: 0 };
      for (const snapshot of snapshots) {
        const sent = await sender.call<SideReport>(snapshot);
        const received = await receiver.call<SideUsage>('');
        reports.push({ ...sent, cpu: sent.cpu + received.cpu });
        [memory.sending, memory.receiving] = [sent.memory, received.memory];
      }
      const [full = 0, increment = 0] = reports.map(({ bytes }) => bytes);
      return { ...summarize(reports), details: { bytes: [full, increment], ...memory } };
    },
  };
}

type TransferCost = Pick<SideReport, 'seconds' | 'cpu'>;

/** Times the full and the incremental transfers. `transfer` performs one of them. */
async function timed(
  { snapshots }: Stage,
  transfer: (snapshot: string, parent: string | undefined) => Promise<void>,
): Promise<Sample> {
  const costs: TransferCost[] = [];
  for (const [index, snapshot] of snapshots.entries()) {
    const before = await cpuSeconds();
    const startedAt = performance.now();
    await transfer(snapshot, snapshots[index - 1]);
    costs.push({ seconds: (performance.now() - startedAt) / 1000, cpu: (await cpuSeconds()) - before });
  }
  return summarize(costs);
}

function summarize([full, ...increments]: TransferCost[]): Sample {
  if (!full) throw new Error('No transfer was measured.');
  return {
    full: full.seconds,
    cpu: full.cpu,
    increment: median(increments.map(({ seconds }) => seconds)),
    // The kernel reports CPU time in steps of 10 ms, which is too coarse for a median.
    incrementCpu: increments.reduce((sum, { cpu }) => sum + cpu, 0) / increments.length,
  };
}

function sendArgs({ directory }: Stage, snapshot: string, parent: string | undefined): string[] {
  const at = (name: string) => join(directory, 'a/snapshots', name);
  return ['send', '-q', ...(parent === undefined ? [] : ['-p', at(parent)]), at(snapshot)];
}

/** Creates and returns the directory that `btrfs receive` writes to. */
async function target({ directory }: Stage): Promise<string> {
  const to = join(directory, 'b/snapshots');
  await mkdir(to, { recursive: true });
  return to;
}

import { spawn } from 'node:child_process';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { runCommand } from '../../src/lib/command.ts';
import { startSshd } from '../../test/support/sshd.ts';
import type { Stage } from './data.ts';
import { cpuSeconds, type SideReport } from './sides.ts';

/** One round of one method: the seconds for the full copy and for the increment. */
export interface Sample {
  full: number;
  increment: number;
  /**
   * The CPU seconds of both sides for the full copy, without kernel threads and the ssh server. Not
   * set for images, which the Docker daemons send.
   */
  cpu?: number;
  /** Only for covey's method: the bytes sent, and the peak memory of each side in MiB. */
  details?: { bytes: [full: number, increment: number]; sending?: number; receiving: number };
}

export interface TransferMethod {
  name: 'pipe' | 'ssh' | 'handoff';
  measure(stage: Stage): Promise<Sample>;
  dispose?(): Promise<void>;
}

/** The baseline: `btrfs send | btrfs receive` on one machine. */
export function pipe(): TransferMethod {
  return {
    name: 'pipe',
    measure: (stage) =>
      timed(stage, async (snapshot, parent) => {
        // The shell creates the pipe, so that the data does not pass through this process.
        const script = 'to=$1; shift; btrfs "$@" | btrfs receive -q "$to"; btrfs filesystem sync "$to"';
        const args = sendArgs(stage, snapshot, parent);
        await runCommand('bash', ['-c', script, 'pipe', await target(stage), ...args]);
      }),
  };
}

/**
 * The same pipe through ssh with default settings, to a private server. Returns undefined if sshd
 * is not installed.
 */
export async function ssh(directory: string): Promise<TransferMethod | undefined> {
  const server = await startSshd(directory);
  if (!server) return undefined;
  const remoteCommand = 'btrfs receive -q $to && btrfs filesystem sync $to';
  const script = `to=$1 config=$2; shift 2; btrfs "$@" | ssh -F "$config" bench "${remoteCommand}"`;
  return {
    name: 'ssh',
    measure: (stage) =>
      timed(stage, async (snapshot, parent) => {
        const args = [await target(stage), server.config, ...sendArgs(stage, snapshot, parent)];
        await runCommand('bash', ['-c', script, 'ssh', ...args]);
      }),
    dispose: server.stop,
  };
}

/**
 * Returns the Node.js arguments that start one side like a peer (see the Dockerfile). The options
 * of this process are passed on.
 */
export const sideCommand = (program: string, ...args: string[]): string[] => [
  '--max-semi-space-size=1',
  ...process.execArgv,
  program,
  ...args,
];
export const sideEnvironment = { MALLOC_ARENA_MAX: '1' };

/** covey's method, with one process per peer. */
export function handoff(program: string, rate = 0): TransferMethod {
  return {
    name: 'handoff',
    async measure({ directory, snapshots }) {
      const receiver = spawn(process.execPath, sideCommand(program, 'receive', directory), {
        stdio: ['pipe', 'pipe', 'inherit'],
        env: { ...process.env, ...sideEnvironment },
      });
      const lines = createInterface({ input: receiver.stdout })[Symbol.asyncIterator]();
      const { value: port = '' } = await lines.next();
      const send = async (snapshot: string): Promise<SideReport> => {
        const { stdout } = await runCommand(
          process.execPath,
          sideCommand(program, 'send', directory, port, snapshot, `${rate}`),
          {
            env: sideEnvironment,
          },
        );
        return JSON.parse(stdout);
      };
      const receiverCpuSeconds = async () => {
        receiver.stdin.write('\n');
        return Number((await lines.next()).value);
      };
      const before = await receiverCpuSeconds();
      const full = await send(snapshots[0]);
      const cpu = full.cpu + (await receiverCpuSeconds()) - before;
      const increment = await send(snapshots[1]);
      receiver.stdin.end();
      const receiving = Number((await lines.next()).value);
      await rm(join(directory, 'state-a'), { recursive: true, force: true });
      return {
        full: full.seconds,
        increment: increment.seconds,
        cpu,
        details: {
          bytes: [full.bytes, increment.bytes],
          sending: Math.max(full.memory, increment.memory),
          receiving,
        },
      };
    },
  };
}

/** Times the full and the incremental transfer. `transfer` performs one of them. */
async function timed(
  { snapshots: [first, second] }: Stage,
  transfer: (snapshot: string, parent: string | undefined) => Promise<void>,
): Promise<Sample> {
  const clock = async (work: Promise<void>) => {
    const startedAt = performance.now();
    await work;
    return (performance.now() - startedAt) / 1000;
  };
  const before = await cpuSeconds();
  const full = await clock(transfer(first, undefined));
  const cpu = (await cpuSeconds()) - before;
  return { full, increment: await clock(transfer(second, first)), cpu };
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

import type { Readable, Writable } from 'node:stream';
import { commandFailure, lastLines } from '../../lib/command.ts';
import { abortError, CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { type CommandExit, launchCommand } from '../launcher.ts';
import { transferEnvironment } from './priority.ts';
import type { StreamVersion } from './stream-version.ts';

/** A running btrfs command. Abort its signal in the end, which stops it and closes the stream. */
export interface BtrfsProcess<S> {
  stream: S;
  /**
   * Settles when the process has exited. Errors: `failed` with its output, `refused` if the disk is
   * full, and the signal's reason.
   */
  done: Promise<void>;
}

/**
 * Starts `btrfs send` for a read-only snapshot, as an increment if `parent` is set. Its ioctl would
 * need a process too, which can be killed and can have a low priority.
 */
export function startBtrfsSend(
  snapshot: string,
  parent: string | null,
  version: StreamVersion,
  signal: AbortSignal,
): Promise<BtrfsProcess<Readable>> {
  const from = parent === null ? [] : ['-p', parent];
  const format = version === 1 ? [] : ['--proto', '2', '--compressed-data'];
  return startBtrfs(['send', '-q', ...format, ...from, snapshot], 'stdout', signal);
}

/**
 * Starts `btrfs receive` in `directory`. The command treats the end of its input as a complete
 * stream. If the stream is incomplete, abort `signal` before the input is closed.
 */
export const startBtrfsReceive = (directory: string, signal: AbortSignal): Promise<BtrfsProcess<Writable>> =>
  startBtrfs(['receive', '-q', directory], 'stdin', signal);

async function startBtrfs(args: readonly string[], streams: 'stdin' | 'stdout', signal: AbortSignal) {
  const label = `btrfs ${args[0]}`;
  const options = { streams, env: transferEnvironment(), label, signal };
  const { pipe, exit } = await launchCommand(['btrfs', ...args], options);
  const done = exit.then((result) => checkExit(result, label, signal));
  done.catch(() => undefined); // the caller awaits `done` only after it has used the stream
  return { stream: pipe, done };
}

function checkExit(exit: CommandExit, label: string, signal: AbortSignal): void {
  if (exit.exitCode === 0) return;
  if (signal.aborted) throw abortError(signal, label);
  const output = lastLines(exit.stderr);
  if (/no space left on device|disk quota exceeded/i.test(output)) {
    throw new CoveyError('refused', withOutput(`The volume store is full, so \`${label}\` failed.`, output), {
      hint: 'Free up space, for example by deleting old snapshots, and try again. See docs/guides/disk-space.md.',
    });
  }
  throw commandFailure(exit, label, output);
}

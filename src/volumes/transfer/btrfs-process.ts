import type { Readable, Writable } from 'node:stream';
import { execa, type Result } from 'execa';
import { assertCommandSucceeded, lastLines, streamSettings } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { transferEnvironment } from './priority.ts';
import type { StreamVersion } from './stream-version.ts';

/** A running btrfs command. */
export interface BtrfsProcess<S> {
  stream: S;
  /**
   * Settles when the process has exited. Errors: `failed` with its output, `refused` if the disk is
   * full, `unavailable` if btrfs-progs is missing, and the signal's reason.
   */
  done: Promise<void>;
}

/**
 * Starts `btrfs send` for a read-only snapshot, as an increment if `parent` is set. The process is
 * stopped when `signal` aborts.
 */
export function startBtrfsSend(
  snapshot: string,
  parent: string | null,
  version: StreamVersion,
  signal: AbortSignal,
): BtrfsProcess<Readable> {
  const from = parent === null ? [] : ['-p', parent];
  const format = version === 1 ? [] : ['--proto', '2', '--compressed-data'];
  return startReading(['send', '-q', ...format, ...from, snapshot], 'btrfs send', signal);
}

/**
 * Lists the extents of a snapshot that have `generation` or a newer one, one per line. The process
 * is stopped when `signal` aborts.
 */
export function startBtrfsFindNew(
  snapshot: string,
  generation: number,
  signal: AbortSignal,
): BtrfsProcess<Readable> {
  return startReading(['subvolume', 'find-new', snapshot, `${generation}`], 'btrfs find-new', signal);
}

function startReading(args: string[], label: string, signal: AbortSignal): BtrfsProcess<Readable> {
  const child = execa('btrfs', args, {
    ...streamSettings,
    env: transferEnvironment(),
    cancelSignal: signal,
    stdin: 'ignore',
    buffer: { stdout: false, stderr: true },
  });
  const done = child.then((result) => checkExit(result, label, signal));
  done.catch(() => undefined); // the caller awaits `done` only after it has read the stream
  return { stream: child.stdout, done };
}

/**
 * Starts `btrfs receive` in `directory`. The command treats the end of its input as a complete
 * stream. If the stream is incomplete, abort `signal` before the input is closed.
 */
export function startBtrfsReceive(directory: string, signal: AbortSignal): BtrfsProcess<Writable> {
  const child = execa('btrfs', ['receive', '-q', directory], {
    ...streamSettings,
    env: transferEnvironment(),
    cancelSignal: signal,
    stdin: 'pipe',
    stdout: 'ignore',
    buffer: { stderr: true },
  });
  return { stream: child.stdin, done: child.then((result) => checkExit(result, 'btrfs receive', signal)) };
}

function checkExit(
  result: Pick<Result, 'exitCode' | 'code' | 'signal' | 'stderr' | 'isCanceled'>,
  label: string,
  signal: AbortSignal,
): void {
  const output = lastLines(`${result.stderr ?? ''}`);
  const isFull = /no space left on device|disk quota exceeded/i.test(output);
  if (isFull && result.exitCode !== 0 && !result.isCanceled) {
    throw new CoveyError('refused', withOutput(`The volume store is full, so \`${label}\` failed.`, output), {
      hint: 'Free up space, for example by deleting old snapshots, and try again. See docs/guides/nodes.md, "Disk space".',
    });
  }
  assertCommandSucceeded(result, { file: 'btrfs', label, signal });
}

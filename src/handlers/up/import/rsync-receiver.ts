import type { ImportDataInput__Output as ImportDataInput } from '../../../generated/covey/v1/ImportDataInput.ts';
import { lastLines } from '../../../lib/command.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { withOutput } from '../../../lib/output-block.ts';
import {
  escapeWildcards,
  hasRsyncSucceeded,
  RSYNC_RECEIVER_OPTIONS,
  relayedRsyncClient,
  XATTR_FILTERS,
} from '../../../lib/rsync.ts';
import { runInVolumeSandbox, SANDBOX_VOLUME_PATH, type SandboxExit } from '../../../volumes/sandbox.ts';
import { type RequestReader, readDataMessages, unexpectedMessageError } from './request-stream.ts';
import { storeFullError } from './volume-space.ts';

export interface ReceivingVolume {
  volume: string;
  /** The volume's directory. */
  path: string;
  final: boolean;
  exclude: readonly string[];
}

/**
 * Gives each listed file an arbitrary mtime, so that rsync compares its contents. A file with several
 * names is unlinked instead: an update in place would also change the other names, which may no
 * longer be links on the old host.
 */
const INVALIDATE_PROGRAM = `$/ = "\\0";
my $device = (stat "${SANDBOX_VOLUME_PATH}")[0];
while (my $name = <STDIN>) {
  chomp $name;
  my $path = "${SANDBOX_VOLUME_PATH}/$name";
  my @status = lstat $path;
  next unless @status && -f _ && $status[0] == $device;
  ($status[3] > 1 ? unlink $path : utime time, 86413, $path) or die "$path: $!\\n";
}`;

/**
 * Reads the list of changed files, and then runs rsync against the caller's sender. Yields the input
 * for that sender, and returns the number of files that were copied or compared.
 * Errors: `invalid` for messages in the wrong order, `refused` if the disk is full, `failed`.
 */
export async function* receiveWithRsync(
  target: ReceivingVolume,
  requests: RequestReader<ImportDataInput>,
  signal: AbortSignal,
): AsyncGenerator<Buffer, number> {
  const { sparse } = yield* invalidateChangedFiles(target, requests, signal);
  const options = [
    ...RSYNC_RECEIVER_OPTIONS,
    ...(sparse ? ['--sparse'] : []),
    ...XATTR_FILTERS.map((rule) => `--filter=${rule}`),
    ...target.exclude.map((directory) => `--exclude=/${escapeWildcards(directory)}/*`),
    '--stats',
    '--no-human-readable',
  ];
  const exit = yield* runInVolumeSandbox(
    target.path,
    relayedRsyncClient(options, `${SANDBOX_VOLUME_PATH}/`),
    {
      input: (finished) => readDataMessages(requests, finished),
      signal,
    },
  );
  if (!hasRsyncSucceeded(exit, target.final)) throw receiveError(target, exit);
  return Number(/^Number of regular files transferred: (\d+)/m.exec(exit.errors)?.[1] ?? 0);
}

async function* invalidateChangedFiles(
  target: ReceivingVolume,
  requests: RequestReader<ImportDataInput>,
  signal: AbortSignal,
): AsyncGenerator<Buffer, { sparse: boolean }> {
  let transfer: { sparse: boolean } | null | undefined;
  async function* changedPaths(finished: AbortSignal): AsyncGenerator<Buffer> {
    let message = await requests.next(finished);
    for (; message?.changedPaths; message = await requests.next(finished)) yield message.changedPaths;
    transfer = message?.transfer;
  }
  const argv = ['perl', '-e', INVALIDATE_PROGRAM];
  const exit = yield* runInVolumeSandbox(target.path, argv, { input: changedPaths, signal });
  if (exit.exitCode !== 0) throw receiveError(target, exit);
  if (!transfer) throw unexpectedMessageError('transfer');
  return transfer;
}

function receiveError({ volume }: ReceivingVolume, { errors }: SandboxExit): CoveyError {
  if (/No space left on device|Disk quota exceeded/.test(errors)) return storeFullError(volume);
  const withoutStatistics = errors.replace(/^Number of files: [\s\S]*?^total size is .*$/m, '');
  const message = withOutput(`Cannot copy the data into volume ${volume}.`, lastLines(withoutStatistics));
  return new CoveyError('failed', message, {
    hint: 'Run the command again to resume the import. The data that was copied so far is kept.',
  });
}

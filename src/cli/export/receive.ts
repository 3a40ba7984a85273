// Copies the files, snapshots and images of an app into the directory of an export.
import { posix } from 'node:path';
import { isWithin } from '../../app/export/layout.ts';
import type { ExportDataInput } from '../../generated/covey/v1/ExportDataInput.ts';
import type { ExportDataStart } from '../../generated/covey/v1/ExportDataStart.ts';
import { lastLines } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import {
  escapeWildcards,
  RSYNC_RECEIVER_OPTIONS,
  relayedRsyncClient,
  XATTR_FILTERS,
} from '../../lib/rsync.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { holdOutput, waitForRemoteExit } from '../import/copy/remote-process.ts';
import type { CliSession } from '../session.ts';
import type { Destination } from './destination.ts';

interface Transfer {
  session: CliSession;
  destination: Destination;
}

/** Connects a command in the destination to `ExportData`. Returns the number of bytes that it has received. */
async function relay(
  { session: { connection, signal }, destination }: Transfer,
  start: ExportDataStart,
  { script, args, to }: { script: string; args: readonly string[]; to: string },
): Promise<number> {
  const finished = new AbortController();
  const receiver = destination.spawn(script, args, AbortSignal.any([signal, finished.signal]));
  const output = holdOutput(receiver);
  async function* requests(): AsyncGenerator<ExportDataInput> {
    yield { start };
    for await (const data of output) yield { data };
  }
  let bytes = 0;
  let failure: CoveyError | undefined;
  try {
    for await (const { data } of connection.exchange(clusterMethods.ExportData, requests, { signal })) {
      bytes += data.length;
      // A failed write means that the receiver has exited, which its status reports.
      if (!receiver.stdin.write(data) && !(await drained(receiver.stdin))) break;
    }
  } catch (thrown) {
    failure = asCoveyError(thrown);
    // An image must not be completed with the end of its input.
    if (start.image) finished.abort();
  }
  receiver.stdin.end();
  const { exitCode, errors } = await waitForRemoteExit(receiver);
  // If the receiver fails first, the sender only reports that the stream has ended.
  if (failure && (failure.code !== 'failed' || exitCode === 0 || start.image)) throw failure;
  if (exitCode === 0) return bytes;
  const message = `Cannot write ${to} in ${destination.name}.`;
  throw new CoveyError(
    'failed',
    withOutput(message, lastLines([errors, failure?.message].join('\n').trim())),
    {
      hint: 'Run the command again. It sends only what is missing.',
    },
  );
}

/** Resolves to false if the stream closes first. */
function drained(stream: NodeJS.WritableStream & { destroyed: boolean }): Promise<boolean> {
  if (stream.destroyed) return Promise.resolve(false);
  return new Promise((resolve) => {
    const settle = () => {
      stream.off('drain', settle).off('close', settle);
      resolve(!stream.destroyed);
    };
    stream.on('drain', settle).on('close', settle);
  });
}

interface DirectoryCopy {
  start: ExportDataStart;
  to: string;
  /** If set, only the names that start with this are copied. */
  file?: string | undefined;
  /** The paths that this copy neither writes nor deletes. Like `to`, they are relative to the export. */
  others: readonly string[];
}

/** Makes a directory equal to the release or to a part of a snapshot. Returns the bytes that were sent. */
export function receiveDirectory(
  transfer: Transfer,
  { start, to, file, others }: DirectoryCopy,
): Promise<number> {
  const nested = others
    .filter((path) => path !== to && isWithin(to, path))
    .map((path) => posix.relative(`/${to}`, `/${path}`));
  const rules = [
    ...XATTR_FILTERS,
    ...(file === undefined
      ? []
      : [...['', '-wal', '-journal'].map((end) => `+ /${patternOf(file)}${end}`), '- *']),
    ...nested.map((path) => `- /${patternOf(path)}`),
  ];
  // A change within the second of the last export has another time only in its nanoseconds.
  const options = [
    ...RSYNC_RECEIVER_OPTIONS,
    '--sparse',
    '--modify-window=-1',
    ...rules.map((rule) => `--filter=${rule}`),
  ];
  // Neither the directory of a single file nor the release says who may enter the destination.
  const keepsAccess = file !== undefined || !start.snapshot;
  const script = `to=$1; shift; inside "$to"; mkdir -p -- "$to"; owner=$(stat -c %u:%g -- "$to"); mode=$(stat -c %a -- "$to")
"$@"${keepsAccess ? '; chown "$owner" -- "$to"; chmod "$mode" -- "$to"' : ''}`;
  return relay(transfer, start, { script, args: [to, ...relayedRsyncClient(options, `./${to}/`)], to });
}

/** rsync reads a backslash as an escape only in a pattern that has a wildcard. */
const patternOf = (path: string): string => (/[*?[]/.test(path) ? escapeWildcards(path) : path);

/** Writes the files of an image, unless the directory has them. Returns the bytes that were sent. */
export async function receiveImage(transfer: Transfer, start: ExportDataStart, to: string): Promise<number> {
  const { destination } = transfer;
  const label = `Writing ${to}`;
  const found = await destination.run('inside "$1/id"; [ ! -f "$1/id" ] || cat -- "$1/id"', [to], { label });
  if (found.trim() === start.image) return 0;
  const script = 'inside "$1"; mkdir -p -- "$1"; rm -f -- "$1/id" "$1/rootfs.tar"; cat > "$1/rootfs.tar"';
  const bytes = await relay(transfer, start, { script, args: [to], to });
  await destination.run('cat > "$1/id"', [to], { label, input: `${start.image}\n` });
  return bytes;
}

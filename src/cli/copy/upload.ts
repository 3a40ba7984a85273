import { lstat, realpath } from 'node:fs/promises';
import type { CopyInInput } from '../../generated/covey/v1/CopyInInput.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { demandsDirectory, sourceNameOf } from '../../lib/file-copy/destination.ts';
import type { TreeRoot } from '../../lib/file-copy/directory.ts';
import { toByteString } from '../../lib/file-copy/entries.ts';
import { describeFileError } from '../../lib/file-copy/file-errors.ts';
import { treeToMessages } from '../../lib/file-copy/messages.ts';
import { measureTree, readTree } from '../../lib/file-copy/read-tree.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';
import type { DownloadOptions } from './download.ts';
import { openLocalRoot } from './local-path.ts';
import type { AppLocation } from './locations.ts';
import type { CopyReporter, CopySummary } from './reporter.ts';

export interface UploadOptions extends DownloadOptions {
  chown?: string;
  force?: boolean;
}

/** Copies a local file or directory into an app. */
export async function uploadFiles(
  { connection, signal }: Pick<CliSession, 'connection' | 'signal'>,
  { local, remote }: { local: string; remote: AppLocation },
  options: UploadOptions,
  reporter: CopyReporter,
): Promise<CopySummary> {
  const shownAs = toByteString(local);
  await using source = await openSource(local, options.followLink ?? false).catch((thrown: unknown) => {
    throw describeFileError(thrown, 'read', shownAs);
  });
  const totalBytes = await measureTree(source, { shownAs, signal });
  const start = {
    ...remote,
    sourceName: sourceNameOf(local),
    sourceIsDirectory: source.isDirectory,
    totalBytes,
    owner: options.chown ?? '',
    preserveOwners: options.archive ?? false,
    keepLinks: options.keepLinks ?? false,
    force: options.force ?? false,
  };
  let isComplete = false;
  async function* inputs(callEnded: AbortSignal): AsyncGenerator<CopyInInput, void> {
    yield { start };
    yield* treeToMessages(reporter.track(readTree(source, { shownAs, signal: callEnded }), totalBytes));
    isComplete = true;
  }

  let snapshot = '';
  try {
    for await (const output of connection.exchange(clusterMethods.CopyIn, inputs, { signal })) {
      if (output.warning) reporter.warn(output.warning);
      if (output.snapshot) {
        snapshot = output.snapshot;
        reporter.snapshot(remote.app, snapshot);
      }
      if (output.result) return { app: remote.app, direction: 'upload', ...output.result, snapshot };
    }
    throw new CoveyError('unavailable', 'The peer closed the connection before it confirmed the copy.');
  } catch (thrown) {
    throw explainInterruption(asCoveyError(thrown), remote.app, isComplete);
  }
}

async function openSource(
  path: string,
  followLink: boolean,
): Promise<TreeRoot & AsyncDisposable & { isDirectory: boolean }> {
  const resolved = followLink || demandsDirectory(path) ? await realpath(path) : path;
  // With a trailing slash, this fails for a file.
  const stats = await lstat(demandsDirectory(path) ? `${resolved}/` : resolved);
  return { ...(await openLocalRoot(resolved)), isDirectory: stats.isDirectory() };
}

/** The master finishes a copy of which it has received everything, even without the client. */
function explainInterruption(error: CoveyError, app: string, isComplete: boolean): CoveyError {
  if (!['cancelled', 'unavailable', 'timeout'].includes(error.code)) return error;
  // The master has already reported the outcome.
  if (error.reason === 'copy-incomplete') return error;
  const state = isComplete ? 'The copy may have been completed.' : 'No file was changed.';
  const hint = isComplete ? `Run \`covey app history ${app}\` to see the outcome.` : 'Run the command again.';
  return new CoveyError(error.code, joinSentences([error.message, state]), {
    cause: error,
    hint: isComplete ? hint : (error.hint ?? hint),
  });
}

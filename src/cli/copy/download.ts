import { lstat, realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';
import { chooseCopyTarget, demandsDirectory, sourceNameOf } from '../../lib/file-copy/destination.ts';
import { fileKindOf, inspectTreeFile } from '../../lib/file-copy/directory.ts';
import { byteStringToText, type TreeEntry, toByteString } from '../../lib/file-copy/entries.ts';
import { createEntryFilter } from '../../lib/file-copy/entry-rules.ts';
import { describeFileError } from '../../lib/file-copy/file-errors.ts';
import { installTree } from '../../lib/file-copy/install.ts';
import { messagesToTree } from '../../lib/file-copy/messages.ts';
import { countReplacedFiles, placeEntries } from '../../lib/file-copy/placement.ts';
import { stageTree } from '../../lib/file-copy/staging.ts';
import { ifExists } from '../../lib/files.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';
import { openLocalRoot } from './local-path.ts';
import type { AppLocation } from './locations.ts';
import type { CopyReporter, CopySummary } from './reporter.ts';

export interface DownloadOptions {
  archive?: boolean;
  followLink?: boolean;
  keepLinks?: boolean;
}

/**
 * Copies a file or directory out of an app. The peer is not trusted: only the typed paths determine
 * the destination, and nothing is written there until everything has arrived and is valid.
 */
export async function downloadFiles(
  { connection, signal }: Pick<CliSession, 'connection' | 'signal'>,
  { local, remote }: { local: string; remote: AppLocation },
  { archive = false, followLink = false, keepLinks = false }: DownloadOptions,
  reporter: CopyReporter,
): Promise<CopySummary> {
  const destination = await findDestination(local).catch((thrown: unknown) => {
    throw describeFileError(thrown, 'write', toByteString(local));
  });
  const filter = createEntryFilter({ keepLinks, shownAs: toByteString(remote.path), warn: reporter.warn });
  let target = '';
  const accepts = (entry: TreeEntry) => {
    if (entry.path === '') {
      const source = {
        name: toByteString(sourceNameOf(remote.path)),
        isDirectory: entry.kind === 'DIRECTORY',
      };
      target = chooseCopyTarget(source, destination);
    }
    return filter.accepts(entry);
  };

  const outputs = connection.stream(
    clusterMethods.CopyOut,
    { ...remote, followLink },
    { signal, idle: 'never' },
  );
  await using _call = { [Symbol.asyncDispose]: async () => void (await outputs.return()) };
  const totalBytes = (await outputs.next()).value?.totalBytes ?? 0;
  const items = reporter.track(messagesToTree(readToEnd(outputs)), totalBytes);
  const path = byteStringToText(destination.path);
  const parent = destination.kind === 'DIRECTORY' ? path : dirname(path);
  await using tree = await stageTree(items, { parent, shownAs: destination.path, accepts });

  await using root = await openLocalRoot(byteStringToText(target));
  const place = () =>
    placeEntries(tree.entries(), {
      shownAs: target,
      ownership: 'preserve',
      inspect: (relative) => inspectTreeFile(root, relative),
    });
  const replaced = await countReplacedFiles(place()).catch((thrown: unknown) => {
    throw describeFileError(thrown, 'write', target);
  });
  await installTree(place(), { tree, root, shownAs: target, setsOwners: archive, signal });
  return {
    app: remote.app,
    direction: 'download',
    path: byteStringToText(target),
    files: tree.files,
    bytes: tree.bytes,
    replaced,
    skipped: filter.skipped(),
    volume: '',
    snapshot: '',
  };
}

/** Delays `end` until the call has finished, so that the peer does not record it as cancelled. */
async function* readToEnd<T extends { end?: boolean }>(outputs: AsyncIterable<T>): AsyncGenerator<T, void> {
  let last: T | undefined;
  for await (const output of outputs) {
    if (output.end) last = output;
    else yield output;
  }
  if (last) yield last;
}

/** Resolves the links in the typed destination. Its parent must exist. */
async function findDestination(typed: string): Promise<Parameters<typeof chooseCopyTarget>[1]> {
  const existing = await ifExists(realpath(typed));
  const mustBeDirectory = demandsDirectory(typed);
  if (existing !== undefined)
    return {
      path: toByteString(existing),
      kind: fileKindOf(await lstat(existing, { bigint: true })),
      mustBeDirectory,
    };
  const parent = await ifExists(realpath(dirname(typed)));
  if (parent === undefined)
    throw new CoveyError(
      'not-found',
      `The local directory ${JSON.stringify(dirname(typed))} does not exist.`,
      {
        hint: 'Create it first. Parent directories are not created.',
      },
    );
  return { path: toByteString(join(parent, basename(typed))), kind: undefined, mustBeDirectory };
}

import type { ImportDataInput } from '../../../generated/covey/v1/ImportDataInput.ts';
import { lastLines } from '../../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences, withOutput } from '../../../lib/output-block.ts';
import { hasRsyncSucceeded, RSYNC_SENDER_ARGUMENTS } from '../../../lib/rsync.ts';
import type { PeerConnection } from '../../../rpc/connection.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import type { RemoteHost } from '../remote.ts';
import {
  createChangeTracker,
  FILE_LISTING_FORMAT,
  type FileScan,
  type ListedFile,
  parseFileListing,
  type SourceFlush,
} from './file-changes.ts';
import type { HostReader } from './host-reader.ts';
import {
  holdOutput,
  isConnectionLost,
  type RemoteExit,
  remoteFailure,
  waitForRemoteExit,
} from './remote-process.ts';

/** A directory on the old host, and the volume that gets its contents. */
export interface CopiedPath {
  hostPath: string;
  /** The volume's full name. */
  volume: string;
  /** Directories in it, by relative path, whose contents go to volumes of their own. */
  exclude?: readonly string[] | undefined;
}

interface VolumeRound {
  reader: HostReader;
  final: boolean;
  /** Receives the size of each file that is about to be copied or compared. */
  onChangedFile(bytes: number): void;
  /** Receives the size of each part of the stream from the old host. */
  onTransfer(bytes: number): void;
  signal: AbortSignal;
}

/** Copies the directory once, and returns the number of files that were copied or compared. */
export type CopyVolume = (round: VolumeRound) => Promise<number>;

interface VolumeCopyDeps {
  host: RemoteHost;
  connection: Pick<PeerConnection, 'exchange'>;
  app: string;
}

/** Returns the function that copies a directory. It remembers which files are already exact. */
export function createVolumeCopy({ host, connection, app }: VolumeCopyDeps, path: CopiedPath): CopyVolume {
  const { hostPath, volume, exclude = [] } = path;
  const excludedPrefixes = exclude.map((directory) => Buffer.from(`${directory}/`).toString('latin1'));
  const tracker = createChangeTracker();
  let rootIdentity: string | undefined;

  async function flushSource({ reader, signal }: VolumeRound): Promise<SourceFlush> {
    const at = Number(await host.run(['date', '+%s'], { signal }));
    const isHostWide = tracker.needsHostWideFlush();
    const sync = isHostWide ? ['sync'] : ['sync', '-f', reader.pathOf(hostPath)];
    await host.run(reader.command(sync), { signal, label: `Flushing ${hostPath}` });
    return { at, isHostWide };
  }

  /** Docker unmounts a network volume when its containers stop, which leaves an empty directory. */
  function assertSameDirectory({ device, inode }: ListedFile): void {
    const identity = `${device} ${inode}`;
    rootIdentity ??= identity;
    if (identity === rootIdentity) return;
    throw new CoveyError(
      'failed',
      `${hostPath} on ${host.name} was replaced or unmounted during the import.`,
      {
        hint: 'Make sure that the directory has the data while the app is stopped, and run the command again.',
      },
    );
  }

  /** Yields the paths of the changed files, and then the message that starts the transfer. */
  async function* listChanges(scan: FileScan, round: VolumeRound): AsyncGenerator<ImportDataInput> {
    const { reader, final, signal } = round;
    const argv = ['find', reader.pathOf(hostPath), '-printf', FILE_LISTING_FORMAT];
    const find = host.spawn(reader.command(argv), { signal });
    find.stdin.end();
    let hasRoot = false;
    let sparse = false;
    for await (const files of parseFileListing(holdOutput(find))) {
      const root = files.find((file) => file.path === '');
      if (root) assertSameDirectory(root);
      hasRoot ||= root !== undefined;
      const changed = files
        .filter((file) => !excludedPrefixes.some((prefix) => file.path.startsWith(prefix)))
        .filter((file) => scan.hasChanged(file));
      if (changed.length === 0) continue;
      sparse ||= changed.some(({ isSparse }) => isSparse);
      for (const { size } of changed) round.onChangedFile(size);
      yield { changedPaths: Buffer.from(changed.map((file) => `${file.path}\0`).join(''), 'latin1') };
    }
    const exit = await waitForRemoteExit(find);
    if (!hasRoot || !(exit.exitCode === 0 || (!final && hasOnlyVanishedFiles(exit))))
      throw remoteFailure(host, `list the files in ${hostPath}`, exit, signal);
    yield { transfer: { sparse } };
  }

  async function transfer(scan: FileScan, round: VolumeRound): Promise<number> {
    const { reader, final, signal } = round;
    const argv = ['rsync', ...RSYNC_SENDER_ARGUMENTS, '.', reader.pathOf(hostPath)];
    // The sender starts during the listing, and reads nothing until the receiver greets it.
    const sender = host.spawn(reader.command(argv), { signal });
    const output = holdOutput(sender);
    const senderFailure = (exit: RemoteExit) => remoteFailure(host, `read ${hostPath}`, exit, signal);
    let senderExit: RemoteExit | undefined;

    async function* requests(): AsyncGenerator<ImportDataInput> {
      yield { start: { app, volume, final, exclude: [...exclude] } };
      yield* listChanges(scan, round);
      for await (const data of output) {
        // The sender's buffered output may arrive after the round has failed, and is not progress.
        signal.throwIfAborted();
        round.onTransfer(data.length);
        yield { data };
      }
      senderExit = await waitForRemoteExit(sender);
      if (isConnectionLost(senderExit)) throw senderFailure(senderExit);
    }

    let files: number | undefined;
    try {
      for await (const response of connection.exchange(clusterMethods.ImportData, requests, { signal })) {
        if (response.output === 'files') files = response.files;
        // A failed write means that the sender has exited, which its status reports.
        else if (response.data) await new Promise((resolve) => sender.stdin.write(response.data, resolve));
      }
    } catch (thrown) {
      throw withSenderErrors(asCoveyError(thrown), senderExit);
    }
    if (files === undefined)
      throw new CoveyError('failed', `The cluster did not confirm the copy of volume ${volume}.`);
    const exit = await waitForRemoteExit(sender);
    if (!hasRsyncSucceeded(exit, final)) throw senderFailure(exit);
    return files;
  }

  /** If the sender fails, the receiver only reports that the stream has ended. */
  function withSenderErrors(error: CoveyError, exit: RemoteExit | undefined): CoveyError {
    if (error.code !== 'failed' || !exit?.errors.trim()) return error;
    const sender = withOutput(`rsync on ${host.name} reported errors.`, lastLines(exit.errors));
    return new CoveyError('failed', joinSentences([error.message, sender]), { cause: error });
  }

  return async (round) => {
    const scan = tracker.scan(round.final ? undefined : await flushSource(round));
    const finished = new AbortController();
    try {
      const files = await transfer(scan, {
        ...round,
        signal: AbortSignal.any([round.signal, finished.signal]),
      });
      scan.commit();
      return files;
    } finally {
      finished.abort();
    }
  };
}

function hasOnlyVanishedFiles({ exitCode, errors }: RemoteExit): boolean {
  const messages = errors.split('\n').filter((line) => line.startsWith('find: '));
  const isVanished = (line: string) => /(No such file or directory|Not a directory)$/.test(line);
  return exitCode === 1 && messages.length > 0 && messages.every(isVanished);
}

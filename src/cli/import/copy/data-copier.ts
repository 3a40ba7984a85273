import { mapInParallel } from '../../../lib/parallel.ts';
import { DATA_COPY_PROGRAMS } from '../../../lib/program-archive.ts';
import type { PeerConnection } from '../../../rpc/connection.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import type { RemoteHost } from '../remote.ts';
import { createRootReader, type HostReader, startContainerReader } from './host-reader.ts';
import { checkCopyTools } from './host-tools.ts';
import { type CopiedPath, type CopyVolume, createVolumeCopy } from './volume-copy.ts';

interface CopyProgress {
  /** The bytes that the old host has sent in this round. */
  bytes: number;
  /** The size of the changed files that were found so far. Only their differences are sent. */
  totalBytes: number;
}

interface CopyRoundOptions {
  /** True if the old app is stopped. The copy is then exact, and every error is fatal. */
  final: boolean;
  /** Is called for each part of the stream, so the caller must limit how often it prints. */
  onProgress?: ((progress: CopyProgress) => void) | undefined;
  signal: AbortSignal;
}

interface CopyRoundResult {
  bytes: number;
  /** The number of files that were copied or compared. */
  files: number;
  elapsedMs: number;
}

export interface DataCopier {
  /**
   * Makes the volumes equal to the directories, and flushes them to disk. The first round of a copier
   * compares all files, and later ones only those that have changed since the previous round began.
   * The app's lock is free when it resolves. Errors: `unavailable` if a connection breaks, after which
   * the round may be repeated; `locked`, `refused`, `failed`.
   */
  copyRound(paths: readonly CopiedPath[], options: CopyRoundOptions): Promise<CopyRoundResult>;
  /** Removes the temporary container and image from the old host, if there are any. */
  close(): Promise<void>;
}

/** Each volume uses two SSH sessions and the container one. sshd allows 10 per connection. */
const MAX_PARALLEL_VOLUMES = 4;

/**
 * Prepares to copy data into the volumes of an app that is being imported.
 * @throws CoveyError `refused` if the old host has no rsync and cannot run the cluster's
 */
export async function createDataCopier({
  host,
  session: { connection, signal: sessionSignal },
  app,
}: {
  host: RemoteHost;
  session: { connection: Pick<PeerConnection, 'exchange' | 'stream'>; signal: AbortSignal };
  app: string;
}): Promise<DataCopier> {
  const { access, hasCopyPrograms, architecture } = await checkCopyTools(host, sessionSignal);
  const programs = hasCopyPrograms
    ? { names: DATA_COPY_PROGRAMS }
    : { archive: await downloadPrograms(connection, { app, architecture }, sessionSignal) };
  const copies = new Map<string, CopyVolume>();
  let reader = hasCopyPrograms && access !== 'container' ? createRootReader(access) : undefined;

  async function readerFor(paths: readonly CopiedPath[], signal: AbortSignal): Promise<HostReader> {
    const directories = paths.map(({ hostPath }) => hostPath);
    if (reader && directories.every(reader.canRead)) return reader;
    await reader?.close();
    reader = await startContainerReader(host, { directories, programs }, signal);
    return reader;
  }

  function copyOf(path: CopiedPath): CopyVolume {
    const key = JSON.stringify([path.hostPath, path.volume, path.exclude]);
    const copy = copies.get(key) ?? createVolumeCopy({ host, connection, app }, path);
    copies.set(key, copy);
    return copy;
  }

  return {
    async copyRound(paths, { final, onProgress, signal }) {
      if (paths.length === 0) return { bytes: 0, files: 0, elapsedMs: 0 };
      const startedAt = performance.now();
      const progress = { bytes: 0, totalBytes: 0 };
      const round = {
        reader: await readerFor(paths, signal),
        final,
        onChangedFile: (bytes: number) => {
          progress.totalBytes += bytes;
        },
        onTransfer: (bytes: number) => {
          progress.bytes += bytes;
          onProgress?.({ ...progress });
        },
      };
      let files = 0;
      await mapInParallel(paths, MAX_PARALLEL_VOLUMES, async (path, failed) => {
        const copied = await copyOf(path)({ ...round, signal: AbortSignal.any([signal, failed]) });
        files += copied;
      });
      return { bytes: progress.bytes, files, elapsedMs: Math.round(performance.now() - startedAt) };
    },
    close: async () => await reader?.close(),
  };
}

async function downloadPrograms(
  connection: Pick<PeerConnection, 'stream'>,
  request: { app: string; architecture: string },
  signal: AbortSignal,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const { data } of connection.stream(clusterMethods.ImportTools, request, { signal }))
    chunks.push(data);
  return Buffer.concat(chunks);
}

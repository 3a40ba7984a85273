import type { FileEntry__Output as FileEntry } from '../../generated/covey/v1/FileEntry.ts';
import type { FilesRequest } from '../../generated/covey/v1/FilesRequest.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';

/** The entries of a directory on the master, or the content of a file. */
export interface RemotePath {
  entries: FileEntry[];
  content: Buffer;
}

/** Reads a path of a volume or of the running release. Returns undefined if it does not exist. */
export async function readRemotePath(
  { connection, signal }: CliSession,
  request: FilesRequest,
): Promise<RemotePath | undefined> {
  const entries: FileEntry[] = [];
  const chunks: Buffer[] = [];
  try {
    for await (const { entry, data } of connection.stream(clusterMethods.Files, request, { signal })) {
      if (entry) entries.push(entry);
      if (data) chunks.push(data);
    }
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'not-found') return undefined;
    throw thrown;
  }
  return { entries, content: Buffer.concat(chunks) };
}

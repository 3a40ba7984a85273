import type { ContainerPath__Output as ContainerPath } from '../../src/generated/covey/v1/ContainerPath.ts';
import type { FileEntry__Output as FileEntry } from '../../src/generated/covey/v1/FileEntry.ts';
import type { FilesRequest } from '../../src/generated/covey/v1/FilesRequest.ts';
import { ApiError, decodeBase64, streamApi } from '../api.ts';
import { formatSize } from '../format.ts';
import { locale, t } from '../i18n.ts';

interface FilesReply {
  entry?: FileEntry | null;
  /** A chunk of the file, in base64. */
  data?: string;
  containerPath?: ContainerPath | null;
}

/** The listing of a larger directory stops here, to limit the memory of the page. */
export const MAX_DIRECTORY_ENTRIES = 20_000;

const collator = new Intl.Collator(locale, { numeric: true });

/**
 * Returns the entries of a directory, sorted by name with the subdirectories first.
 * @param names selects only the entries with these names
 */
export async function listDirectory(
  request: FilesRequest,
  signal: AbortSignal,
  names?: ReadonlySet<string>,
): Promise<FileEntry[]> {
  const entries: FileEntry[] = [];
  for await (const { entry } of streamApi<FilesReply>('Files', request, signal)) {
    if (!entry)
      throw new ApiError({
        code: 'invalid',
        message: t('{} is not a directory.', request.path ?? ''),
        hint: '',
      });
    if (names?.has(entry.name) ?? true) entries.push(entry);
    if (entries.length === MAX_DIRECTORY_ENTRIES) break;
  }
  const rank = ({ kind }: FileEntry) => (kind === 'FOLDER' ? 0 : 1);
  return entries.sort((a, b) => rank(a) - rank(b) || collator.compare(a.name, b.name));
}

/** Returns the service and the path through which files are copied into a directory of a volume. */
export async function locateDirectory(request: FilesRequest, signal: AbortSignal): Promise<ContainerPath> {
  for await (const { containerPath } of streamApi<FilesReply>('Files', { ...request, locate: true }, signal))
    if (containerPath) return containerPath;
  throw new ApiError({
    code: 'refused',
    message: t('A node runs a version of covey that cannot receive uploads from the browser.'),
    hint: t('Upgrade the cluster, or use `covey cp FILE APP:SERVICE:PATH`.'),
  });
}

/** A download is collected in blobs of this size, which the browser may move to disk. */
const BLOB_BYTES = 16 * 1024 * 1024;

/** Returns the contents of a file whose size was `totalBytes` when it was listed. */
export async function fetchFile(
  request: FilesRequest,
  totalBytes: number,
  onProgress: (bytes: number) => void,
  signal: AbortSignal,
): Promise<Blob> {
  const parts: Blob[] = [];
  let pending: BlobPart[] = [];
  let [bytes, flushedBytes] = [0, 0];
  onProgress(0);
  for await (const { data } of streamApi<FilesReply>('Files', request, signal)) {
    const part = decodeBase64(data ?? '');
    pending.push(part);
    bytes += part.length;
    onProgress(bytes);
    if (bytes - flushedBytes < BLOB_BYTES) continue;
    parts.push(new Blob(pending));
    pending = [];
    flushedBytes = bytes;
  }
  // A node that shuts down closes its streams without an error, so check the size.
  if (bytes < totalBytes) {
    throw new ApiError({
      code: 'unavailable',
      message: t('The download is incomplete: received {} of {}.', formatSize(bytes), formatSize(totalBytes)),
      hint: t('Try again. The node may be shutting down, or the file may have been truncated.'),
    });
  }
  return new Blob([...parts, ...pending], { type: 'application/octet-stream' });
}

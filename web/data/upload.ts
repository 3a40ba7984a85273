import type { ContainerPath__Output as ContainerPath } from '../../src/generated/covey/v1/ContainerPath.ts';
import type { UiUploadMessage } from '../../src/ui/uploads.ts';
import { ApiError, streamApi } from '../api.ts';
import { t } from '../i18n.ts';

/** The size of one request. Reverse proxies commonly reject larger bodies. */
const CHUNK_BYTES = 1024 * 1024;

interface UploadOptions {
  onProgress: (bytes: number) => void;
  onWarning: (warning: string) => void;
  signal: AbortSignal;
}

/** Copies a file into a directory of a service. The file appears only once it is complete. */
export async function uploadFile(
  file: File,
  target: ContainerPath & { app: string; mode: number | undefined },
  options: UploadOptions,
): Promise<void> {
  const finished = new AbortController();
  const signal = AbortSignal.any([options.signal, finished.signal]);
  const request = { ...target, name: file.name, size: file.size };
  // If the server has closed the upload, its response below contains the cause.
  const onChunkError = (error: ApiError) => error.code === 'not-found' || finished.abort(error);
  try {
    for await (const { id, warning, result } of streamApi<UiUploadMessage>('upload', request, signal)) {
      if (id) sendChunks(id, file, { ...options, signal }).catch(onChunkError);
      if (warning) options.onWarning(warning);
      if (result) return;
    }
  } catch (thrown) {
    throw finished.signal.reason ?? thrown;
  } finally {
    finished.abort();
  }
  throw new ApiError({
    code: 'unavailable',
    message: t('The connection closed before the upload of {} was confirmed.', file.name),
    hint: t('Upload the file again.'),
  });
}

async function sendChunks(id: string, file: File, { onProgress, signal }: UploadOptions): Promise<void> {
  for (let offset = 0; offset < file.size; offset += CHUNK_BYTES) {
    // Reading the chunk first distinguishes an unreadable file from a lost connection.
    const chunk = new Blob([await file.slice(offset, offset + CHUNK_BYTES).arrayBuffer()]);
    // Reading the response to its end lets the browser reuse the connection.
    for await (const _ of streamApi(`upload-chunk?id=${id}&offset=${offset}`, chunk, signal))
      onProgress(offset + chunk.size);
  }
}

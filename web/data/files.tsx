import { useEffect, useRef, useState } from 'preact/hooks';
import type { FileEntry__Output as FileEntry } from '../../src/generated/covey/v1/FileEntry.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../src/generated/covey/v1/HeldSnapshot.ts';
import { ApiError, decodeBase64, streamApi } from '../api.ts';
import { formatDateTime, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { ErrorAlert } from '../ui/alert.tsx';

/** Returns the name of a volume as written in the compose file, without the project prefix. */
export const shortVolumeName = (volume: string) => volume.slice(volume.indexOf('_') + 1);

/**
 * The maximum number of entries that are shown for one directory. A longer list would not be
 * useful.
 */
const MAX_ENTRIES = 2_000;

interface FilesReply {
  entry?: FileEntry | null;
  /** A chunk of the file, in base64. */
  data?: string;
}

/** Lets the user browse and download the files of a volume or of one of its snapshots. */
export function FileBrowser({
  app,
  volume,
  snapshots,
  onClose,
}: {
  app: string;
  volume: string;
  snapshots: readonly HeldSnapshot[];
  onClose: () => void;
}) {
  const [snapshot, setSnapshot] = useState('');
  const [path, setPath] = useState<readonly string[]>([]);
  const [entries, setEntries] = useState<readonly FileEntry[]>();
  const [error, setError] = useState<ApiError>();
  const [progress, setProgress] = useState('');
  const directory = path.join('/');
  const box = useRef<HTMLElement>(null);
  // Move the focus here, because the panel opens far from the button that was pressed.
  useEffect(() => box.current?.focus(), []);
  useEffect(() => {
    const controller = new AbortController();
    setEntries(undefined);
    setError(undefined);
    const request = { app, volume, snapshot, path: directory };
    listDirectory(request, controller.signal).then(setEntries, (thrown: ApiError) => {
      if (!controller.signal.aborted) setError(thrown);
    });
    return () => controller.abort();
  }, [app, volume, snapshot, directory]);
  const download = async ({ name, size: totalBytes }: FileEntry) => {
    setError(undefined);
    const onProgress = (bytes: number) =>
      setProgress(`${name}: ${t('{} of {}', formatSize(bytes), formatSize(totalBytes))}`);
    try {
      save(
        name,
        await fetchFile({ app, volume, snapshot, path: [...path, name].join('/') }, totalBytes, onProgress),
      );
    } catch (thrown) {
      setError(thrown as ApiError);
    }
    setProgress('');
  };
  return (
    <section
      class="sheet files"
      ref={box}
      tabIndex={-1}
      aria-label={t('Files of {}', shortVolumeName(volume))}
    >
      <header class="title">
        <h2>{shortVolumeName(volume)}</h2>
        <label>
          {t('Point in time')}{' '}
          <select value={snapshot} onChange={({ currentTarget }) => setSnapshot(currentTarget.value)}>
            <option value="">{t('now')}</option>
            {snapshots.toReversed().map(({ name, at, mark }) => (
              <option key={name} value={name}>
                {formatDateTime(at)} {mark}
              </option>
            ))}
          </select>
        </label>
        <button type="button" onClick={onClose}>
          {t('Close')}
        </button>
      </header>
      <nav class="path" aria-label={t('Directory')}>
        {['', ...path].map((name, depth) => (
          <span key={path.slice(0, depth).join('/')}>
            <button type="button" onClick={() => setPath(path.slice(0, depth))}>
              {name || shortVolumeName(volume)}
            </button>
            {' / '}
          </span>
        ))}
      </nav>
      <ErrorAlert error={error} />
      <p role="status">{progress}</p>
      {entries?.length === 0 && <p class="soft">{t('This directory is empty.')}</p>}
      <table>
        <tbody>
          {entries?.slice(0, MAX_ENTRIES).map((entry) => (
            <tr key={entry.name}>
              <th scope="row">
                {entry.kind === 'FOLDER' ? (
                  <button type="button" onClick={() => setPath([...path, entry.name])}>
                    {entry.name}/
                  </button>
                ) : entry.kind === 'FILE' ? (
                  <button type="button" title={t('Download')} onClick={() => download(entry)}>
                    {entry.name}
                  </button>
                ) : (
                  entry.name
                )}
              </th>
              <td>
                {entry.kind === 'FILE' ? formatSize(entry.size) : entry.kind === 'LINK' ? t('link') : ''}
              </td>
              <td>{formatDateTime(entry.modifiedAt)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {entries && entries.length > MAX_ENTRIES && (
        <p class="soft">{t('{} more', entries.length - MAX_ENTRIES)}</p>
      )}
    </section>
  );
}

const collator = new Intl.Collator('en', { numeric: true });

/** Returns the entries of a directory, sorted by name with the subdirectories first. */
async function listDirectory(request: object, signal: AbortSignal): Promise<FileEntry[]> {
  const entries: FileEntry[] = [];
  for await (const { entry } of streamApi<FilesReply>('Files', request, signal))
    if (entry) entries.push(entry);
  const rank = ({ kind }: FileEntry) => (kind === 'FOLDER' ? 0 : 1);
  return entries.sort((a, b) => rank(a) - rank(b) || collator.compare(a.name, b.name));
}

/** A download is collected in blobs of this size, which the browser may move to disk. */
const BLOB_BYTES = 16 * 1024 * 1024;

async function fetchFile(
  request: object,
  totalBytes: number,
  onProgress: (bytes: number) => void,
): Promise<Blob> {
  const parts: Blob[] = [];
  let pending: BlobPart[] = [];
  let [bytes, flushedBytes] = [0, 0];
  onProgress(0);
  for await (const { data } of streamApi<FilesReply>('Files', request)) {
    const part = decodeBase64(data ?? '');
    pending.push(part);
    bytes += part.length;
    if (bytes - flushedBytes < BLOB_BYTES) continue;
    parts.push(new Blob(pending));
    pending = [];
    flushedBytes = bytes;
    onProgress(bytes);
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

/** Saves a file as a download, whatever its type, so that the browser never displays or runs it. */
function save(name: string, file: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  // The browser has read the file by then, and the URL would keep it in memory.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

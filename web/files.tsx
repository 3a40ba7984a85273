import { useEffect, useRef, useState } from 'preact/hooks';
import type { FileEntry__Output as FileEntry } from '../src/generated/covey/v1/FileEntry.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../src/generated/covey/v1/HeldSnapshot.ts';
import { bytesOf, Refusal, stream } from './api.ts';
import { t } from './say.ts';
import { Trouble } from './trouble.tsx';
import { moment, size } from './words.ts';

/** A volume as its compose file calls it. */
export const shortName = (volume: string) => volume.slice(volume.indexOf('_') + 1);

/** Entries of one folder that are shown: more helps nobody. */
const MOST = 2_000;

interface Answer {
  entry?: FileEntry | null;
  /** In base64. */
  data?: string;
}

/** What a volume of an app holds, or held: to look at and to take. */
export function Files({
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
  const [error, setError] = useState<Refusal>();
  const [taken, setTaken] = useState('');
  const place = path.join('/');
  const box = useRef<HTMLElement>(null);
  // It opens far from the button that was pressed.
  useEffect(() => box.current?.focus(), []);
  useEffect(() => {
    const ended = new AbortController();
    setEntries(undefined);
    setError(undefined);
    const request = { app, volume, snapshot, path: place };
    listed(request, ended.signal).then(setEntries, (thrown: Refusal) => {
      if (!ended.signal.aborted) setError(thrown);
    });
    return () => ended.abort();
  }, [app, volume, snapshot, place]);
  const take = async ({ name, size: whole }: FileEntry) => {
    setError(undefined);
    const told = (bytes: number) => setTaken(`${name}: ${t('{} of {}', size(bytes), size(whole))}`);
    try {
      save(name, await fetched({ app, volume, snapshot, path: [...path, name].join('/') }, whole, told));
    } catch (thrown) {
      setError(thrown as Refusal);
    }
    setTaken('');
  };
  return (
    <section class="sheet files" ref={box} tabIndex={-1} aria-label={t('Files of {}', shortName(volume))}>
      <header class="title">
        <h2>{shortName(volume)}</h2>
        <label>
          {t('Point in time')}{' '}
          <select value={snapshot} onChange={({ currentTarget }) => setSnapshot(currentTarget.value)}>
            <option value="">{t('now')}</option>
            {snapshots.toReversed().map(({ name, at, mark }) => (
              <option key={name} value={name}>
                {moment(at)} {mark}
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
              {name || shortName(volume)}
            </button>
            {' / '}
          </span>
        ))}
      </nav>
      <Trouble error={error} />
      <p role="status">{taken}</p>
      {entries?.length === 0 && <p class="soft">{t('This directory is empty.')}</p>}
      <table>
        <tbody>
          {entries?.slice(0, MOST).map((entry) => (
            <tr key={entry.name}>
              <th scope="row">
                {entry.kind === 'FOLDER' ? (
                  <button type="button" onClick={() => setPath([...path, entry.name])}>
                    {entry.name}/
                  </button>
                ) : entry.kind === 'FILE' ? (
                  <button type="button" title={t('Download')} onClick={() => take(entry)}>
                    {entry.name}
                  </button>
                ) : (
                  entry.name
                )}
              </th>
              <td>{entry.kind === 'FILE' ? size(entry.size) : entry.kind === 'LINK' ? t('link') : ''}</td>
              <td>{moment(entry.modifiedAt)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {entries && entries.length > MOST && <p class="soft">{t('{} more', entries.length - MOST)}</p>}
    </section>
  );
}

const names = new Intl.Collator('en', { numeric: true });

/** Folders first, by name. */
async function listed(request: object, signal: AbortSignal): Promise<FileEntry[]> {
  const found: FileEntry[] = [];
  for await (const { entry } of stream<Answer>('Files', request, signal)) if (entry) found.push(entry);
  const rank = ({ kind }: FileEntry) => (kind === 'FOLDER' ? 0 : 1);
  return found.sort((a, b) => rank(a) - rank(b) || names.compare(a.name, b.name));
}

/** Parts that a browser may put on its disk, in bytes. */
const PART = 16 * 1024 * 1024;

async function fetched(request: object, whole: number, told: (bytes: number) => void): Promise<Blob> {
  const parts: Blob[] = [];
  let fresh: BlobPart[] = [];
  let [bytes, kept] = [0, 0];
  told(0);
  for await (const { data } of stream<Answer>('Files', request)) {
    const part = bytesOf(data ?? '');
    fresh.push(part);
    bytes += part.length;
    if (bytes - kept < PART) continue;
    parts.push(new Blob(fresh));
    fresh = [];
    kept = bytes;
    told(bytes);
  }
  // A node that stops ends its answers well.
  if (bytes < whole) {
    throw new Refusal({
      code: 'unavailable',
      message: t('The download is incomplete: received {} of {}.', size(bytes), size(whole)),
      hint: t('Try again. The node may be shutting down, or the file may have been truncated.'),
    });
  }
  return new Blob([...parts, ...fresh], { type: 'application/octet-stream' });
}

/** It is handed to the browser as a download, whatever it is: nothing of it is shown or run. */
function save(name: string, file: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  // The browser has it by then; the address alone would hold it in memory.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

import { useEffect, useState } from 'preact/hooks';
import type { ContainerPath__Output as ContainerPath } from '../../src/generated/covey/v1/ContainerPath.ts';
import type { FileEntry__Output as FileEntry } from '../../src/generated/covey/v1/FileEntry.ts';
import { MAX_BROWSER_UPLOAD_BYTES } from '../../src/lib/input-rules.ts';
import { shellQuote } from '../../src/lib/shell-quote.ts';
import { formatCount, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert, ErrorAlert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { showToast } from '../ui/toast.tsx';
import { listDirectory, locateDirectory } from './files-api.ts';
import { type Transfer, TransferProgress } from './transfer.tsx';
import { uploadFile } from './upload.ts';

interface Props {
  directory: { app: string; volume: string; path: string };
  files: readonly File[];
  onClose: () => void;
}

/** Confirms an upload, and shows its progress. Closing the dialog cancels the upload. */
export function UploadDialog({ directory, files, onClose }: Props) {
  const { app } = directory;
  const { data, error, isLoading } = useFetchedOnce((signal) =>
    // The displayed listing may be stale or truncated.
    Promise.all([
      locateDirectory(directory, signal),
      listDirectory(directory, signal, new Set(files.map(({ name }) => name))),
    ]),
  );
  const [target, existing = []] = data ?? [];
  const { uploaded, transfer, uploadTo } = useUploads(app, files, existing);
  const existingOf = ({ name }: File) => existing.find((entry) => entry.name === name);
  const problemOf = (file: File) =>
    file.size > MAX_BROWSER_UPLOAD_BYTES
      ? t('Too large')
      : existingOf(file)?.kind === 'FOLDER' && t('A directory has this name');
  const badgeOf = (file: File) => {
    if (uploaded.includes(file)) return <Badge tone="ok">{t('Uploaded')}</Badge>;
    if (problemOf(file)) return <Badge tone="bad">{problemOf(file)}</Badge>;
    return existingOf(file) && <Badge tone="warn">{t('Already exists')}</Badge>;
  };
  const overwrites = existing.some(({ kind }) => kind !== 'FOLDER');
  return (
    <FormDialog
      title={t('Upload files')}
      description={t(
        'Each file may have up to {}. It appears only once it is complete. A replaced file keeps its permissions.',
        formatSize(MAX_BROWSER_UPLOAD_BYTES),
      )}
      command={target && files.map(({ name }) => copyCommandOf(name, app, target)).join('\n')}
      submitLabel={overwrites ? t('Overwrite') : t('Start the upload')}
      isDanger={overwrites}
      isLoading={isLoading}
      isIncomplete={!target || files.some(problemOf)}
      onSubmit={async () => target && uploadTo(target)}
      onClose={onClose}
    >
      <ul class="stack tight">
        {files.map((file) => (
          <li key={file.name} class="row">
            <b class="truncate">{file.name}</b>
            <small>{formatSize(file.size)}</small>
            {badgeOf(file)}
          </li>
        ))}
      </ul>
      {overwrites && (
        <Alert
          tone="warn"
          title={t('Existing files will be overwritten. covey takes a safety snapshot first.')}
        />
      )}
      {transfer && <TransferProgress {...transfer} />}
      <ErrorAlert error={error} />
    </FormDialog>
  );
}

const copyCommandOf = (name: string, app: string, { service, path }: ContainerPath) =>
  ['covey', 'cp', `./${name}`, `${app}:${service}:${path}/`].map(shellQuote).join(' ');

/** Uploads the files one at a time. A retry skips those that have arrived. */
function useUploads(app: string, files: readonly File[], existing: readonly FileEntry[]) {
  const [uploaded, setUploaded] = useState<readonly File[]>([]);
  const [transfer, setTransfer] = useState<Transfer>();
  const [closed] = useState(() => new AbortController());
  useEffect(() => () => closed.abort(), []);
  const uploadTo = async (target: ContainerPath) => {
    for (const file of files.filter((each) => !uploaded.includes(each))) {
      const onProgress = (bytes: number) => setTransfer({ name: file.name, size: file.size, bytes });
      const onWarning = (warning: string) => showToast(warning, 'warn');
      const mode = existing.find(({ name, kind }) => name === file.name && kind === 'FILE')?.mode;
      onProgress(0);
      await uploadFile(
        file,
        { app, ...target, mode },
        { onProgress, onWarning, signal: closed.signal },
      ).finally(() => setTransfer(undefined));
      setUploaded((all) => [...all, file]);
    }
    showToast(t('Uploaded {}.', formatCount(files.length, 'file')));
  };
  return { uploaded, transfer, uploadTo };
}

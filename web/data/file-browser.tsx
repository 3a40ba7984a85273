import { ChevronRight, Lock, RefreshCw } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { FileEntry__Output as FileEntry } from '../../src/generated/covey/v1/FileEntry.ts';
import type { FilesRequest } from '../../src/generated/covey/v1/FilesRequest.ts';
import { MAX_BROWSER_UPLOAD_BYTES } from '../../src/lib/input-rules.ts';
import { useUi } from '../context.ts';
import { formatNumber, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { FilterField } from '../ui/fields.tsx';
import { Icon } from '../ui/icon.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { type FileDownload, RunningDownload } from './download.tsx';
import { UploadButton, useFileDrop } from './file-picker.tsx';
import { FileTable } from './file-table.tsx';
import { listDirectory, MAX_DIRECTORY_ENTRIES } from './files-api.ts';
import { UploadDialog } from './upload-dialog.tsx';
import { shortVolumeName } from './volume-name.ts';

interface Props {
  source: FilesRequest & { app: string; volume: string };
  path: readonly string[];
  /** The page from which the browser was opened. */
  parent: { title: string; href: string };
  linkOf: (directory: readonly string[]) => string;
  /** The controls that select the source. */
  children: ComponentChildren;
}

/** Shows a directory of a volume, a snapshot or a backup. Only a volume accepts uploads. */
export const FileBrowser = (props: Props) =>
  useUi().canAct ? <Directory {...props} /> : <Empty icon={Lock} title={t('Your role cannot read files')} />;

function Directory(props: Props) {
  const { source, path, linkOf, children } = props;
  const directory = { ...source, path: path.join('/') };
  const listing = useFetchedOnce((signal) => listDirectory(directory, signal), JSON.stringify(directory));
  const [filter, setFilter] = useState('');
  useLayoutEffect(() => setFilter(''), [directory.path]);
  const [uploads, setUploads] = useState<readonly File[]>([]);
  const [downloads, setDownloads] = useState<readonly FileDownload[]>([]);
  const isWritable = !source.snapshot && !source.fromBackup;
  const dropAttributes = useFileDrop(isWritable && uploads.length === 0 ? setUploads : undefined);
  const download = ({ name, size }: FileEntry) => {
    const request = { ...source, path: [...path, name].join('/') };
    setDownloads((all) => [...all, { id: crypto.randomUUID(), request, name, size }]);
  };
  const closeUpload = () => {
    setUploads([]);
    listing.reload();
  };
  return (
    <section
      class="stack file-browser"
      aria-label={t('Files of {}', shortVolumeName(source.volume))}
      {...dropAttributes}
    >
      <div class="row spread">
        <Breadcrumbs {...props} />
        <div class="row file-tools">
          <FilterField label={t('Filter files')} value={filter} onChange={setFilter} />
          {children}
          <Button icon={RefreshCw} label={t('Refresh')} isBusy={listing.isLoading} onClick={listing.reload} />
          {isWritable && <UploadButton onFiles={setUploads} />}
        </div>
      </div>
      {listing.data?.length === MAX_DIRECTORY_ENTRIES && (
        <Alert
          tone="warn"
          title={t('Only the first {} entries are listed.', formatNumber(MAX_DIRECTORY_ENTRIES))}
        />
      )}
      <Loaded fetched={listing}>
        {(entries) => (
          <FileTable
            entries={entries}
            filter={filter}
            linkOf={(name) => linkOf([...path, name])}
            onDownload={download}
          />
        )}
      </Loaded>
      <small>
        {isWritable
          ? t('Drop files here to upload them, up to {} each.', formatSize(MAX_BROWSER_UPLOAD_BYTES))
          : t('Snapshots and backups are read-only.')}
      </small>
      <div class="stack tight file-downloads">
        {downloads.map((each) => (
          <RunningDownload
            key={each.id}
            {...each}
            onClose={() => setDownloads((all) => all.filter(({ id }) => id !== each.id))}
          />
        ))}
      </div>
      {uploads.length > 0 && <UploadDialog directory={directory} files={uploads} onClose={closeUpload} />}
    </section>
  );
}

const Breadcrumbs = ({ source, path, parent, linkOf }: Props) => (
  <nav class="row file-path" aria-label={t('Directory')}>
    <a href={parent.href}>{parent.title}</a>
    {[shortVolumeName(source.volume), ...path].map((name, depth) => {
      const href = linkOf(path.slice(0, depth));
      return (
        <a key={href} href={href} aria-current={depth === path.length ? 'location' : undefined}>
          <Icon icon={ChevronRight} /> {name}
        </a>
      );
    })}
  </nav>
);

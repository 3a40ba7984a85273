import { Download, FileSymlink, FileText, Folder, FolderOpen } from 'lucide';
import type { FileEntry__Output as FileEntry } from '../../src/generated/covey/v1/FileEntry.ts';
import { formatDateTime, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { Empty } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';

interface Props {
  entries: readonly FileEntry[];
  filter: string;
  /** Returns the link to a subdirectory. */
  linkOf: (name: string) => string;
  onDownload: (entry: FileEntry) => void;
}

export const FileTable = ({ entries, filter, linkOf, onDownload }: Props) => (
  <Table
    label={t('Files')}
    rows={entries.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()))}
    keyOf={({ name }) => name}
    rowHeightRem={2.75}
    empty={
      <Empty
        icon={FolderOpen}
        title={entries.length > 0 ? t('No files match the filter') : t('This directory is empty.')}
      />
    }
    columns={[
      {
        title: t('Name'),
        sortBy: ({ name }) => name,
        cell: ({ name, kind }) =>
          kind === 'FOLDER' ? (
            <a class="file-name" href={linkOf(name)}>
              <Icon icon={Folder} />
              {name}
            </a>
          ) : (
            <span class="file-name" title={name}>
              <Icon icon={kind === 'LINK' ? FileSymlink : FileText} />
              {name}
            </span>
          ),
      },
      {
        title: t('Size'),
        kind: 'number',
        width: '6rem',
        sortBy: ({ size }) => size,
        cell: ({ kind, size }) => (kind === 'FILE' ? formatSize(size) : kind === 'LINK' && t('link')),
      },
      {
        title: t('Modified'),
        from: 'medium',
        kind: 'number',
        width: '12rem',
        sortBy: ({ modifiedAt }) => modifiedAt,
        cell: ({ modifiedAt }) => formatDateTime(modifiedAt),
      },
      {
        title: t('Actions'),
        kind: 'actions',
        width: '3.5rem',
        cell: (entry) =>
          entry.kind === 'FILE' && (
            <div class="row">
              <Button
                isSmall
                variant="quiet"
                icon={Download}
                label={t('Download {}', entry.name)}
                onClick={() => onDownload(entry)}
              />
            </div>
          ),
      },
    ]}
  />
);

import { ArchiveRestore, Camera, FolderOpen, Trash2 } from 'lucide';
import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SnapshotsReply__Output as SnapshotsReply } from '../../src/generated/covey/v1/SnapshotsReply.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { formatRelativeTime } from '../format.ts';
import { t } from '../i18n.ts';
import type { Fetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Section } from '../ui/layout.tsx';
import { Menu } from '../ui/menu.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { DeleteSnapshotsButton, DeleteSnapshotsDialog } from './delete-snapshots.tsx';
import { OpenMomentDialog } from './open-moment.tsx';
import { formatSnapshotTime, groupSnapshots, type SnapshotSet } from './snapshot-sets.ts';
import { shortVolumeName } from './volume-name.ts';

function manualTitleOf({ title, until }: SnapshotSet['snapshots'][0]): string {
  const name = title || t('Manual snapshot');
  return until ? `${name}, ${t('expires {}', formatRelativeTime(until))}` : name;
}

const COLUMNS: readonly Column<SnapshotSet>[] = [
  {
    title: t('Time'),
    width: '35%',
    cell: ({ at, mark, snapshots }) => (
      <>
        {formatSnapshotTime(at)}
        {snapshots[0].manual ? (
          <small>{manualTitleOf(snapshots[0])}</small>
        ) : (
          mark && <small>{t('Safety snapshot: {}', mark)}</small>
        )}
      </>
    ),
  },
  { title: t('Age'), from: 'medium', cell: ({ at }) => <RelativeTime at={at} /> },
  {
    title: t('Volumes'),
    from: 'medium',
    cell: ({ snapshots }) =>
      snapshots
        .map(({ volume }) => shortVolumeName(volume))
        .sort()
        .join(', '),
  },
  { title: t('Nodes'), from: 'medium', cell: ({ nodes }) => nodes.join(', ') },
];

/** Lists an app's snapshots on all nodes. */
export function SnapshotList({ app, fetched }: { app: App; fetched: Fetched<SnapshotsReply> }) {
  const { canAct, openAction } = useUi();
  const [toDelete, setToDelete] = useState<SnapshotSet>();
  const [toOpen, setToOpen] = useState<SnapshotSet>();
  return (
    <Section
      title={t('Snapshots')}
      description={t('Earlier states of the volumes. A restore fetches them from any node.')}
      actions={
        canAct && (
          <>
            <DeleteSnapshotsButton selection={{ app: app.name }} title={t('Delete safety snapshots')} />
            <Button icon={Camera} onClick={() => openAction({ kind: 'snapshot', app })}>
              {t('Take a snapshot')}
            </Button>
          </>
        )
      }
    >
      {fetched.data?.problems.map((problem) => (
        <Alert key={problem} tone="warn" title={problem} />
      ))}
      <Loaded fetched={fetched}>
        {({ snapshots }) => (
          <Table
            label={t('Snapshots')}
            rows={groupSnapshots(snapshots, app.volumes)}
            keyOf={(set) => set.snapshots[0].name}
            rowHeightRem={3}
            empty={<Empty icon={Camera} title={t('No snapshots')} />}
            columns={[
              ...COLUMNS,
              canAct && {
                title: t('Actions'),
                kind: 'actions',
                width: '13rem',
                cell: (set) => (
                  <SnapshotActions
                    app={app}
                    set={set}
                    onOpen={() => setToOpen(set)}
                    onDelete={() => setToDelete(set)}
                  />
                ),
              },
            ]}
          />
        )}
      </Loaded>
      {toOpen && (
        <OpenMomentDialog
          app={app.name}
          at={toOpen.at}
          snapshots={toOpen.snapshots.map(({ name }) => name)}
          onClose={() => setToOpen(undefined)}
        />
      )}
      {toDelete && (
        <DeleteSnapshotsDialog
          selection={{ snapshots: toDelete.snapshots.map(({ name }) => name) }}
          onClose={() => setToDelete(undefined)}
        />
      )}
    </Section>
  );
}

function SnapshotActions({
  app,
  set: { at, snapshots, isRestorable },
  onOpen,
  onDelete,
}: {
  app: App;
  set: SnapshotSet;
  onOpen: () => void;
  onDelete: () => void;
}) {
  const { openAction } = useUi();
  if (!isRestorable)
    return (
      <Button isSmall label={t('{}: {}', t('Delete'), snapshots[0].name)} onClick={onDelete}>
        {t('Delete')}
      </Button>
    );
  const browse = snapshots.map(({ volume, name }) => ({
    title: t('Browse {}', shortVolumeName(volume)),
    icon: FolderOpen,
    onSelect: () => location.assign(appLinkOf(app.name, 'data', name)),
  }));
  const restoreOne = snapshots.map((snapshot) => ({
    title: t('Restore only {}', shortVolumeName(snapshot.volume)),
    icon: ArchiveRestore,
    onSelect: () => openAction({ kind: 'restore', app, snapshots: [snapshot] }),
  }));
  return (
    <div class="row">
      {!app.trial && (
        <Button isSmall label={t('Open a copy of {}', formatSnapshotTime(at))} onClick={onOpen}>
          {t('Open')}
        </Button>
      )}
      <Button
        isSmall
        label={t('Restore the snapshot of {}', formatSnapshotTime(at))}
        onClick={() => openAction({ kind: 'restore', app, snapshots })}
      >
        {t('Restore')}
      </Button>
      <Menu
        isSmall
        label={t('More actions for {}', formatSnapshotTime(at))}
        items={[
          ...browse,
          ...(snapshots.length > 1 ? restoreOne : []),
          { title: t('Delete'), icon: Trash2, isDanger: true, onSelect: onDelete },
        ]}
      />
    </div>
  );
}

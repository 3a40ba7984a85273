import { Archive, ArchiveRestore, List, RefreshCw, ShieldCheck } from 'lucide';
import { useMemo, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Backup__Output as Backup } from '../../src/generated/covey/v1/Backup.ts';
import { appLinkOf, linkTo } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { appTitleOf, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import type { ClusterState } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { FilterField } from '../ui/fields.tsx';
import { Section } from '../ui/layout.tsx';
import { Menu } from '../ui/menu.tsx';
import { Empty, Loading } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { useBackupRestore } from './restore.tsx';
import { useBackups } from './use-backups.ts';
import { describeVerification, VerifyDialog } from './verification.tsx';

interface Row {
  name: string;
  /** Undefined if the app no longer exists. */
  app: App | undefined;
  /** The newest backup at the time when the store was queried. */
  backup: Backup | undefined;
  /** 0 if the app has no backup, and undefined while that is unknown. */
  backedUpAt: number | undefined;
  verification: ReturnType<typeof describeVerification>;
}

function rowsOf({ apps, status }: ClusterState, listed: readonly Backup[] | undefined): Row[] {
  const existing = new Map(apps.map((app) => [app.name, app]));
  const backups = new Map(
    listed?.filter(({ earlierApp }) => !earlierApp).map((backup) => [backup.app, backup]),
  );
  const proofs = new Map(status.proofs.map((proof) => [proof.app, proof]));
  return [...new Set([...existing.keys(), ...backups.keys()])].map((name) => {
    const backup = backups.get(name);
    const at = Math.max(backup?.at ?? 0, status.backedUpAt?.[name] ?? 0);
    const backedUpAt = at > 0 || listed ? at : undefined;
    return {
      name,
      app: existing.get(name),
      backup,
      backedUpAt,
      verification: describeVerification(proofs.get(name)),
    };
  });
}

const linkOf = ({ name, app }: Row) => (app ? appLinkOf(name, 'backups') : linkTo('backups', name));

const COLUMNS: readonly Column<Row>[] = [
  {
    title: t('App'),
    sortBy: ({ name }) => name,
    cell: (row) => (
      <>
        <a href={linkOf(row)}>{appTitleOf(row)}</a>
        {!row.app && <small>{t('No longer exists')}</small>}
      </>
    ),
  },
  {
    title: t('Last backup'),
    sortBy: ({ backedUpAt = 0 }) => backedUpAt,
    cell: ({ backedUpAt }) =>
      backedUpAt === 0 ? <Badge tone="warn">{t('No backup')}</Badge> : <RelativeTime at={backedUpAt ?? 0} />,
  },
  {
    title: t('Verification'),
    from: 'medium',
    sortBy: ({ verification }) => verification.word,
    cell: ({ verification: { word, tone, at } }) => (
      <Badge tone={tone}>
        {word} {at > 0 && <RelativeTime at={at} />}
      </Badge>
    ),
  },
  {
    title: t('Size'),
    from: 'wide',
    kind: 'number',
    width: '7rem',
    sortBy: ({ backup }) => backup?.bytes ?? 0,
    cell: ({ backup }) => (backup?.bytes ? formatSize(backup.bytes) : '–'),
  },
];

/** Lists the last backup of every app, including the apps that exist only in the store. */
export function BackedUpApps() {
  const { cluster, canAct, openAction } = useUi();
  const { data, error, isLoading, reload } = useBackups('');
  const { dialog, restore } = useBackupRestore();
  const [verified, setVerified] = useState<string>();
  const [filter, setFilter] = useState('');
  const rows = useMemo(() => rowsOf(cluster, data?.backups), [cluster, data]);
  const menuOf = (row: Row) => {
    const { name, app, backup, backedUpAt } = row;
    const items = [
      app !== undefined && {
        title: t('Back up now'),
        icon: Archive,
        onSelect: () => openAction({ kind: 'back-up', app }),
      },
      Boolean(app && backedUpAt) && {
        title: t('Verify'),
        icon: ShieldCheck,
        onSelect: () => setVerified(name),
      },
      backup !== undefined && {
        title: t('Restore'),
        icon: ArchiveRestore,
        onSelect: () => restore({ ...backup, at: backedUpAt ?? backup.at }),
      },
      { title: t('All backups'), icon: List, onSelect: () => location.assign(linkOf(row)) },
    ];
    return (
      <div class="row">
        <Menu isSmall label={t('Actions for {}', appTitleOf(row))} items={items} />
      </div>
    );
  };
  const tools = (
    <>
      <FilterField label={t('Filter apps')} value={filter} onChange={setFilter} />
      <Button icon={RefreshCw} label={t('Refresh')} isBusy={isLoading} onClick={reload} />
    </>
  );
  return (
    <Section title={t('Apps')} actions={tools}>
      <ErrorAlert error={error} isNested />
      <Table
        label={t('Backups')}
        rows={rows.filter(({ name }) => name.toLowerCase().includes(filter.trim().toLowerCase()))}
        keyOf={({ name }) => name}
        rowHeightRem={3}
        empty={
          isLoading ? (
            <Loading />
          ) : (
            <Empty icon={Archive} title={filter ? t('No apps match the filter') : t('No backups yet.')} />
          )
        }
        columns={[
          ...COLUMNS,
          canAct && { title: t('Actions'), kind: 'actions', width: '3.5rem', cell: menuOf },
        ]}
      />
      {dialog}
      {verified && <VerifyDialog app={verified} onClose={() => setVerified(undefined)} />}
    </Section>
  );
}

import { Archive } from 'lucide';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Empty } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';

/** Shows the time of each app's last backup, because a tenant may not query the backup store. */
export function TenantBackups({ apps }: { apps: readonly { name: string }[] }) {
  const { backedUpAt } = useUi().cluster.status;
  return (
    <>
      <Alert tone="neutral" title={t('The operators of the cluster manage backups')}>
        <p class="muted">
          {t('Ask an operator to restore a backup. You can restore snapshots in the Data tab of an app.')}
        </p>
      </Alert>
      <Table
        label={t('Backups')}
        rows={apps}
        keyOf={({ name }) => name}
        rowHeightRem={3}
        empty={<Empty icon={Archive} title={t('No backups yet.')} />}
        columns={[
          { title: t('App'), cell: appTitleOf },
          { title: t('Last backup'), cell: ({ name }) => <RelativeTime at={backedUpAt?.[name] ?? 0} /> },
        ]}
      />
    </>
  );
}

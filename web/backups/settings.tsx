import { useState } from 'preact/hooks';
import type { BackupClusterReply__Output as BackupClusterReply } from '../../src/generated/covey/v1/BackupClusterReply.ts';
import type { BackupStoreReply__Output as BackupStoreReply } from '../../src/generated/covey/v1/BackupStoreReply.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { formatDateTime, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import { showToast } from '../ui/toast.tsx';
import { ScheduleDialog } from './schedule-dialog.tsx';
import { StoreDialog } from './store-dialog.tsx';

const describeInterval = (interval: string) =>
  interval && interval !== 'off' ? t('Every {}', interval) : t('Only on request');

/** Shows the store, the schedule and the backup of the cluster's own data. */
export function BackupSettings({ store }: { store: BackupStoreReply }) {
  const { canAct } = useUi();
  const [dialog, setDialog] = useState<'store' | 'remove' | 'schedule' | 'cluster'>();
  const onClose = () => setDialog(undefined);
  const button = (opens: typeof dialog, title: string, label: string) =>
    canAct && (
      <Button isSmall label={label} onClick={() => setDialog(opens)}>
        {title}
      </Button>
    );
  return (
    <div class="grid">
      <Card
        title={t('Backup store')}
        actions={
          <>
            {button('store', t('Edit'), t('Edit the backup store'))}
            {button('remove', t('Remove'), t('Remove the backup store'))}
          </>
        }
      >
        <code class="multiline">{store.url}</code>
        <small>{t('Last changed by {} on {}.', store.by, formatDateTime(store.changed))}</small>
      </Card>
      <Card
        title={t('Schedule and retention')}
        actions={button('schedule', t('Edit'), t('Edit the schedule'))}
      >
        <Facts
          facts={[
            [t('Backups'), describeInterval(store.every)],
            [t('Hours'), store.between],
            [t('Verification'), describeInterval(store.prove)],
            [t('Retention'), store.keep === 'off' ? t('All backups') : store.keep],
            [t('Upload limit'), store.limit > 0 && `${formatSize(store.limit * 1024)}/s`],
          ]}
        />
      </Card>
      <Card
        title={t('Cluster data')}
        actions={button('cluster', t('Back up'), t('Back up the cluster data'))}
      >
        <p class="muted">
          <InlineCode
            text={t(
              'Users, tokens, secrets and records have their own backup. An admin restores it with `covey backup restore --consul`.',
            )}
          />
        </p>
      </Card>
      {dialog === 'store' && <StoreDialog currentUrl={store.url} onClose={onClose} />}
      {dialog === 'remove' && (
        <FormDialog
          isDanger
          title={t('Remove the backup store')}
          description={t(
            'Stops all backups, and deletes the password and the credentials from the cluster. The existing backups stay in the store, and cannot be read without the password.',
          )}
          submitLabel={t('Remove')}
          command={['backup', 'store', '--remove']}
          onSubmit={() => callApi('SetBackupStore', { url: 'off' })}
          onClose={onClose}
        />
      )}
      {dialog === 'schedule' && <ScheduleDialog store={store} onClose={onClose} />}
      {dialog === 'cluster' && (
        <FormDialog
          title={t('Back up the cluster data')}
          description={t('Copies the users, tokens, secrets and records to the backup store.')}
          submitLabel={t('Back up now')}
          command={['backup', 'create', '--consul']}
          onSubmit={backUpCluster}
          onClose={onClose}
        />
      )}
    </div>
  );
}

async function backUpCluster(): Promise<void> {
  const { warnings } = await callApi<BackupClusterReply>('BackupCluster');
  showToast(t('The cluster data is backed up.'));
  for (const warning of warnings) showToast(warning, 'bad');
}

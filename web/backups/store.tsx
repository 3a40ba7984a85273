import { Archive } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { BackupStoreReply__Output as BackupStoreReply } from '../../src/generated/covey/v1/BackupStoreReply.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Button } from '../ui/button.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { StoreDialog } from './store-dialog.tsx';

interface Props {
  children: (store: BackupStoreReply) => ComponentChildren;
}

/** Renders its children if a backup store is configured. */
export function WithBackupStore({ children }: Props) {
  // This call reads the settings from Consul, and does not contact the store.
  const fetched = useFetched((signal) => callApi<BackupStoreReply>('BackupStore', {}, signal));
  return <Loaded fetched={fetched}>{(store) => (store.url ? children(store) : <MissingStore />)}</Loaded>;
}

function MissingStore() {
  const { canAct } = useUi();
  const [isEditing, setIsEditing] = useState(false);
  return (
    <>
      <Empty
        icon={Archive}
        title={t('No backup store is configured')}
        description={t(
          'Replicas are not backups. Use a backup store to recover from deleted data or the loss of the cluster.',
        )}
      >
        {canAct && (
          <Button variant="primary" onClick={() => setIsEditing(true)}>
            {t('Set up backups')}
          </Button>
        )}
      </Empty>
      {isEditing && <StoreDialog currentUrl="" onClose={() => setIsEditing(false)} />}
    </>
  );
}

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Backup__Output as Backup } from '../../src/generated/covey/v1/Backup.ts';
import { useUi } from '../context.ts';
import { OpenMomentDialog } from '../data/open-moment.tsx';
import { isNodeReachable } from '../facts.ts';
import { appTitleOf, formatDateTime } from '../format.ts';
import { t } from '../i18n.ts';
import { appNameError } from '../new-app/app-name.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Checkbox, SelectField, TextField } from '../ui/fields.tsx';

interface Props {
  backup: Backup;
  onClose: () => void;
}

/** Returns the functions that open the restore dialogs, and the open dialog. */
export function useBackupRestore() {
  const { cluster, openAction } = useUi();
  const [dialog, setDialog] = useState<VNode>();
  const onClose = () => setDialog(undefined);
  return {
    dialog,
    restore: (backup: Backup) => {
      const app = cluster.apps.find(({ name }) => name === backup.app);
      if (app) openAction({ kind: 'backup', app, at: backup.at });
      else setDialog(<RecreateDialog backup={backup} onClose={onClose} />);
    },
    open: ({ app, at }: Backup) => setDialog(<OpenMomentDialog app={app} at={at} onClose={onClose} />),
    restoreCopy: (backup: Backup) => setDialog(<CopyDialog backup={backup} onClose={onClose} />),
  };
}

/** Returns the node field, and the parts of the call that both kinds of restore share. */
function useRestoreOptions(backup: Backup) {
  const nodes = useUi().cluster.nodes.filter(isNodeReachable);
  const open = nodes.filter(({ cordon }) => !cordon);
  const suggested = open.find(({ name }) => name === backup.node) ?? open[0] ?? nodes[0];
  const [master, setMaster] = useState(suggested?.name ?? backup.node);
  const at = new Date(backup.at).toISOString();
  return {
    request: { fromBackup: true, at, master },
    flags: ['--at', at, '--master', master],
    nodeField: (
      <SelectField
        label={t('Node')}
        value={master}
        options={nodes.map(({ name }) => [name, name])}
        onChange={setMaster}
      />
    ),
  };
}

function RecreateDialog({ backup, onClose }: Props) {
  const { app } = backup;
  const { request, flags, nodeField } = useRestoreOptions(backup);
  return (
    <OperationDialog
      title={t('Restore')}
      subject={appTitleOf({ name: app })}
      description={t(
        'Deploys the app again from the backup of {}, with its data and secrets.',
        formatDateTime(backup.at),
      )}
      call={{
        method: 'Restore',
        request: { app, ...request },
        command: ['backup', 'restore', app, ...flags],
      }}
      onClose={onClose}
    >
      {nodeField}
    </OperationDialog>
  );
}

function CopyDialog({ backup, onClose }: Props) {
  const source = backup.app;
  const { apps } = useUi().cluster;
  const [app, setApp] = useState('');
  const [online, setOnline] = useState(false);
  const { request, flags, nodeField } = useRestoreOptions(backup);
  // With the name of an existing app, the same call would replace that app's data.
  const error = appNameError(app, [...apps, { name: source }]);
  const call = {
    method: 'RestoreInto',
    request: { app, source, online, ...request },
    command: ['backup', 'restore', app, '--from', source, ...(online ? ['--online'] : []), ...flags],
  };
  return (
    <OperationDialog
      title={t('Restore into a new app')}
      description={t(
        'Starts a copy of {} from the backup of {}, as a preview without an outbound network.',
        appTitleOf({ name: source }),
        formatDateTime(backup.at),
      )}
      submitLabel={t('Restore')}
      call={app && !error ? call : undefined}
      onClose={onClose}
    >
      <TextField
        label={t('Name of the new app')}
        hint={t('At most 40 lower-case letters, digits and hyphens.')}
        error={error}
        value={app}
        onChange={setApp}
      />
      <Checkbox
        label={t('Create an ordinary app, which reaches external services with the same secrets')}
        value={online}
        onChange={setOnline}
      />
      {nodeField}
    </OperationDialog>
  );
}

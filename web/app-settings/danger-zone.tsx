import { Pencil, Trash2 } from 'lucide';
import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { useUi } from '../context.ts';
import { appTitleOf, operationLinkOf } from '../format.ts';
import { t } from '../i18n.ts';
import { appNameError } from '../new-app/app-name.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Button } from '../ui/button.tsx';
import { Checkbox, TextField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import type { AppDialogProps } from './dialog-slot.tsx';
import { useDialogSlot } from './dialog-slot.tsx';

export function DangerZone({ app, defaultDomain }: { app: App; defaultDomain: string }) {
  const { openAction } = useUi();
  const [dialog, open] = useDialogSlot();
  return (
    <div class="danger-zone">
      <Card title={t('Danger zone')}>
        {!app.trial && (
          <div class="row spread">
            <p class="muted">{RENAME_NOTE}</p>
            <Button icon={Pencil} onClick={() => open(RenameDialog, { app, defaultDomain })}>
              {t('Rename')}
            </Button>
          </div>
        )}
        <div class="row spread">
          <p class="muted">{t('Stops the app and deletes its volumes. Their snapshots are kept.')}</p>
          <Button variant="danger" icon={Trash2} onClick={() => openAction({ kind: 'destroy', app })}>
            {t('Destroy the app')}
          </Button>
        </div>
      </Card>
      {dialog}
    </div>
  );
}

const RENAME_NOTE = t('Restarts the app under a new name. It keeps its data, domains and history.');

function RenameDialog({ app, defaultDomain, onClose }: AppDialogProps & { defaultDomain: string }) {
  const [newName, setNewName] = useState('');
  const [newDomain, setNewDomain] = useState(false);
  const error = appNameError(newName, useUi().cluster.apps);
  const command = ['app', 'rename', app.name, newName, ...(newDomain ? ['--new-domain'] : [])];
  // The page of the old name disappears during the operation.
  const showSteps = (id: string) => {
    location.hash = operationLinkOf(newName, id);
  };
  return (
    <OperationDialog
      title={t('Rename')}
      subject={appTitleOf(app)}
      description={RENAME_NOTE}
      call={
        newName && !error
          ? { method: 'Rename', request: { app: app.name, newName, newDomain }, command }
          : undefined
      }
      onStarted={showSteps}
      onClose={onClose}
    >
      <TextField
        label={t('New name')}
        error={error}
        value={newName}
        onChange={(text) => setNewName(text.trim())}
      />
      {defaultDomain && (
        <Checkbox
          label={t('Also rename the domain {}', defaultDomain)}
          value={newDomain}
          onChange={setNewDomain}
        />
      )}
    </OperationDialog>
  );
}

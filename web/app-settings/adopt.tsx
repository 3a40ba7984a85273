import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Checkbox } from '../ui/fields.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import type { AppDialogProps } from './dialog-slot.tsx';
import { useDialogSlot } from './dialog-slot.tsx';
import { showStepsOf } from './settings.ts';

/** Explains why an app has no settings, and offers to convert it. */
export function AdoptNotice({ app }: { app: App }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  return (
    <>
      <Alert
        tone="neutral"
        title={t('The compose file defines the domains and variables of this app.')}
        actions={
          canAct && !app.trial && <Button onClick={() => open(AdoptDialog, { app })}>{t('Adopt')}</Button>
        }
      >
        <p class="muted">
          <InlineCode
            text={t(
              'The app was not created with `covey up`. They can be changed here once the app is adopted.',
            )}
          />
        </p>
      </Alert>
      {dialog}
    </>
  );
}

function AdoptDialog({ app, onClose }: AppDialogProps) {
  const [acceptDefaults, setAcceptDefaults] = useState(false);
  const command = ['app', 'adopt', app.name, ...(acceptDefaults ? ['--yes'] : [])];
  return (
    <OperationDialog
      title={t('Adopt')}
      subject={appTitleOf(app)}
      description={t(
        'The app keeps its name, nodes and commit. It is stopped while its unreplicated data is copied to replicated volumes. A rollback undoes the conversion.',
      )}
      call={{
        method: 'Up',
        request: { app: app.name, adopt: true, acceptDefaults },
        command,
        hasLabelFlags: true,
      }}
      onStarted={showStepsOf(app.name)}
      onClose={onClose}
    >
      <Checkbox
        label={t('Store writable host directories in replicated volumes')}
        value={acceptDefaults}
        onChange={setAcceptDefaults}
      />
    </OperationDialog>
  );
}

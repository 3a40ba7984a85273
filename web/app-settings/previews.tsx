import { Trash2 } from 'lucide';
import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { appTitleOf, formatCount, formatRelativeTime } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Button } from '../ui/button.tsx';
import { Checkbox, SelectField, TextField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import type { AppDialogProps } from './dialog-slot.tsx';
import { useDialogSlot } from './dialog-slot.tsx';

export function PreviewsCard({ app }: { app: App }) {
  const { cluster, canAct, openAction } = useUi();
  const [dialog, open] = useDialogSlot();
  const previews = cluster.apps.filter(({ trial }) => trial?.of === app.name);
  return (
    <Card
      title={t('Previews')}
      actions={
        canAct && (
          <Button isSmall onClick={() => open(PreviewDialog, { app })}>
            {t('Create a preview')}
          </Button>
        )
      }
    >
      <p class="muted">
        {t('A preview runs another branch as a temporary copy of the app, under its own domain.')}
      </p>
      {previews.map((preview) => (
        <div key={preview.name} class="row spread">
          <a class="multiline" href={appLinkOf(preview.name)}>
            {preview.branch}
          </a>
          <div class="row">
            {preview.trial?.until ? (
              <small>{t('expires {}', formatRelativeTime(preview.trial.until))}</small>
            ) : null}
            {canAct && (
              <Button
                isSmall
                variant="quiet"
                icon={Trash2}
                label={t('Remove {}', preview.branch)}
                onClick={() => openAction({ kind: 'destroy', app: preview })}
              />
            )}
          </div>
        </div>
      ))}
      {dialog}
    </Card>
  );
}

const LIFETIMES = [
  ...[1, 7, 30].map((days) => [`${days}d`, formatCount(days, 'day')] as const),
  ['off', t('Until the branch is deleted')] as const,
];

function PreviewDialog({ app, onClose }: AppDialogProps) {
  const [branch, setBranch] = useState('');
  const [lifetime, setLifetime] = useState('7d');
  const [data, setData] = useState(true);
  const [isPrivate, setIsPrivate] = useState(true);
  const access = isPrivate ? 'sign-in' : 'public';
  const call = {
    method: 'Preview',
    request: { app: app.name, branch, lifetime, data, access },
    command: [
      'app',
      'preview',
      app.name,
      branch,
      '--for',
      lifetime,
      `--${access}`,
      ...(data ? [] : ['--no-data']),
    ],
  };
  return (
    <OperationDialog
      title={t('Create a preview')}
      subject={appTitleOf(app)}
      description={t(
        'The preview runs on {}, and deploys each new commit of its branch.',
        app.slave || app.master,
      )}
      call={branch ? call : undefined}
      onClose={onClose}
    >
      <TextField
        label={t('Branch')}
        example="feature/cart"
        value={branch}
        onChange={(text) => setBranch(text.trim())}
      />
      <SelectField<string>
        label={t('Lifetime')}
        options={LIFETIMES}
        value={lifetime}
        onChange={setLifetime}
      />
      <Checkbox label={t('Copy the data of the app')} value={data} onChange={setData} />
      <Checkbox label={t('Require a covey sign-in')} value={isPrivate} onChange={setIsPrivate} />
    </OperationDialog>
  );
}

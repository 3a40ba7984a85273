import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { FollowReply__Output as FollowReply } from '../../src/generated/covey/v1/FollowReply.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { optionalFlag } from '../new-app/command.ts';
import { Warnings } from '../operations/warnings.tsx';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { Checkbox, TextField } from '../ui/fields.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import { CopyableValue } from './copyable-value.tsx';
import type { AppDialogProps } from './dialog-slot.tsx';
import { useDialogSlot } from './dialog-slot.tsx';

export function FollowCard({ app }: { app: App }) {
  const { canAct, openAction } = useUi();
  const [dialog, open] = useDialogSlot();
  const [saved, setSaved] = useState<FollowReply>();
  const { following } = app;
  return (
    <Card
      title={t('Automatic deploys')}
      actions={
        canAct && (
          <>
            {following && (
              <Button isSmall onClick={() => openAction({ kind: 'follow', app })}>
                {t('Disable')}
              </Button>
            )}
            <Button isSmall onClick={() => open(FollowDialog, { app, onSaved: setSaved })}>
              {following ? t('Configure') : t('Enable')}
            </Button>
          </>
        )
      }
    >
      <p class="muted">
        {following
          ? t('Each new commit of the branch is deployed.')
          : t('New commits are deployed only on request.')}
      </p>
      {following && (
        <Facts
          facts={[
            [t('Deploys run as'), following.by],
            [t('Blocked hours'), following.notBetween],
            [t('Lifetime of merge request previews'), following.trials],
          ]}
        />
      )}
      {following?.why && <Alert tone={following.failed ? 'bad' : 'neutral'} title={following.why} />}
      {following?.reportError && <Alert tone="warn" title={following.reportError} />}
      {saved && <Warnings warnings={saved.warningDetails} />}
      {saved?.url && following && (
        <Alert
          tone="ok"
          role="status"
          title={t('Add this webhook to the git server. The secret is shown only once.')}
        >
          <CopyableValue label={t('Webhook URL')} value={saved.url} />
          <CopyableValue label={t('Webhook secret')} value={saved.secret} />
        </Alert>
      )}
      {dialog}
    </Card>
  );
}

/** The API ignores an empty field, and removes a setting for "none". */
const changeOf = (typed: string, before: string) => (typed.trim() === before ? '' : typed.trim() || 'none');

function FollowDialog({ app, onSaved, onClose }: AppDialogProps & { onSaved: (reply: FollowReply) => void }) {
  const [storedHours = '', storedZone] = app.following?.notBetween.split(' ') ?? [];
  const zone = storedZone ?? Intl.DateTimeFormat().resolvedOptions().timeZone;
  const storedLifetime = app.following?.trials ?? '';
  const [hours, setHours] = useState(storedHours);
  const [lifetime, setLifetime] = useState(storedLifetime);
  const [webhook, setWebhook] = useState(false);
  const [notBetween, previewLifetime] = [changeOf(hours, storedHours), changeOf(lifetime, storedLifetime)];
  const command = [
    'app',
    'follow',
    'on',
    app.name,
    ...(notBetween ? ['--not-between', notBetween, '--zone', zone] : []),
    ...optionalFlag('--preview', previewLifetime),
    ...(webhook ? ['--webhook'] : []),
  ];
  const save = async () =>
    onSaved(await callApi('Follow', { app: app.name, notBetween, zone, trials: previewLifetime, webhook }));
  return (
    <FormDialog
      title={t('Automatic deploys')}
      subject={appTitleOf(app)}
      description={t(
        'covey polls the git server every five minutes. With a webhook, it deploys right after each push.',
      )}
      submitLabel={t('Save')}
      command={command}
      onSubmit={save}
      onClose={onClose}
    >
      <Checkbox
        label={t('Create a webhook, and revoke any previous one')}
        value={webhook}
        onChange={setWebhook}
      />
      <TextField
        label={t('Blocked hours')}
        example="08:00-18:00"
        hint={t('Optional. Deploys are postponed during these hours ({}).', zone)}
        value={hours}
        onChange={setHours}
      />
      <TextField
        label={t('Lifetime of merge request previews')}
        example="7d"
        hint={t(
          'Optional. Each merge request that the webhook reports gets a preview with a copy of the data.',
        )}
        value={lifetime}
        onChange={setLifetime}
      />
    </FormDialog>
  );
}

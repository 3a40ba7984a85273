import { KeyRound, Pencil, Plus, Trash2 } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Secret__Output as Secret } from '../../src/generated/covey/v1/Secret.ts';
import type { SecretsReply__Output as SecretsReply } from '../../src/generated/covey/v1/SecretsReply.ts';
import { callApi } from '../api.ts';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { useUi } from '../context.ts';
import { parseDeployDate } from '../format.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Section } from '../ui/layout.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { RemoveSecretDialog, SecretDialog } from './secret-dialogs.tsx';

/** Lists an app's secrets. A viewer may not call `Secrets`. */
export function SecretsSection({ app }: { app: App }) {
  const { openAction } = useUi();
  const fetched = useFetched(
    (signal) => callApi<SecretsReply>('Secrets', { app: app.name }, signal),
    app.name,
  );
  const [dialog, open] = useDialogSlot();
  const secrets = fetched.data?.secrets ?? [];
  const edit = (name: string) => open(SecretDialog, { app: app.name, name, secrets });
  const needsDeploy = secrets.some(
    ({ changed, services }) => services.length > 0 && changed > parseDeployDate(app.deployDate),
  );
  const actionsOf = (secret: Secret) => (
    <div class="row">
      <Button
        isSmall
        variant="quiet"
        icon={Pencil}
        label={t('Change {}', secret.name)}
        onClick={() => edit(secret.name)}
      />
      {secret.changed > 0 && (
        <Button
          isSmall
          variant="quiet"
          icon={Trash2}
          label={t('Remove {}', secret.name)}
          onClick={() => open(RemoveSecretDialog, { app: app.name, secret })}
        />
      )}
    </div>
  );
  return (
    <Section
      title={t('Secrets')}
      description={<InlineCode text={t('A service receives the secrets that it lists under `secrets:`.')} />}
      actions={
        <Button icon={Plus} onClick={() => edit('')}>
          {t('Add a secret')}
        </Button>
      }
    >
      {needsDeploy && (
        <Alert
          tone="neutral"
          title={t('A secret has changed since the last deploy.')}
          actions={
            <Button isSmall onClick={() => openAction({ kind: 'redeploy', app })}>
              {t('Redeploy')}
            </Button>
          }
        />
      )}
      <Loaded fetched={fetched}>
        {() => (
          <Table<Secret>
            label={t('Secrets')}
            rows={secrets}
            keyOf={({ name }) => name}
            empty={<Empty icon={KeyRound} title={t('No secrets')} />}
            columns={[
              { title: t('Name'), width: '40%', cell: ({ name }) => <code>{name}</code> },
              {
                title: t('Last change'),
                cell: ({ changed, by }) =>
                  changed > 0 ? (
                    <>
                      <RelativeTime at={changed} />
                      <small>{by}</small>
                    </>
                  ) : (
                    <Badge tone="bad">{t('Not set')}</Badge>
                  ),
              },
              { title: t('Services'), from: 'medium', cell: ({ services }) => services.join(', ') || '–' },
              { title: t('Actions'), kind: 'actions', cell: actionsOf },
            ]}
          />
        )}
      </Loaded>
      {dialog}
    </Section>
  );
}

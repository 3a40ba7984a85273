import { useState } from 'preact/hooks';
import { isClusterSettingKey } from '../../src/config/cluster-keys.ts';
import { t } from '../i18n.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { SelectField, TextField } from '../ui/fields.tsx';
import { isReceiverUrl, NEW_RECEIVER, type ReceiverForm, serializeReceiver } from './receiver.ts';
import type { SettingsProps } from './store.ts';

const TYPES: Readonly<
  Record<ReceiverForm['type'], { title: string; example: string; secretLabel?: string }>
> = {
  slack: { title: 'Slack', example: 'https://hooks.slack.com/services/…' },
  email: { title: t('Email'), example: 'smtp://mail.example.com', secretLabel: t('Password') },
  ntfy: { title: 'ntfy', example: 'https://ntfy.example.com/TOPIC', secretLabel: t('Access token') },
  matrix: {
    title: 'Matrix',
    example: 'https://HOST/_matrix/client/v3/rooms/ROOM/send/m.room.message',
    secretLabel: t('Access token'),
  },
  json: {
    title: 'Webhook',
    example: 'https://hooks.example.com/covey',
    secretLabel: t('Signing key (optional)'),
  },
};
const TYPE_OPTIONS = Object.entries(TYPES).map(([type, { title }]) => [type, title] as const);

function findNameError(name: string, { settings }: SettingsProps['config']): string | undefined {
  if (settings.some(({ key }) => key === `webhooks.${name}`))
    return t('A receiver with this name already exists.');
  return name && !isClusterSettingKey(`webhooks.${name}`)
    ? t('Use at most 40 lower-case letters, digits and "-".')
    : undefined;
}

/** Stores a receiver of notifications. `name` is the receiver to replace. */
export function ReceiverDialog({
  name: replaced,
  config,
  save,
  onClose,
}: SettingsProps & { name?: string; onClose: () => void }) {
  const [name, setName] = useState(replaced ?? '');
  const [form, setForm] = useState(NEW_RECEIVER);
  const nameError = replaced ? undefined : findNameError(name, config);
  return (
    <FormDialog
      title={replaced ? t('Replace') : t('Add a receiver')}
      subject={replaced}
      submitLabel={t('Save')}
      description={t('covey encrypts these fields, and shows only the host afterwards.')}
      isIncomplete={!name || nameError !== undefined || !isReceiverUrl(form)}
      command={['cluster', 'config', 'set', `webhooks.${name || 'NAME'}`, '--file', 'receiver.yml']}
      onSubmit={() => save({ set: { [`webhooks.${name}`]: serializeReceiver(form) } })}
      onClose={onClose}
    >
      {!replaced && (
        <TextField label={t('Name')} example="alerts" error={nameError} value={name} onChange={setName} />
      )}
      <ReceiverFields form={form} onChange={setForm} />
    </FormDialog>
  );
}

function ReceiverFields({ form, onChange }: { form: ReceiverForm; onChange: (form: ReceiverForm) => void }) {
  const bind = (key: keyof ReceiverForm) => ({
    value: form[key],
    onChange: (value: string) => onChange({ ...form, [key]: value }),
  });
  const { example, secretLabel } = TYPES[form.type];
  return (
    <>
      <SelectField {...bind('type')} label={t('Type')} options={TYPE_OPTIONS} />
      <TextField
        {...bind('url')}
        label={t('URL')}
        example={example}
        error={form.url && !isReceiverUrl(form) ? t('Enter a URL such as {}', example) : undefined}
      />
      {form.type === 'email' && (
        <>
          <TextField {...bind('from')} label={t('Sender')} example="covey@example.com" isRequired />
          <TextField
            {...bind('to')}
            label={t('Recipients')}
            example="ops@example.com, anna@example.com"
            isRequired
          />
          <TextField
            {...bind('user')}
            label={t('User')}
            hint={t('Leave this empty if the server needs no login.')}
          />
        </>
      )}
      {secretLabel && <TextField {...bind('secret')} label={secretLabel} isSecret />}
      <TextField
        {...bind('kinds')}
        label={t('Events')}
        hint={t(
          'Kinds of events or their prefixes, separated by commas. Add app.deployed to include deploys.',
        )}
      />
    </>
  );
}

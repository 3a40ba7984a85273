import { useState } from 'preact/hooks';
import type { BackupStoreReply__Output as BackupStoreReply } from '../../src/generated/covey/v1/BackupStoreReply.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { Checkbox, TextField } from '../ui/fields.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { showToast } from '../ui/toast.tsx';

const MIN_PASSWORD_LENGTH = 8;

/** The credentials of each type of store, named after restic's environment variables. */
const CREDENTIALS = [
  { name: 'AWS_ACCESS_KEY_ID', store: /^s3:/, label: t('Access key') },
  { name: 'AWS_SECRET_ACCESS_KEY', store: /^s3:/, label: t('Secret key'), isSecret: true },
  { name: 'AWS_DEFAULT_REGION', store: /^s3:/, label: t('Region (optional)') },
  { name: 'RESTIC_REST_USERNAME', store: /^rest:/, label: t('REST user (optional)') },
  { name: 'RESTIC_REST_PASSWORD', store: /^rest:/, label: t('REST password (optional)'), isSecret: true },
  { name: 'RESTIC_CACERT', store: /^(s3|rest):/, label: t('CA file on the nodes (optional)') },
];

/** Sets the location of the store. Secrets are sent once, and are never stored or shown. */
export function StoreDialog({ currentUrl, onClose }: { currentUrl: string; onClose: () => void }) {
  const [typedUrl, setUrl] = useState(currentUrl);
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const [values, setValues] = useState<Record<string, string>>({});
  const [adopt, setAdopt] = useState(false);
  const [isDaily, setIsDaily] = useState(currentUrl === '');
  const url = typedUrl.trim();
  const hasSecretInUrl = /^\w+:.*:(?!\/\/).*@/.test(url);
  const isUrlValid = /^(\/|sftp:|rest:|s3:)./.test(url) && !hasSecretInUrl;
  const fields = CREDENTIALS.filter(({ store }) => store.test(url));
  const options = [...(isDaily ? ['--every', '1d'] : []), ...(adopt ? ['--adopt'] : [])];
  const save = async () => {
    const credentials = Object.fromEntries(
      fields.map(({ name }) => [name, values[name]]).filter(([, value]) => value),
    );
    const request = { url, password, credentials, adopt, every: isDaily ? '1d' : '' };
    const { warnings } = await callApi<BackupStoreReply>('SetBackupStore', request);
    showToast(t('The backup store is configured.'));
    for (const warning of warnings) showToast(warning, 'bad');
  };
  return (
    <FormDialog
      title={t('Backup store')}
      description={t(
        'covey tests the store before it saves the setting, and creates a restic repository if there is none.',
      )}
      command={['backup', 'store', isUrlValid ? url : 'URL', ...options]}
      submitLabel={t('Test and save')}
      isIncomplete={!isUrlValid || password.length < MIN_PASSWORD_LENGTH || password !== repeated}
      onSubmit={save}
      onClose={onClose}
    >
      <TextField
        label={t('Location')}
        example="s3:https://s3.example.com/covey"
        hint={
          <InlineCode
            text={t(
              '`s3:https://HOST/BUCKET`, `sftp:USER@HOST:/PATH`, `sftp://USER@HOST:PORT//PATH`, `rest:https://HOST/PATH`, or a directory that every node mounts.',
            )}
          />
        }
        error={hasSecretInUrl ? t('The location must not contain a password.') : undefined}
        value={typedUrl}
        onChange={setUrl}
      />
      {currentUrl && url !== currentUrl && (
        <Alert
          tone="warn"
          title={t('Existing backups stay in the old store, and will no longer be listed.')}
        />
      )}
      {fields.length > 0 && (
        <div class="grid">
          {fields.map(({ name, label, isSecret = false }) => (
            <TextField
              key={name}
              label={label}
              isSecret={isSecret}
              value={values[name] ?? ''}
              onChange={(value) => setValues({ ...values, [name]: value })}
            />
          ))}
        </div>
      )}
      <TextField
        isSecret
        label={t('Encryption password')}
        hint={t(
          'At least {} characters. Store it outside the cluster: backups cannot be read without it.',
          MIN_PASSWORD_LENGTH,
        )}
        value={password}
        onChange={setPassword}
      />
      <TextField
        isSecret
        label={t('Repeat the password')}
        error={repeated && repeated !== password ? t('The passwords differ.') : undefined}
        value={repeated}
        onChange={setRepeated}
      />
      <div>
        {!currentUrl && (
          <Checkbox label={t('Back up every app daily')} value={isDaily} onChange={setIsDaily} />
        )}
        <Checkbox
          label={t('Adopt the backups of another cluster in this store')}
          value={adopt}
          onChange={setAdopt}
        />
      </div>
    </FormDialog>
  );
}

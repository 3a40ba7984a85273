import { useState } from 'preact/hooks';
import { isClusterSettingKey } from '../../src/config/cluster-keys.ts';
import { t } from '../i18n.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/fields.tsx';
import type { SaveSettings } from './store.ts';

/** Stores the login for an image registry. `name` is the host of the login to replace. */
export function RegistryDialog({
  name,
  save,
  onClose,
}: {
  name?: string;
  save: SaveSettings;
  onClose: () => void;
}) {
  const [host, setHost] = useState(name ?? '');
  const [user, setUser] = useState('');
  const [password, setPassword] = useState('');
  const hostError =
    host && !isClusterSettingKey(`registry.${host}`)
      ? t('Enter a host name with an optional port, such as ghcr.io.')
      : undefined;
  const userError = /[\s:]/.test(user) ? t('The name cannot contain spaces or colons.') : undefined;
  return (
    <FormDialog
      title={name ? t('Replace') : t('Add a registry')}
      subject={name}
      submitLabel={t('Save')}
      description={t(
        'The nodes use this login to pull private images. It replaces an earlier login for the same registry.',
      )}
      isIncomplete={!host || !user || !password || Boolean(hostError || userError)}
      command={['cluster', 'config', 'set', `registry.${host || 'HOST'}`, '--user', user || 'USER']}
      onSubmit={() => save({ set: { [`registry.${host}`]: `${user}:${password}` } })}
      onClose={onClose}
    >
      {!name && (
        <TextField
          label={t('Registry')}
          example="ghcr.io"
          error={hostError}
          value={host}
          onChange={(text) => setHost(text.trim())}
        />
      )}
      <TextField label={t('User')} error={userError} value={user} onChange={setUser} />
      <TextField label={t('Password or token')} isSecret value={password} onChange={setPassword} />
    </FormDialog>
  );
}

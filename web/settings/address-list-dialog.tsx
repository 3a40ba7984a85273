import { useState } from 'preact/hooks';
import { isClusterSettingKey } from '../../src/config/cluster-keys.ts';
import { t } from '../i18n.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/fields.tsx';
import { ADDRESS_LIST_DESCRIPTION } from './catalog.ts';
import type { SettingsProps } from './store.ts';
import { configSetCommand } from './values.ts';

/** Stores a new list of client addresses, which sites and ports can then admit by its name. */
export function AddressListDialog({ config, save, onClose }: SettingsProps & { onClose: () => void }) {
  const [name, setName] = useState('');
  const [addresses, setAddresses] = useState('');
  const key = `addresses.${name || 'NAME'}`;
  const value = addresses.trim();
  const isTaken = config.settings.some((setting) => setting.key === key);
  const isInvalid = name !== '' && !isClusterSettingKey(key);
  const nameError = isTaken
    ? t('A list with this name exists.')
    : isInvalid
      ? t('Use lower-case letters, digits and "-", and start with a letter.')
      : undefined;
  return (
    <FormDialog
      title={t('Add an address list')}
      submitLabel={t('Save')}
      isIncomplete={!name || !value || nameError !== undefined}
      command={configSetCommand([{ key, value: value || 'ADDRESSES', secret: false }])}
      onSubmit={() => save({ set: { [key]: value } })}
      onClose={onClose}
    >
      <TextField
        label={t('Name')}
        example="office"
        error={nameError}
        value={name}
        onChange={(text) => setName(text.trim())}
      />
      <TextField
        label={t('Addresses')}
        hint={ADDRESS_LIST_DESCRIPTION.description}
        example={ADDRESS_LIST_DESCRIPTION.example}
        rows={4}
        value={addresses}
        onChange={setAddresses}
      />
    </FormDialog>
  );
}

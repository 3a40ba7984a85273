import { useState } from 'preact/hooks';
import type { ClusterSetting__Output as ClusterSetting } from '../../src/generated/covey/v1/ClusterSetting.ts';
import { t } from '../i18n.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/fields.tsx';
import { describeSetting } from './catalog.ts';
import { OverrideNotes } from './override-notes.tsx';
import type { SettingsProps } from './store.ts';
import { configSetCommand, groupOverrides } from './values.ts';

type Props = SettingsProps & { setting: ClusterSetting; onClose: () => void };

const editableValueOf = ({ secret, value }: ClusterSetting) => (secret ? '' : value);

/** Edits a setting together with those that it depends on. Only changed values are sent. */
export function SettingDialog({ setting, config, save, onClose }: Props) {
  const { title, companions = [] } = describeSetting(setting.key);
  const fields = [
    setting,
    ...companions.flatMap((key) => config.settings.filter((each) => each.key === key)),
  ];
  const [typed, setTyped] = useState<Record<string, string>>({});
  const textOf = (field: ClusterSetting) => typed[field.key] ?? editableValueOf(field);
  const changes = fields
    .filter((field) => textOf(field) !== editableValueOf(field))
    .map((field) => ({ ...field, value: field.secret ? textOf(field) : textOf(field).trim() }));
  const emptied = changes.filter(({ value }) => value === '').map(({ key }) => key);
  return (
    <FormDialog
      title={t('Edit')}
      subject={title}
      submitLabel={t('Save')}
      isIncomplete={changes.length === 0 || emptied.length > 0}
      command={configSetCommand(
        changes.length > 0 ? changes : [{ ...setting, value: setting.value || 'VALUE' }],
      )}
      onSubmit={() => save({ set: Object.fromEntries(changes.map(({ key, value }) => [key, value])) })}
      onClose={onClose}
    >
      {fields.map((field) => (
        <SettingField
          key={field.key}
          setting={field}
          value={textOf(field)}
          error={emptied.includes(field.key) ? t('Enter a value. To remove a setting, reset it.') : undefined}
          onChange={(value) => setTyped({ ...typed, [field.key]: value })}
        />
      ))}
      <OverrideNotes overrides={groupOverrides(config, setting.key)} />
    </FormDialog>
  );
}

interface FieldProps {
  setting: ClusterSetting;
  value: string;
  error: string | undefined;
  onChange: (value: string) => void;
}

function SettingField({ setting: { key, secret, source }, ...field }: FieldProps) {
  const { title, description, defaultValue = '', example = defaultValue, isMultiline } = describeSetting(key);
  return (
    <TextField
      {...field}
      label={title}
      hint={description}
      isSecret={secret}
      rows={isMultiline ? 4 : 0}
      example={secret && source === 'cluster' ? t('Unchanged') : example}
    />
  );
}

export function UnsetDialog({ title, setting: { key, secret }, save, onClose }: Props & { title: string }) {
  const { defaultValue } = describeSetting(key);
  return (
    <FormDialog
      title={title}
      subject={key}
      isDanger
      description={
        secret
          ? t('Deletes this secret from the cluster. You cannot undo this.')
          : t('Removes the value from the cluster, so that the default applies.')
      }
      command={['cluster', 'config', 'remove', key]}
      onSubmit={() => save({ unset: [key] })}
      onClose={onClose}
    >
      {defaultValue && <p>{t('Default: {}', defaultValue)}</p>}
    </FormDialog>
  );
}

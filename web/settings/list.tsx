import { RotateCcw, Trash2 } from 'lucide';
import { useState } from 'preact/hooks';
import type { ClusterSetting__Output as ClusterSetting } from '../../src/generated/covey/v1/ClusterSetting.ts';
import { useUi } from '../context.ts';
import { formatRelativeTime } from '../format.ts';
import { t } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { CopyButton } from '../ui/code.tsx';
import { describeSetting, settingGroupOf } from './catalog.ts';
import { OverrideNotes } from './override-notes.tsx';
import { ReceiverDialog } from './receiver-dialog.tsx';
import { RegistryDialog } from './registry-dialog.tsx';
import { SettingDialog, UnsetDialog } from './setting-dialog.tsx';
import type { SettingsProps } from './store.ts';
import { groupOverrides } from './values.ts';

/** Lists settings with their values. Admins also get the buttons that change them. */
export function SettingList({ settings, ...store }: SettingsProps & { settings: readonly ClusterSetting[] }) {
  const { isAdmin } = useUi();
  return (
    <ul class="cluster-settings">
      {settings.map((setting) => {
        const { title, description } = describeSetting(setting.key);
        return (
          <li key={setting.key}>
            <div class="setting-text">
              <p>
                <b>{title}</b>{' '}
                <small>
                  <code>{setting.key}</code>
                </small>
              </p>
              <small>{description}</small>
            </div>
            <div class="setting-text">
              <SettingValue setting={setting} />
              <OverrideNotes overrides={groupOverrides(store.config, setting.key)} />
            </div>
            {isAdmin && setting.source !== 'node' && <SettingActions setting={setting} {...store} />}
          </li>
        );
      })}
    </ul>
  );
}

/** For a secret, the peer sends only a public part, such as the public key. */
function SettingValue({ setting: { key, value, secret, source, changed, by } }: { setting: ClusterSetting }) {
  const { defaultValue } = describeSetting(key);
  if (source !== 'cluster')
    return (
      <p class="muted">
        {value || defaultValue ? (
          <>
            <code>{value || defaultValue}</code> <Badge>{t('Default')}</Badge>
          </>
        ) : (
          t('Not set')
        )}
      </p>
    );
  const notes = [
    changed > 0 && formatRelativeTime(changed),
    by,
    defaultValue && t('Default: {}', defaultValue),
  ];
  return (
    <>
      <div class="setting-value">
        {value && <code>{value}</code>}
        {secret && <Badge>{t('Encrypted')}</Badge>}
        {value && describeSetting(key).isMultiline && <CopyButton text={value} label={t('Copy {}', key)} />}
      </div>
      <small>{notes.filter(Boolean).join(' · ')}</small>
    </>
  );
}

function SettingActions(props: SettingsProps & { setting: ClusterSetting }) {
  const { key, source } = props.setting;
  const [dialog, setDialog] = useState<'edit' | 'unset'>();
  const onClose = () => setDialog(undefined);
  const NamedDialog = NAMED_DIALOGS[settingGroupOf(key)];
  const isNamed = NamedDialog !== undefined || settingGroupOf(key) === 'addresses';
  const [edit, unset] = [NamedDialog ? t('Replace') : t('Edit'), isNamed ? t('Remove') : t('Reset')];
  return (
    <div class="row">
      {source === 'cluster' && (
        <Button
          isSmall
          icon={isNamed ? Trash2 : RotateCcw}
          label={`${unset} ${key}`}
          onClick={() => setDialog('unset')}
        />
      )}
      <Button isSmall label={`${edit} ${key}`} onClick={() => setDialog('edit')}>
        {edit}
      </Button>
      {dialog === 'unset' && <UnsetDialog {...props} title={unset} onClose={onClose} />}
      {dialog === 'edit' &&
        (NamedDialog ? (
          <NamedDialog {...props} name={describeSetting(key).title} onClose={onClose} />
        ) : (
          <SettingDialog {...props} onClose={onClose} />
        ))}
    </div>
  );
}

/** The dialogs for the groups whose entries users add and name. */
const NAMED_DIALOGS: Readonly<Record<string, typeof ReceiverDialog>> = {
  registry: RegistryDialog,
  webhooks: ReceiverDialog,
};

import { type SettingChange, settingChangeText } from '../../src/lib/setting-changes.ts';
import { t } from '../i18n.ts';

export function SettingChanges({ changes }: { changes: readonly SettingChange[] }) {
  if (changes.length === 0) return null;
  return (
    <ul aria-label={t('Changed settings')}>
      {changes.map((change) => (
        <li key={change.key}>
          <code>{settingChangeText(change)}</code>
        </li>
      ))}
    </ul>
  );
}

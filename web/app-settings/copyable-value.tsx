import { t } from '../i18n.ts';
import { CopyButton } from '../ui/code.tsx';

/** Shows a value that the user has to enter elsewhere. */
export const CopyableValue = ({ label, value }: { label: string; value: string }) => (
  <div>
    <small>{label}</small>
    <div class="command">
      <code>{value}</code>
      <CopyButton text={value} label={t('Copy: {}', label)} />
    </div>
  </div>
);

import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { TextField } from '../ui/fields.tsx';

interface DomainValue {
  domain: string;
  upstream: string;
}

/** @param detected the service and port that covey uses if the user enters none */
export function DomainFields({
  value,
  detected,
  onChange,
}: {
  value: DomainValue;
  detected?: string | undefined;
  onChange: (changes: Partial<DomainValue>) => void;
}) {
  const allowed = useUi().me?.limits?.domains;
  return (
    <div class="grid">
      <TextField
        label={t('Domain')}
        example="app.example.com"
        hint={
          allowed
            ? t('Allowed: {}', allowed.join(', ') || t('None'))
            : t('Served over HTTPS. It may have a path.')
        }
        value={value.domain}
        onChange={(text) => onChange({ domain: text.trim() })}
      />
      <TextField
        label={t('Service and port')}
        example={detected ? t('Automatic: {}', detected) : t('Automatic')}
        hint={t('Optional, such as web:8080.')}
        value={value.upstream}
        onChange={(text) => onChange({ upstream: text.trim() })}
      />
    </div>
  );
}

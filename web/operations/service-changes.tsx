import type { ServiceChange__Output as ServiceChange } from '../../src/generated/covey/v1/ServiceChange.ts';
import { t } from '../i18n.ts';

function describeChange({ service, change, startFirst }: ServiceChange): string {
  if (change === 'added') return t('{} is added', service);
  if (change === 'removed') return t('{} is removed', service);
  return startFirst ? t('{} is replaced without a pause', service) : t('{} is replaced', service);
}

/** Shows which services a plan changes, and why. */
export function ServiceChanges({
  services,
  restoresData,
}: {
  services: readonly ServiceChange[];
  restoresData: boolean;
}) {
  if (services.length === 0) return null;
  const changed = services.filter(({ change }) => change !== 'kept');
  if (changed.length === 0) return <p>{t('No service has changed, so nothing restarts.')}</p>;
  const kept = services.filter(({ change }) => change === 'kept').map(({ service }) => service);
  return (
    <ul aria-label={t('Services')}>
      {changed.map((each) => (
        <li key={each.service}>
          {describeChange(each)}
          {each.reasons.length > 0 && ` (${each.reasons.join(', ')})`}
        </li>
      ))}
      {kept.length > 0 && <li>{t('Unchanged: {}', kept.join(', '))}</li>}
      {restoresData && (
        <li>
          {t(
            'If this fails, covey restores the previous release, and its data unless a new service has started.',
          )}
        </li>
      )}
    </ul>
  );
}

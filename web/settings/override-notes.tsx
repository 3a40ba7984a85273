import { t } from '../i18n.ts';
import type { SharedOverride } from './values.ts';

/** Names the nodes whose own files replace or extend a cluster setting. */
export const OverrideNotes = ({ overrides }: { overrides: readonly SharedOverride[] }) =>
  overrides.map(({ nodes, source, value, additional }) => (
    <small key={`${nodes} ${source}`} class="toned" data-tone={additional ? 'neutral' : 'warn'}>
      {additional
        ? t('Extended by {} on {}', source, nodes.join(', '))
        : t('Overridden by {} on {}', source, nodes.join(', '))}
      {value && (
        <>
          {' '}
          – <code>{value}</code>
        </>
      )}
    </small>
  ));

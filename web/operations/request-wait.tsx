import type { RequestWait__Output } from '../../src/generated/covey/v1/RequestWait.ts';
import { formatDuration } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { InlineCode } from '../ui/inline-code.tsx';

/** Shows how long an operation held requests, the largest cause, and the fix if there is one. */
export const RequestWait = ({ wait: { heldMs, causeMs, cause, fix } }: { wait: RequestWait__Output }) => (
  <Alert tone={fix ? 'warn' : 'neutral'} title={t('Requests waited up to {}', formatDuration(heldMs))}>
    <p>{t('Largest cause ({}): {}.', formatDuration(causeMs), cause)}</p>
    {fix && (
      <p class="muted">
        <InlineCode text={fix} />
      </p>
    )}
  </Alert>
);

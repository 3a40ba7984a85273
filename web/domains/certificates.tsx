import type { CertificateStatus__Output as CertificateStatus } from '../../src/generated/covey/v1/CertificateStatus.ts';
import type { RetryCertificatesReply__Output as RetryCertificatesReply } from '../../src/generated/covey/v1/RetryCertificatesReply.ts';
import { callApi } from '../api.ts';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { useUi } from '../context.ts';
import type { StatusLabel } from '../facts.ts';
import { formatDateTime } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { showToast } from '../ui/toast.tsx';

const CERTIFICATE_STATES: Readonly<Record<string, StatusLabel>> = {
  valid: { word: t('Valid certificate'), tone: 'ok' },
  pending: { word: t('Not issued yet'), tone: 'busy' },
  'waiting-for-dns': { word: t('Waiting for DNS'), tone: 'warn' },
  'on-demand': { word: t('Issued on demand'), tone: 'neutral' },
  failed: { word: t('Order failed'), tone: 'bad' },
  'not-renewed': { word: t('Not renewed'), tone: 'warn' },
  expired: { word: t('Expired'), tone: 'bad' },
};

export function CertificateState({ certificate }: { certificate: CertificateStatus | undefined }) {
  if (!certificate) return <span class="muted">–</span>;
  const { state, issuer, expiresAt } = certificate;
  const { word, tone } = CERTIFICATE_STATES[state] ?? { word: t('Unknown'), tone: 'neutral' };
  return (
    <>
      <Badge tone={tone}>{word}</Badge>
      {expiresAt > 0 && <small>{t('{}, valid until {}', issuer, formatDateTime(expiresAt))}</small>}
    </>
  );
}

/** Shows why a certificate is missing. Only staff may retry, and only an order that is waiting. */
export function CertificateProblem({
  certificate: { app, problem, detail, retryAt, dnsChallenge },
}: {
  certificate: CertificateStatus;
}) {
  const { canAct, isTenant } = useUi();
  const [dialog, open] = useDialogSlot();
  const title = t('Retry the order');
  const confirm = () =>
    open(FormDialog, {
      title,
      command: ['domain', 'certificates', app, '--retry'],
      onSubmit: () => retryOrders(app),
    });
  return (
    <>
      <Alert
        tone="bad"
        title={<InlineCode text={problem} />}
        actions={
          canAct &&
          !isTenant &&
          (dnsChallenge || retryAt > 0) && (
            <Button isSmall onClick={confirm}>
              {title}
            </Button>
          )
        }
      >
        {detail && <p class="muted">{detail}</p>}
        {retryAt > 0 && <p class="muted">{t('Next attempt: {}', formatDateTime(retryAt))}</p>}
      </Alert>
      {dialog}
    </>
  );
}

async function retryOrders(app: string): Promise<void> {
  const { hosts, rateLimited } = await callApi<RetryCertificatesReply>('RetryCertificates', { app });
  if (hosts.length > 0) showToast(t('Retrying {}.', hosts.join(', ')));
  if (rateLimited.length > 0)
    showToast(t('Cannot retry {} before its rate limit expires.', rateLimited.join(', ')), 'bad');
  if (hosts.length + rateLimited.length === 0) showToast(t('No order is waiting for a retry.'), 'neutral');
}

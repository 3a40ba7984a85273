import type { HostDns__Output as HostDns } from '../../src/generated/covey/v1/HostDns.ts';
import type { StatusLabel } from '../facts.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';

const DNS_STATES: Readonly<Record<string, StatusLabel>> = {
  cluster: { word: t('DNS points to this cluster'), tone: 'ok' },
  elsewhere: { word: t('DNS points elsewhere'), tone: 'warn' },
  missing: { word: t('No DNS record'), tone: 'bad' },
  unknown: { word: t('DNS did not respond'), tone: 'neutral' },
};

export function DnsBadge({ dns }: { dns: HostDns | undefined }) {
  const { word, tone } = DNS_STATES[dns?.state ?? ''] ?? { word: t('DNS not checked'), tone: 'neutral' };
  return (
    <>
      <Badge tone={tone}>{word}</Badge>
      {dns?.addresses[0] && <small>{dns.addresses.slice(0, 3).join(', ')}</small>}
    </>
  );
}

/** Explains how to fix the hosts that do not resolve to the cluster. */
export function DnsAdvice({ states }: { states: readonly HostDns[] }) {
  const hosts = states
    .filter(({ state }) => state === 'missing' || state === 'elsewhere')
    .map(({ host }) => host);
  return (
    hosts.length > 0 && (
      <Alert tone="warn" title={t('Check the DNS records of {}.', hosts.join(', '))}>
        <p class="muted">
          {t(
            'Each host needs an A or AAAA record with the public address of a node, or with an address that is forwarded to the nodes.',
          )}
        </p>
      </Alert>
    )
  );
}

import type { HostDns__Output as HostDns } from '../../src/generated/covey/v1/HostDns.ts';
import type { StatusLabel } from '../facts.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';

const DNS_STATES: Readonly<Record<string, StatusLabel>> = {
  cluster: { word: t('DNS points to this cluster'), tone: 'ok' },
  proxy: { word: t('DNS points to a proxy'), tone: 'ok' },
  mixed: { word: t('DNS also points elsewhere'), tone: 'bad' },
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

/** Explains how to fix the hosts that do not resolve to the cluster, or not only to it. */
export function DnsAdvice({ states }: { states: readonly HostDns[] }) {
  const faulty = states.filter(({ state }) => ['missing', 'elsewhere', 'mixed'].includes(state));
  const mixed = faulty.filter(({ state }) => state === 'mixed');
  return (
    faulty.length > 0 && (
      <Alert tone="warn" title={t('Check the DNS records of {}.', faulty.map(({ host }) => host).join(', '))}>
        {faulty.length > mixed.length && (
          <p class="muted">
            {t(
              'Each host needs an A or AAAA record with the public address of a node, or with an address that is forwarded to the nodes.',
            )}
          </p>
        )}
        {mixed.map(({ host, foreignAddresses }) => (
          <p key={host} class="muted">
            {t('{} also resolves to {}, which no node has.', host, foreignAddresses.join(', '))}
          </p>
        ))}
      </Alert>
    )
  );
}

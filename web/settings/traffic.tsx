import { Globe, Network } from 'lucide';
import type { DnsNode__Output as DnsNode } from '../../src/generated/covey/v1/DnsNode.ts';
import type { DnsReply__Output as DnsReply } from '../../src/generated/covey/v1/DnsReply.ts';
import type { DnsZone__Output as DnsZone } from '../../src/generated/covey/v1/DnsZone.ts';
import type { FloatingIpReply__Output as FloatingIpReply } from '../../src/generated/covey/v1/FloatingIpReply.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import type { StatusLabel } from '../facts.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Command } from '../ui/code.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Card, Facts, Section } from '../ui/layout.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';

const HEALTH: Readonly<Record<string, StatusLabel>> = {
  serving: { word: t('Serving'), tone: 'ok' },
  recovering: { word: t('Recovering'), tone: 'busy' },
  uncertain: { word: t('Uncertain'), tone: 'warn' },
  down: { word: t('Not serving'), tone: 'bad' },
};

function NodeHealth({ health, drained, reason }: DnsNode) {
  const { word, tone } = HEALTH[health] ?? { word: health, tone: 'neutral' };
  return (
    <>
      <Badge tone={drained ? 'warn' : tone}>{drained ? t('Drained') : word}</Badge>
      <small>{reason}</small>
    </>
  );
}

const NODE_COLUMNS: readonly Column<DnsNode>[] = [
  { title: t('Node'), cell: ({ name }) => <a href={linkTo('nodes', name)}>{name}</a> },
  {
    title: t('Public addresses'),
    cell: ({ addresses }) => <span class="multiline">{addresses.join('\n') || '–'}</span>,
  },
  { title: t('Status'), cell: (node) => <NodeHealth {...node} /> },
];

/** Shows the two mechanisms that direct clients away from a lost node. */
export function TrafficSettings() {
  const dns = useFetched((signal) => callApi<DnsReply>('Dns', {}, signal));
  const floatingIp = useFetched((signal) => callApi<FloatingIpReply>('FloatingIp', {}, signal));
  return (
    <>
      <Section
        title={t('Managed DNS')}
        description={t('covey keeps your DNS records pointed at the nodes that can serve requests.')}
      >
        <Loaded fetched={dns}>
          {(reply) => (
            <>
              <Problems {...reply} />
              <ManagedDns {...reply} />
            </>
          )}
        </Loaded>
      </Section>
      <Section
        title={t('Floating IP')}
        description={t('One address that moves to another node if its node is lost.')}
      >
        <Loaded fetched={floatingIp}>
          {(reply) => (
            <>
              <Problems {...reply} />
              <FloatingIp {...reply} />
            </>
          )}
        </Loaded>
      </Section>
    </>
  );
}

const Problems = ({ problems, warnings }: Pick<DnsReply, 'problems' | 'warnings'>) =>
  [...problems, ...warnings].map((text) => (
    <Alert key={text} tone={problems.includes(text) ? 'bad' : 'warn'} title={<InlineCode text={text} />} />
  ));

function ManagedDns({ zones, nodes }: DnsReply) {
  const { isAdmin } = useUi();
  if (zones.length === 0)
    return (
      <Empty icon={Globe} title={t('covey manages no DNS zone.')}>
        {isAdmin && (
          <Command command="covey cluster dns set example.com --provider cloudflare --name '*.apps.example.com' < dns.env" />
        )}
      </Empty>
    );
  return (
    <>
      {zones.map((zone) => (
        <ZoneCard key={zone.zone} {...zone} />
      ))}
      <Table label={t('Nodes')} columns={NODE_COLUMNS} rows={nodes} keyOf={({ name }) => name} />
    </>
  );
}

const ZoneCard = ({ zone, provider, server, hook, names, ttl, published, error, by }: DnsZone) => (
  <Card title={zone} actions={error && <Badge tone="bad">{t('Failed')}</Badge>}>
    <Facts
      facts={[
        [t('Provider'), [provider, server, hook].filter(Boolean).join(' · ')],
        [t('Managed names'), names.join(', ') || t('None. The zone is used only for certificates.')],
        [t('Published addresses'), published.map(({ node, address }) => `${address} (${node})`).join(', ')],
        ['TTL', `${ttl} s`],
        [t('Last changed by'), by],
        [t('Last error'), error],
      ]}
    />
  </Card>
);

function FloatingIp({ addresses, holder, standby, device, hook, by }: FloatingIpReply) {
  const { isAdmin } = useUi();
  if (addresses.length === 0)
    return (
      <Empty icon={Network} title={t('The cluster has no floating IP.')}>
        {isAdmin && <Command command={['cluster', 'floating-ip', 'set', '192.0.2.10']} />}
      </Empty>
    );
  return (
    <Card
      title={addresses.join(', ')}
      actions={<Badge tone={holder ? 'ok' : 'bad'}>{holder ? t('Serving') : t('Not serving')}</Badge>}
    >
      <Facts
        facts={[
          [t('Node'), holder && <a href={linkTo('nodes', holder)}>{holder}</a>],
          [t('Standby nodes'), standby.join(', ') || t('None')],
          [t('Network interface'), device],
          [t('Hook'), hook],
          [t('Last changed by'), by],
        ]}
      />
    </Card>
  );
}

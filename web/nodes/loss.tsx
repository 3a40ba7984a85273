import { ShieldCheck } from 'lucide';
import type { AffectedApp__Output as AffectedApp } from '../../src/generated/covey/v1/AffectedApp.ts';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import type { NodeDemand__Output as NodeDemand } from '../../src/generated/covey/v1/NodeDemand.ts';
import type { NodeLoss__Output as NodeLoss } from '../../src/generated/covey/v1/NodeLoss.ts';
import type { StatusReply__Output as StatusReply } from '../../src/generated/covey/v1/StatusReply.ts';
import { appLinkOf, linkTo } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import type { StatusLabel } from '../facts.ts';
import { appTitleOf, formatSize, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Command } from '../ui/code.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Section } from '../ui/layout.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';

/** The effects of a node's loss on an app, most severe first. */
const EFFECTS: Readonly<Record<string, StatusLabel>> = {
  down: { word: t('Stays down'), tone: 'bad' },
  stops: { word: t('Stops'), tone: 'bad' },
  restarts: { word: t('Fails over'), tone: 'ok' },
  'loses-replica': { word: t('Loses its replica'), tone: 'warn' },
  'fewer-nodes': { word: t('Runs on fewer nodes'), tone: 'neutral' },
};

const SHORTAGES: Readonly<Record<string, string>> = {
  'no-memory': t('Too little memory'),
  'no-disk': t('Too little disk space'),
};

const severityOf = ({ effect }: AffectedApp) => Object.keys(EFFECTS).indexOf(effect);

function EffectBadge({ effect, risk }: AffectedApp) {
  const shortage = effect === 'restarts' && SHORTAGES[risk?.capacity ?? ''];
  const { word, tone } = EFFECTS[effect] ?? { word: effect, tone: 'neutral' };
  return <Badge tone={shortage ? 'bad' : tone}>{shortage || word}</Badge>;
}

function DataAtRisk({ risk }: AffectedApp) {
  if (!risk) return '–';
  if (risk.atRiskSeconds < 0) return risk.failover === 'none' ? t('All data') : t('Unknown');
  return (
    <>
      {formatTimeSpan(risk.atRiskSeconds * 1_000)}
      {risk.unreplicated.length > 0 && <small>{t('and unreplicated data')}</small>}
    </>
  );
}

const APP_COLUMNS: readonly Column<AffectedApp>[] = [
  {
    title: t('App'),
    sortBy: ({ app }) => app,
    cell: ({ app, reason }) => (
      <>
        <a href={appLinkOf(app)}>{appTitleOf({ name: app })}</a>
        <small title={reason}>
          <InlineCode text={reason} />
        </small>
      </>
    ),
  },
  { title: t('Effect'), width: '11rem', sortBy: severityOf, cell: (app) => <EffectBadge {...app} /> },
  { title: t('Failover to'), from: 'medium', width: '8.5rem', cell: ({ risk }) => risk?.restartOn || '–' },
  { title: t('Data at risk'), from: 'medium', width: '10rem', cell: (app) => <DataAtRisk {...app} /> },
  { title: t('New replica'), from: 'wide', width: '9rem', cell: ({ newSlave }) => newSlave || '–' },
];

const Demand = ({ needed, free }: { needed: number; free: number }) => (
  <>
    {needed > free ? <Badge tone="bad">{formatSize(needed)}</Badge> : formatSize(needed)}
    <small>{t('{} available', formatSize(free))}</small>
  </>
);

const DEMAND_COLUMNS: readonly Column<NodeDemand>[] = [
  { title: t('Node'), cell: ({ node }) => <a href={linkTo('nodes', node)}>{node}</a> },
  { title: t('Memory'), cell: (each) => <Demand needed={each.memoryBytes} free={each.freeMemoryBytes} /> },
  { title: t('Disk'), cell: (each) => <Demand needed={each.diskBytes} free={each.freeDiskBytes} /> },
];

/** Shows the effects that the loss of a node would have now. */
export function NodeLossForecast({ node: { name } }: { node: Node }) {
  const status = useFetched((signal) => callApi<StatusReply>('Status', { ifLost: name }, signal), name);
  return (
    <>
      <Loaded fetched={status}>{({ ifLost }) => ifLost && <Forecast loss={ifLost} />}</Loaded>
      <Command command={['status', '--if-lost', name]} />
    </>
  );
}

const Forecast = ({ loss }: { loss: NodeLoss }) => (
  <>
    <Section
      title={t('If {} is lost now', loss.node)}
      description={t('This is a forecast. It changes nothing.')}
    >
      <Alert
        tone={loss.keepsMajority ? 'ok' : 'bad'}
        title={
          loss.keepsMajority
            ? t('Consul keeps its majority.')
            : t('Consul loses its majority. Deploys, moves and failovers are not possible.')
        }
      >
        <p class="muted">{t('Voters left: {} of {}.', loss.votersLeft, loss.voters)}</p>
      </Alert>
      {loss.traffic.map((text) => (
        <Alert key={text} tone="neutral" title={<InlineCode text={text} />} />
      ))}
      <Table
        label={t('Affected apps')}
        columns={APP_COLUMNS}
        rows={loss.apps.toSorted((a, b) => severityOf(a) - severityOf(b))}
        keyOf={({ app }) => app}
        rowHeightRem={3.25}
        empty={<Empty icon={ShieldCheck} title={t('No app is affected.')} />}
      />
    </Section>
    {loss.demands.length > 0 && (
      <Section title={t('Capacity needed on other nodes')}>
        <Table
          label={t('Capacity needed on other nodes')}
          columns={DEMAND_COLUMNS}
          rows={loss.demands}
          keyOf={({ node }) => node}
        />
      </Section>
    )}
  </>
);

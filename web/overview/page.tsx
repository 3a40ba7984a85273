import { Box, Plus } from 'lucide';
import { useUi } from '../context.ts';
import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { ClusterProblems, NoticesAndResolved } from '../problems/list.tsx';
import { Badge } from '../ui/badge.tsx';
import { LinkButton } from '../ui/button.tsx';
import { Command } from '../ui/code.tsx';
import { PageHeader, Section } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { AppTable, useAppFilter } from './app-table.tsx';
import { NodeCard } from './node-card.tsx';
import { ResourceTable } from './resource-table.tsx';
import { MissingReplicas, Summary } from './summary.tsx';

/** With more nodes, the cards omit the load, so that the apps stay near the top of the page. */
const MAX_DETAILED_NODES = 8;

/** The start page: the problems first, then the key figures, the nodes and the apps. */
export function OverviewPage() {
  const { cluster, isTenant } = useUi();
  const { apps, nodes, status } = cluster;
  const isCompact = isTenant || nodes.length > MAX_DETAILED_NODES;
  const badge =
    status.problems.length > 0 ? (
      <Badge tone="bad">{formatCount(status.problems.length, 'problem')}</Badge>
    ) : (
      <Badge tone="ok">{t('No problems')}</Badge>
    );
  return (
    <>
      <PageHeader title={t('Overview')} badge={badge} actions={<NewAppButton />} />
      <ClusterProblems />
      <MissingReplicas />
      <NoticesAndResolved />
      {apps.length > 0 ? <Summary /> : <NoApps />}
      <Section title={t('Nodes')}>
        <div class={isCompact ? 'node-grid-compact' : 'grid'}>
          {nodes.map((node) => (
            <NodeCard key={node.name} node={node} isCompact={isCompact} />
          ))}
        </div>
      </Section>
      {apps.length > 0 && <AppsSection title={t('Apps')} />}
    </>
  );
}

export function AppsPage() {
  const hasApps = useUi().cluster.apps.length > 0;
  return (
    <>
      <PageHeader title={t('Apps')} actions={<NewAppButton />} />
      {hasApps ? <AppsSection title={t('All apps')} /> : <NoApps />}
      {hasApps && <ResourceTable />}
    </>
  );
}

function AppsSection({ title }: { title: string }) {
  const { shown, controls } = useAppFilter();
  return (
    <Section title={title} actions={controls}>
      <AppTable apps={shown} />
    </Section>
  );
}

const NewAppButton = () =>
  useUi().canAct && (
    <LinkButton variant="primary" icon={Plus} href="#/new">
      {t('New app')}
    </LinkButton>
  );

const NoApps = () => (
  <Empty
    icon={Box}
    title={t('No apps yet')}
    description={t(
      'Paste a compose file, enter a git URL, or run this command in the directory of a compose project.',
    )}
  >
    <Command command={['up', '--domain', 'shop.example.com']} />
    {useUi().canAct && <LinkButton href="#/new">{t('Deploy your first app')}</LinkButton>}
  </Empty>
);

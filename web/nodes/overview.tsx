import { Box } from 'lucide';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { NodeLoadCharts } from '../charts/node-charts.tsx';
import { useUi } from '../context.ts';
import { isNodeReachable } from '../facts.ts';
import { formatCount, formatNumber, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { LinkButton } from '../ui/button.tsx';
import { Card, Facts, Stat } from '../ui/layout.tsx';
import { nodeRolesOf, nodeVersionOf } from './describe.ts';
import { FindingAlert } from './doctor.tsx';
import { ResourceStats } from './resource-stats.tsx';
import { UpdatesCard } from './updates.tsx';

export function NodeOverview({ node }: { node: Node }) {
  const status = useUi().cluster.status.nodes.find(({ name }) => name === node.name);
  const failedChecks = status?.findings.filter(({ state, app }) => state === 'error' && !app) ?? [];
  return (
    <>
      {isNodeReachable(node) ? (
        failedChecks.map((finding) => <FindingAlert key={finding.check} finding={finding} />)
      ) : (
        <Alert
          tone="bad"
          title={t('{} is unreachable.', node.name)}
          actions={
            <LinkButton isSmall href={linkTo('nodes', node.name, 'apps')}>
              {t('Show its apps')}
            </LinkButton>
          }
        >
          <p class="muted">{status?.error}</p>
          {node.state === 'alive' && <p class="muted">{t('The apps on this node may still be running.')}</p>}
        </Alert>
      )}
      <div class="grid four">
        <Stat
          title={t('Apps')}
          icon={Box}
          value={formatNumber(node.masters)}
          detail={formatCount(node.slaves, 'replica')}
        />
        <ResourceStats nodes={[node]} />
      </div>
      <NodeLoadCharts node={node.name} />
      <div class="grid two">
        <Card title={t('Details')}>
          <Facts
            facts={[
              [t('Address'), node.address],
              [t('Zone'), node.zone],
              [t('Role'), nodeRolesOf(node)],
              [t('Architecture'), node.architecture],
              [t('Version'), nodeVersionOf(node)],
              [t('Containers'), status?.reachable && status.containers.length],
              [t('Incoming replicas'), node.incomingBytes > 0 && formatSize(node.incomingBytes)],
            ]}
          />
        </Card>
        <UpdatesCard nodes={[node]} />
      </div>
    </>
  );
}

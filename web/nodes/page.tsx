import { Plus, Server } from 'lucide';
import { useState } from 'preact/hooks';
import { type PageProps, useUi } from '../context.ts';
import { describeNodeState, isNodeReachable } from '../facts.ts';
import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { FilterField } from '../ui/fields.tsx';
import { PageHeader, Section, Stat } from '../ui/layout.tsx';
import { AddNodeDialog } from './add-dialog.tsx';
import { NodePage } from './node-page.tsx';
import { ResourceStats } from './resource-stats.tsx';
import { NodeTable } from './table.tsx';
import { UpdatesCard } from './updates.tsx';

/** The pages `#/nodes` and `#/nodes/NAME/TAB`. */
export const NodesPage = ({ path: [name = '', tab = ''] }: PageProps) =>
  name ? <NodePage key={name} name={name} tabName={tab} /> : <NodeList />;

function NodeList() {
  const { cluster, canAct } = useUi();
  const { nodes } = cluster;
  const [isAdding, setIsAdding] = useState(false);
  const [filter, setFilter] = useState('');
  const reachable = nodes.filter(isNodeReachable).length;
  const voters = nodes.filter(({ voter }) => voter).length;
  const matches = nodes.filter((node) =>
    [node.name, node.address, node.zone, describeNodeState(node).word]
      .join(' ')
      .toLowerCase()
      .includes(filter.trim().toLowerCase()),
  );
  return (
    <>
      <PageHeader
        title={t('Nodes')}
        description={t('The servers that run your apps and store their replicas.')}
        actions={
          canAct && (
            <Button variant="primary" icon={Plus} onClick={() => setIsAdding(true)}>
              {t('Add a node')}
            </Button>
          )
        }
      />
      <div class="grid four">
        <Stat
          title={t('Reachable nodes')}
          icon={Server}
          value={t('{} of {}', reachable, nodes.length)}
          tone={reachable < nodes.length ? 'bad' : undefined}
          detail={voters > 0 && formatCount(voters, 'voter')}
        />
        <ResourceStats nodes={nodes} />
      </div>
      <Section
        title={t('All nodes')}
        actions={<FilterField label={t('Filter nodes')} value={filter} onChange={setFilter} />}
      >
        <NodeTable nodes={matches} />
      </Section>
      <UpdatesCard nodes={nodes} />
      {isAdding && <AddNodeDialog onClose={() => setIsAdding(false)} />}
    </>
  );
}

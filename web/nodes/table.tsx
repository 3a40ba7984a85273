import { SearchX } from 'lucide';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { describeNodeState } from '../facts.ts';
import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { Menu } from '../ui/menu.tsx';
import { Meter } from '../ui/meter.tsx';
import { Empty } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { useNodeActions } from './actions.tsx';
import { nodeRolesOf, nodeVersionOf, sumResources } from './describe.ts';
import { NodeStateBadge } from './state-badge.tsx';
import { UpdateBadges } from './updates.tsx';

function usageColumn(title: string, resource: 'cpu' | 'memory' | 'disk'): Column<Node> {
  const fractionOf = (node: Node) => sumResources([node])?.[resource].fraction ?? -1;
  return {
    title,
    from: resource === 'memory' ? 'medium' : 'wide',
    sortBy: fractionOf,
    cell: (node) =>
      fractionOf(node) < 0 ? (
        '–'
      ) : (
        <div class="node-meter">
          <Meter title={title} fraction={fractionOf(node)} />
        </div>
      ),
  };
}

const COLUMNS: readonly Column<Node>[] = [
  {
    title: t('Node'),
    sortBy: ({ name }) => name,
    cell: ({ name, address }) => (
      <>
        <a href={linkTo('nodes', name)}>{name}</a>
        <small>{address}</small>
      </>
    ),
  },
  {
    title: t('Status'),
    sortBy: (node) => describeNodeState(node).word,
    cell: (node) => (
      <div class="node-badges">
        <NodeStateBadge node={node} />
        <UpdateBadges node={node.name} />
      </div>
    ),
  },
  { title: t('Role'), from: 'wide', sortBy: nodeRolesOf, cell: (node) => nodeRolesOf(node) || '–' },
  { title: t('Zone'), from: 'wide', sortBy: ({ zone }) => zone, cell: ({ zone }) => zone || '–' },
  usageColumn(t('CPU'), 'cpu'),
  usageColumn(t('Memory'), 'memory'),
  usageColumn(t('Disk'), 'disk'),
  {
    title: t('Apps'),
    from: 'medium',
    sortBy: ({ masters }) => masters,
    cell: ({ name, masters, slaves }) => (
      <a class="nowrap" href={linkTo('nodes', name, 'apps')}>
        {formatCount(masters, 'app')}
        <small>{formatCount(slaves, 'replica')}</small>
      </a>
    ),
  },
  {
    title: t('Version'),
    from: 'medium',
    sortBy: nodeVersionOf,
    cell: ({ version, commit }) => (
      <>
        {version || '–'}
        <small>{commit}</small>
      </>
    ),
  },
];

export function NodeTable({ nodes }: { nodes: readonly Node[] }) {
  const { canAct } = useUi();
  const { actionsOf, dialog } = useNodeActions();
  const actions: Column<Node> = {
    title: t('Actions'),
    kind: 'actions',
    cell: (node) => <Menu isSmall label={t('Actions for {}', node.name)} items={actionsOf(node)} />,
  };
  return (
    <>
      <Table
        label={t('Nodes')}
        columns={[...COLUMNS, canAct && actions]}
        rows={nodes}
        keyOf={({ name }) => name}
        empty={<Empty icon={SearchX} title={t('No node matches this filter.')} />}
      />
      {dialog}
    </>
  );
}

import { Box, LayoutDashboard, ServerCrash, ServerOff, Stethoscope } from 'lucide';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { PageHeader } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { Tabs } from '../ui/tabs.tsx';
import { useNodeActions } from './actions.tsx';
import { NodeApps } from './apps.tsx';
import { nodeRolesOf } from './describe.ts';
import { NodeDoctor } from './doctor.tsx';
import { NodeLossForecast } from './loss.tsx';
import { NodeOverview } from './overview.tsx';
import { NodeStateBadge } from './state-badge.tsx';
import { UpdateBadges } from './updates.tsx';

const TABS = [
  { name: '', title: t('Overview'), icon: LayoutDashboard, Content: NodeOverview },
  { name: 'apps', title: t('Apps'), icon: Box, Content: NodeApps },
  { name: 'doctor', title: t('Doctor'), icon: Stethoscope, Content: NodeDoctor },
  { name: 'if-lost', title: t('If lost'), icon: ServerCrash, Content: NodeLossForecast },
] as const;

const PARENT = { title: t('Nodes'), href: linkTo('nodes') };

export function NodePage({ name, tabName }: { name: string; tabName: string }) {
  const node = useUi().cluster.nodes.find((each) => each.name === name);
  if (!node)
    return (
      <>
        <PageHeader title={name} parent={PARENT} />
        <Empty icon={ServerOff} title={t('This node is not a member of the cluster.')} />
      </>
    );
  const tab = TABS.find((each) => each.name === tabName) ?? TABS[0];
  return (
    <>
      <NodeHeader node={node} />
      <Tabs
        label={t('Node')}
        tabs={TABS.map((each) => ({
          ...each,
          href: linkTo('nodes', name, each.name),
          isCurrent: each === tab,
        }))}
      />
      <tab.Content node={node} />
    </>
  );
}

function NodeHeader({ node }: { node: Node }) {
  const { canAct } = useUi();
  const { actionsOf, dialog } = useNodeActions();
  // The position is the key, so that the focus stays on a button whose action changes.
  const buttons = actionsOf(node).map(({ title, icon, isDanger, onSelect }, position) => (
    <Button key={position} icon={icon} variant={isDanger ? 'danger' : undefined} onClick={onSelect}>
      {title}
    </Button>
  ));
  return (
    <>
      <PageHeader
        title={node.name}
        parent={PARENT}
        badge={
          <>
            <NodeStateBadge node={node} />
            <UpdateBadges node={node.name} />
          </>
        }
        description={[node.address, nodeRolesOf(node), node.zone].filter(Boolean).join(' · ')}
        actions={canAct && buttons}
      />
      {dialog}
    </>
  );
}

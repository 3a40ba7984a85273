import { Box, Copy } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { appLinkOf, linkTo } from '../../src/lib/ui-links.ts';
import { AppStatusBadge } from '../app/status-badge.tsx';
import { useUi } from '../context.ts';
import { isMasterLost } from '../facts.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { Section } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';

const nodeLink = (name: string) => (name ? <a href={linkTo('nodes', name)}>{name}</a> : '–');

const COLUMNS: readonly Column<App>[] = [
  {
    title: t('App'),
    sortBy: ({ name }) => name,
    cell: (app) => <a href={appLinkOf(app.name)}>{appTitleOf(app)}</a>,
  },
  { title: t('Status'), cell: (app) => <AppStatusBadge app={app} /> },
  {
    title: t('Runs on'),
    from: 'medium',
    sortBy: ({ master }) => master,
    cell: ({ master }) => nodeLink(master),
  },
  {
    title: t('Replica on'),
    from: 'medium',
    sortBy: ({ slave }) => slave,
    cell: ({ slave }) => nodeLink(slave),
  },
];

/** Lists the apps that run on a node, and those whose replicas it stores. */
export function NodeApps({ node: { name } }: { node: Node }) {
  const { cluster, canAct } = useUi();
  // An app can also have containers on other nodes than its master.
  const withContainers = new Set(
    cluster.status.nodes.find((each) => each.name === name)?.containers.map(({ app }) => app),
  );
  const running = cluster.apps.filter((app) => app.master === name || withContainers.has(app.name));
  const replicated = cluster.apps.filter(({ slave }) => slave === name);
  const actions: Column<App> = {
    title: t('Actions'),
    kind: 'actions',
    width: '7rem',
    cell: (app) => <MoveButton app={app} node={name} />,
  };
  const table = {
    columns: [...COLUMNS, canAct && actions],
    keyOf: (app: App) => app.name,
    rowHeightRem: 2.75,
  };
  return (
    <>
      <Section title={t('Apps')}>
        <Table
          {...table}
          label={t('Apps')}
          rows={running}
          empty={<Empty icon={Box} title={t('No app runs on this node.')} />}
        />
      </Section>
      <Section title={t('Replicas')}>
        <Table
          {...table}
          label={t('Replicas')}
          rows={replicated}
          empty={<Empty icon={Copy} title={t('This node stores no replicas.')} />}
        />
      </Section>
    </>
  );
}

/** Offers to move the app, or only its replica if that is the part on `node`. */
function MoveButton({ app, node }: { app: App; node: string }) {
  const { cluster, openAction } = useUi();
  const isLost = isMasterLost(app, cluster.nodes);
  const title = isLost ? t('Fail over') : t('Move');
  const target = app.slave === node && !isLost ? { to: app.master } : {};
  return (
    <Button
      isSmall
      label={`${title} ${appTitleOf(app)}`}
      onClick={() => openAction({ kind: 'move', app, isLost, ...target })}
    >
      {title}
    </Button>
  );
}

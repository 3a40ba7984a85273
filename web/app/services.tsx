import { Box, Play, RotateCw, ScrollText, Square, SquareTerminal } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { AppContainer__Output as Container } from '../../src/generated/covey/v1/AppContainer.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { useServiceUsage } from '../charts/app-charts.tsx';
import { useUi } from '../context.ts';
import { describeMember, type StatusLabel } from '../facts.ts';
import { capitalize, formatCount, formatNumber, formatSize } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { LinkButton } from '../ui/button.tsx';
import { Menu } from '../ui/menu.tsx';
import { Empty } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';

function describeContainer({ state, health, completed, stopped }: Container): StatusLabel {
  if (stopped) return { word: t('Stopped'), tone: 'neutral' };
  if (completed) return { word: t('Completed'), tone: 'neutral' };
  if (state !== 'running') return { word: capitalize(translateTerm(state)), tone: 'bad' };
  if (health === 'unhealthy') return { word: t('Unhealthy'), tone: 'bad' };
  if (health === 'starting') return { word: t('Starting'), tone: 'busy' };
  return { word: health ? t('Healthy') : t('Running'), tone: 'ok' };
}

/** Lists an app's containers. The usage is that of all containers of a service on one node. */
export function ServiceTable({ app, containers }: { app: App; containers: readonly Container[] }) {
  const usageOf = useServiceUsage(app.name);
  const nameCell = ({ service, node, member, restarts }: Container) => (
    <>
      {service}
      <small>
        {[
          node,
          member && describeMember(member),
          restarts > 0 && t('restarted {}', formatCount(restarts, 'time')),
        ]
          .filter(Boolean)
          .join(' · ')}
      </small>
    </>
  );
  const statusCell = (container: Container) => {
    const { word, tone } = describeContainer(container);
    return <Badge tone={tone}>{word}</Badge>;
  };
  const cpuCell = ({ node, service }: Container) => {
    const percent = usageOf(node, service)?.cpuPercent;
    return percent === undefined ? '–' : `${formatNumber(percent)}%`;
  };
  const memoryCell = ({ node, service }: Container) => {
    const usage = usageOf(node, service);
    return usage ? formatSize(usage.memoryBytes) : '–';
  };
  return (
    <Table
      label={t('Services')}
      rows={containers}
      keyOf={({ node, name }) => `${node} ${name}`}
      empty={<Empty icon={Box} title={t('No node reports a container of this app')} />}
      columns={[
        { title: t('Service'), cell: nameCell },
        { title: t('Status'), cell: statusCell },
        { title: t('CPU'), kind: 'number', from: 'medium', cell: cpuCell },
        { title: t('Memory'), kind: 'number', from: 'medium', cell: memoryCell },
        {
          title: t('Actions'),
          kind: 'actions',
          cell: (container) => <ServiceActions app={app} container={container} />,
        },
      ]}
    />
  );
}

function ServiceActions({
  app,
  container: { service, state, stopped, completed },
}: {
  app: App;
  container: Container;
}) {
  const { canAct, openAction } = useUi();
  const open = (kind: 'start' | 'stop' | 'restart') => () => openAction({ kind, app, service });
  return (
    <div class="row">
      <LinkButton
        isSmall
        icon={ScrollText}
        label={t('Logs of {}', service)}
        href={appLinkOf(app.name, 'logs', service)}
      />
      {canAct && state === 'running' && (
        <LinkButton
          isSmall
          icon={SquareTerminal}
          label={t('Terminal in {}', service)}
          href={appLinkOf(app.name, 'terminal', service)}
        />
      )}
      {canAct && !completed && (
        <Menu
          isSmall
          label={t('Actions for {}', service)}
          items={[
            stopped && { title: t('Start {}', service), icon: Play, onSelect: open('start') },
            !stopped && { title: t('Restart {}', service), icon: RotateCw, onSelect: open('restart') },
            !stopped && { title: t('Stop {}', service), icon: Square, onSelect: open('stop') },
          ]}
        />
      )}
    </div>
  );
}

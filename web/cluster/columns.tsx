import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import type { UiAction } from '../actions.ts';
import { type AppFacts, describeAppState, describeReplica, isMasterLost } from '../facts.ts';
import {
  appLinkOf,
  appTitleOf,
  formatCount,
  formatRelativeTime,
  formatSize,
  parseDeployDate,
} from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { Collapsible } from './collapsible.tsx';
import type { AppGroup } from './groups.ts';
import { NodeLoadCharts } from './node-load.tsx';

/** The data that all columns share. */
export interface ColumnContext {
  apps: readonly App[];
  nodes: readonly Node[];
  facts: AppFacts;
  /** The kind of the running operation, by app name. */
  changing: ReadonlyMap<string, string>;
  /** The number of cards that a column shows before its "more" section. */
  maxCards: number;
  /** Undefined for a read-only user. */
  onAction: ((action: UiAction) => void) | undefined;
}

/**
 * Shows a node with the apps that it runs and the apps whose replicas it stores. Dropping an app on
 * the column offers to move it there.
 */
export function NodeColumn({
  node,
  own,
  replicas,
  context,
}: {
  node: Node;
  own: readonly App[];
  replicas: readonly App[];
  context: ColumnContext;
}) {
  const { name, state, silent, load } = node;
  const { onAction, nodes } = context;
  const isUnreachable = state !== 'alive' || silent;
  const onMove = (dropped: string) => {
    const app = context.apps.find((each) => each.name === dropped);
    if (app && app.master !== name)
      onAction?.({ kind: 'move', app, to: name, isLost: isMasterLost(app, nodes) });
  };
  return (
    <article
      class={isUnreachable ? 'node lost' : 'node'}
      onDragOver={(event) => onAction && event.preventDefault()}
      onDrop={(event) => {
        event.preventDefault();
        onMove(event.dataTransfer?.getData('text/plain') ?? '');
      }}
    >
      <header class="title">
        <h2>{name}</h2>
        {onAction && !isUnreachable && node.masters + node.slaves > 0 && (
          <button
            type="button"
            class="quiet"
            aria-label={t('Drain {}', name)}
            onClick={() => onAction({ kind: 'drain', node: name })}
          >
            {t('Drain')}
          </button>
        )}
        {onAction && node.cordon && (
          <button
            type="button"
            class="quiet"
            aria-label={t('Uncordon {}', name)}
            onClick={() => onAction({ kind: 'uncordon', node: name })}
          >
            {t('Uncordon')}
          </button>
        )}
      </header>
      <p class="soft">
        {isUnreachable
          ? state === 'alive'
            ? t('peer unreachable; apps may still be running')
            : t('unreachable')
          : formatCount(node.masters, 'app')}
        {node.cordon && `, ${t('cordoned')}`}
      </p>
      {load && !isUnreachable && (
        <dl class="load">
          <Meter title={t('CPU')} fraction={load.load / Math.max(1, load.cpus)} />
          <Meter title={t('Memory')} fraction={1 - load.memoryAvailableBytes / load.memoryBytes} />
          <Meter
            title={t('Disk')}
            fraction={1 - load.storeFreeBytes / load.storeBytes}
            tooltip={t('{} free for volumes', formatSize(load.storeFreeBytes))}
          />
        </dl>
      )}
      {load && <Collapsible title={t('Last 24 hours')}>{() => <NodeLoadCharts node={name} />}</Collapsible>}
      <Cards apps={own} context={context} isUnreachable={isUnreachable} />
      {replicas.length > 0 && (
        <Collapsible title={t('Failover target for {}', formatCount(replicas.length, 'app'))}>
          {() => (
            <ul class="apps">
              {replicas.map((app) => (
                <li key={app.name} class="replica">
                  <AppLink app={app} />
                  <span>{describeReplica(app, context.facts)}</span>
                </li>
              ))}
            </ul>
          )}
        </Collapsible>
      )}
    </article>
  );
}

/** Shows a group of apps with the same owner or state. */
export const GroupColumn = ({
  group: { title, apps },
  context,
}: {
  group: AppGroup;
  context: ColumnContext;
}) => (
  <article class="node">
    <header class="title">
      <h2>{title}</h2>
      <span class="soft">{formatCount(apps.length, 'app')}</span>
    </header>
    <Cards apps={apps} context={context} showsNode />
  </article>
);

function Cards({
  apps,
  context,
  isUnreachable = false,
  showsNode = false,
}: {
  apps: readonly App[];
  context: ColumnContext;
  isUnreachable?: boolean;
  /** True if the apps run on different nodes, so that each card names its node. */
  showsNode?: boolean;
}) {
  const card = (app: App) => (
    <Card key={app.name} app={app} context={context} isUnreachable={isUnreachable} showsNode={showsNode} />
  );
  return (
    <>
      <ul class="apps">{apps.slice(0, context.maxCards).map(card)}</ul>
      {apps.length > context.maxCards && (
        <Collapsible title={t('{} more', apps.length - context.maxCards)}>
          {() => <ul class="apps">{apps.slice(context.maxCards).map(card)}</ul>}
        </Collapsible>
      )}
    </>
  );
}

function Card({
  app,
  context: { facts, changing, nodes, onAction },
  isUnreachable,
  showsNode,
}: {
  app: App;
  context: ColumnContext;
  isUnreachable: boolean;
  showsNode: boolean;
}) {
  const { word, isWrong } = isUnreachable
    ? { word: t('unknown'), isWrong: true }
    : describeAppState(app, facts);
  const operation = changing.get(app.name);
  const deployed = parseDeployDate(app.deployDate);
  return (
    <li
      class={operation ? 'changing' : isWrong ? 'sick' : ''}
      draggable={onAction !== undefined}
      onDragStart={(event) => event.dataTransfer?.setData('text/plain', app.name)}
    >
      <AppLink app={app} />
      <span>{operation ? t('{} in progress', translateTerm(operation)) : word}</span>
      <small>
        {[
          ...(showsNode ? [t('on {}', app.master)] : []),
          ...(app.slave ? [describeReplica(app, facts)] : []),
          ...(deployed > 0 ? [t('deployed {}', formatRelativeTime(deployed))] : []),
        ].join(', ')}
      </small>
      {isUnreachable && onAction && app.slave && isMasterLost(app, nodes) && (
        <button
          type="button"
          aria-label={t('Fail over {}', appTitleOf(app))}
          onClick={() => onAction({ kind: 'move', app, isLost: true })}
        >
          {t('Fail over')}
        </button>
      )}
    </li>
  );
}

const AppLink = ({ app }: { app: App }) => (
  <a href={appLinkOf(app.name)} title={app.name}>
    {appTitleOf(app)}
  </a>
);

function Meter({ title, fraction, tooltip }: { title: string; fraction: number; tooltip?: string }) {
  const percent = Math.round(Math.min(1, Math.max(0, Number.isFinite(fraction) ? fraction : 0)) * 100);
  return (
    <div class={percent >= 90 ? 'full' : ''} title={tooltip}>
      <dt>{title}</dt>
      <dd>
        {percent} % <meter min="0" max="100" high={90} value={percent} aria-hidden="true" />
      </dd>
    </div>
  );
}

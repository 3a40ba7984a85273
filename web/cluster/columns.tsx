import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { type Facts, isLost, replicaOf, stateOf } from '../facts.ts';
import { word as known, t } from '../say.ts';
import type { Act } from '../wanted.ts';
import { ago, deployedAt, many, pageOf, size, titleOf } from '../words.ts';
import { Day } from './day.tsx';
import type { Group } from './groups.ts';
import { More } from './more.tsx';

/** What all columns need of the cluster. */
export interface About {
  apps: readonly App[];
  nodes: readonly Node[];
  facts: Facts;
  /** What is under way, by app. */
  changing: ReadonlyMap<string, string>;
  /** So many apps of a column are shown at once. */
  most: number;
  /** Not there for who may only look. */
  onAct: ((act: Act) => void) | undefined;
}

/** A node with the apps that it runs, and those it could run. Apps are dropped on it to move there. */
export function NodeColumn({
  node,
  own,
  replicas,
  about,
}: {
  node: Node;
  own: readonly App[];
  replicas: readonly App[];
  about: About;
}) {
  const { name, state, silent, load } = node;
  const { onAct, nodes } = about;
  const isAway = state !== 'alive' || silent;
  const onMove = (dropped: string) => {
    const app = about.apps.find((each) => each.name === dropped);
    if (app && app.master !== name) onAct?.({ kind: 'move', app, to: name, isLost: isLost(app, nodes) });
  };
  return (
    <article
      class={isAway ? 'node lost' : 'node'}
      onDragOver={(event) => onAct && event.preventDefault()}
      onDrop={(event) => {
        event.preventDefault();
        onMove(event.dataTransfer?.getData('text/plain') ?? '');
      }}
    >
      <header class="title">
        <h2>{name}</h2>
        {onAct && !isAway && node.masters + node.slaves > 0 && (
          <button
            type="button"
            class="quiet"
            aria-label={t('Drain {}', name)}
            onClick={() => onAct({ kind: 'drain', node: name })}
          >
            {t('Drain')}
          </button>
        )}
      </header>
      <p class="soft">
        {isAway
          ? state === 'alive'
            ? t('peer unreachable; apps may still be running')
            : t('unreachable')
          : many(node.masters, 'app')}
      </p>
      {load && !isAway && (
        <dl class="load">
          <Meter title={t('CPU')} part={load.load / Math.max(1, load.cpus)} />
          <Meter title={t('Memory')} part={1 - load.memoryAvailableBytes / load.memoryBytes} />
          <Meter
            title={t('Disk')}
            part={1 - load.storeFreeBytes / load.storeBytes}
            about={t('{} free for volumes', size(load.storeFreeBytes))}
          />
        </dl>
      )}
      {load && <More title={t('Last 24 hours')}>{() => <Day node={name} />}</More>}
      <Cards apps={own} about={about} isAway={isAway} />
      {replicas.length > 0 && (
        <More title={t('Failover target for {}', many(replicas.length, 'app'))}>
          {() => (
            <ul class="apps">
              {replicas.map((app) => (
                <li key={app.name} class="replica">
                  <AppLink app={app} />
                  <span>{replicaOf(app, about.facts)}</span>
                </li>
              ))}
            </ul>
          )}
        </More>
      )}
    </article>
  );
}

/** Apps that have something else in common than their node. */
export const GroupColumn = ({ group: { title, apps }, about }: { group: Group; about: About }) => (
  <article class="node">
    <header class="title">
      <h2>{title}</h2>
      <span class="soft">{many(apps.length, 'app')}</span>
    </header>
    <Cards apps={apps} about={about} isSpread />
  </article>
);

function Cards({
  apps,
  about,
  isAway = false,
  isSpread = false,
}: {
  apps: readonly App[];
  about: About;
  isAway?: boolean;
  /** They are on several nodes, so each says its own. */
  isSpread?: boolean;
}) {
  const card = (app: App) => <Card key={app.name} {...{ app, about, isAway, isSpread }} />;
  return (
    <>
      <ul class="apps">{apps.slice(0, about.most).map(card)}</ul>
      {apps.length > about.most && (
        <More title={t('{} more', apps.length - about.most)}>
          {() => <ul class="apps">{apps.slice(about.most).map(card)}</ul>}
        </More>
      )}
    </>
  );
}

function Card({
  app,
  about: { facts, changing, nodes, onAct },
  isAway,
  isSpread,
}: {
  app: App;
  about: About;
  isAway: boolean;
  isSpread: boolean;
}) {
  const { word, isWrong } = isAway ? { word: t('unknown'), isWrong: true } : stateOf(app, facts);
  const operation = changing.get(app.name);
  const deployed = deployedAt(app.deployDate);
  return (
    <li
      class={operation ? 'changing' : isWrong ? 'sick' : ''}
      draggable={onAct !== undefined}
      onDragStart={(event) => event.dataTransfer?.setData('text/plain', app.name)}
    >
      <AppLink app={app} />
      <span>{operation ? t('{} in progress', known(operation)) : word}</span>
      <small>
        {[
          ...(isSpread ? [t('on {}', app.master)] : []),
          ...(app.slave ? [replicaOf(app, facts)] : []),
          ...(deployed > 0 ? [t('deployed {}', ago(deployed))] : []),
        ].join(', ')}
      </small>
      {isAway && onAct && app.slave && isLost(app, nodes) && (
        <button
          type="button"
          aria-label={t('Fail over {}', titleOf(app))}
          onClick={() => onAct({ kind: 'move', app, isLost: true })}
        >
          {t('Fail over')}
        </button>
      )}
    </li>
  );
}

const AppLink = ({ app }: { app: App }) => (
  <a href={pageOf(app.name)} title={app.name}>
    {titleOf(app)}
  </a>
);

function Meter({ title, part, about }: { title: string; part: number; about?: string }) {
  const percent = Math.round(Math.min(1, Math.max(0, Number.isFinite(part) ? part : 0)) * 100);
  return (
    <div class={percent >= 90 ? 'full' : ''} title={about}>
      <dt>{title}</dt>
      <dd>
        {percent} % <meter min="0" max="100" high={90} value={percent} aria-hidden="true" />
      </dd>
    </div>
  );
}

import { useMemo, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { factsOf } from '../facts.ts';
import { t } from '../say.ts';
import { type Cluster, useOperations } from '../state.ts';
import type { Act } from '../wanted.ts';
import { hostOf, many } from '../words.ts';
import { type About, GroupColumn, NodeColumn } from './columns.tsx';
import { Found } from './found.tsx';
import { useGradually } from './gradually.ts';
import { byOwner, byState, choose, chosen, GROUPINGS, type Grouping } from './groups.ts';
import { Needs, Notices } from './needs.tsx';

interface Props {
  cluster: Cluster;
  wanted: string;
  /** Not there for who may only look. */
  onAct: ((act: Act) => void) | undefined;
}

/** So many apps are shown at once, of all groups together: a browser is quick with that. */
const MOST = 400;

/** What is wrong comes first; then all apps, with their nodes or by what else they have in common. */
export function ClusterPage({ cluster, wanted, onAct }: Props) {
  const { apps } = cluster;
  const [grouping, setGrouping] = useState(chosen);
  const words = wanted.toLowerCase().split(/\s+/).filter(Boolean);
  const texts = useMemo(() => apps.map(textOf), [apps]);
  const shown = useMemo(
    () => apps.filter((_, at) => words.every((word) => texts[at]?.includes(word))),
    [texts, words.join(' ')],
  );
  const columns = useColumns({ cluster, words, shown, grouping, onAct });
  const group = (next: Grouping) => {
    choose(next);
    setGrouping(next);
  };
  const isOwned = apps.some(({ owner }) => owner !== '');
  return (
    <>
      <h1 class="unseen">{t('Cluster')}</h1>
      <Needs cluster={cluster} onAct={onAct} />
      {apps.length === 0 && <Welcome onAct={onAct} />}
      <div class="title">
        <p role="status" class="soft">
          {words.length > 0
            ? t('{} of {}', shown.length, many(apps.length, 'app'))
            : many(apps.length, 'app')}
        </p>
        <fieldset class="choices">
          <legend class="unseen">{t('Apps')}</legend>
          {(['node', 'owner', 'state'] as const).map((each) =>
            each === 'owner' && !isOwned ? null : (
              <label key={each}>
                <input type="radio" name="groups" checked={each === grouping} onChange={() => group(each)} />
                {GROUPINGS[each]}
              </label>
            ),
          )}
        </fieldset>
      </div>
      <section
        class="nodes"
        aria-label={grouping === 'node' ? t('Nodes') : t('Apps')}
        hidden={!columns.some(({ isShown }) => isShown)}
      >
        {columns.map(({ key, isShown, column }) => (
          <div key={key} class={grouping === 'node' ? '' : 'wide'} hidden={!isShown}>
            {column}
          </div>
        ))}
      </section>
      {words.length > 0 && <Found words={words} apps={apps} />}
      <Notices cluster={cluster} onAct={onAct} />
    </>
  );
}

/** The columns of the grouping, with the apps that are shown. */
function useColumns({
  cluster,
  words,
  shown,
  grouping,
  onAct,
}: Omit<Props, 'wanted'> & { words: readonly string[]; shown: readonly App[]; grouping: Grouping }) {
  const { nodes, apps, status } = cluster;
  // What an operation says while it goes on changes no card.
  const changing = useOperations()
    .flatMap(({ plan, ended }) => (plan && ended === undefined ? [[plan.app, plan.operation]] : []))
    .toSorted();
  const facts = useMemo(() => factsOf(status), [status]);
  const items = useMemo(() => {
    const byMaster = Map.groupBy(shown, ({ master }) => master);
    const bySlave = Map.groupBy(shown, ({ slave }) => slave);
    const isNamed = (name: string) => words.every((word) => name.toLowerCase().includes(word));
    const groups =
      grouping === 'node'
        ? nodes.map((node) => ({
            key: node.name,
            node,
            own: byMaster.get(node.name) ?? [],
            replicas: bySlave.get(node.name) ?? [],
            isShown: byMaster.has(node.name) || isNamed(node.name),
          }))
        : (grouping === 'owner' ? byOwner(shown) : byState(shown, facts)).map((group) => ({
            key: group.key,
            group,
            isShown: true,
          }));
    const most = Math.max(5, Math.floor(MOST / groups.filter(({ isShown }) => isShown).length));
    const about: About = {
      apps,
      nodes,
      facts,
      most,
      onAct,
      changing: new Map(changing as [string, string][]),
    };
    return groups.map((each) => ({ ...each, about }));
  }, [cluster, shown, grouping, changing.join(), onAct]);
  const made = useGradually(items, (item) =>
    'node' in item ? <NodeColumn {...item} /> : <GroupColumn {...item} />,
  );
  return items.map(({ key, isShown }) => ({ key, isShown, column: made.get(key) }));
}

/** What an app is found by. */
const textOf = ({ name, urls, master, slave, owner, repo }: App) =>
  [name, ...urls.map(hostOf), master, slave, owner, repo].join(' ').toLowerCase();

const Welcome = ({ onAct }: Pick<Props, 'onAct'>) => (
  <section class="sheet welcome">
    <h2>{t('No apps yet')}</h2>
    <p>
      {t(
        'An app is a git repository with a compose file. Enter its URL and choose a node to run it. covey fetches, builds and starts the app, and every node serves its site.',
      )}
    </p>
    {onAct && (
      <button type="button" class="main" onClick={() => onAct({ kind: 'deploy' })}>
        {t('Deploy your first app')}
      </button>
    )}
  </section>
);

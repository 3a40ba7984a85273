import { useMemo, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { UiAction } from '../actions.ts';
import { indexAppFacts } from '../facts.ts';
import { displayUrlOf, formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { type ClusterState, useOperations } from '../state.ts';
import { type ColumnContext, GroupColumn, NodeColumn } from './columns.tsx';
import {
  GROUPINGS,
  type Grouping,
  groupByOwner,
  groupByState,
  loadGrouping,
  saveGrouping,
} from './groups.ts';
import { useIncrementalRender } from './incremental-render.ts';
import { ClusterProblems, Notices } from './problem-list.tsx';
import { SearchResults } from './search-results.tsx';

interface Props {
  cluster: ClusterState;
  query: string;
  /** Undefined for a read-only user. */
  onAction: ((action: UiAction) => void) | undefined;
}

/**
 * The number of app cards that all columns together show at first. A browser renders this many
 * quickly.
 */
const MAX_CARDS = 400;

/** The start page. It shows the problems first, then all apps grouped by node, owner or state. */
export function ClusterPage({ cluster, query, onAction }: Props) {
  const { apps } = cluster;
  const [grouping, setGrouping] = useState(loadGrouping);
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  const texts = useMemo(() => apps.map(searchTextOf), [apps]);
  const shown = useMemo(
    () => apps.filter((_, at) => words.every((word) => texts[at]?.includes(word))),
    [texts, words.join(' ')],
  );
  const columns = useColumns({ cluster, words, shown, grouping, onAction });
  const selectGrouping = (next: Grouping) => {
    saveGrouping(next);
    setGrouping(next);
  };
  const hasOwners = apps.some(({ owner }) => owner !== '');
  return (
    <>
      <h1 class="unseen">{t('Cluster')}</h1>
      <ClusterProblems cluster={cluster} onAction={onAction} />
      {apps.length === 0 && <Welcome onAction={onAction} />}
      <div class="title">
        <p role="status" class="soft">
          {words.length > 0
            ? t('{} of {}', shown.length, formatCount(apps.length, 'app'))
            : formatCount(apps.length, 'app')}
        </p>
        <fieldset class="choices">
          <legend class="unseen">{t('Apps')}</legend>
          {(['node', 'owner', 'state'] as const).map((each) =>
            each === 'owner' && !hasOwners ? null : (
              <label key={each}>
                <input
                  type="radio"
                  name="groups"
                  checked={each === grouping}
                  onChange={() => selectGrouping(each)}
                />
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
      {words.length > 0 && <SearchResults words={words} apps={apps} />}
      <Notices cluster={cluster} onAction={onAction} />
    </>
  );
}

/** Returns the columns of the selected grouping, filled with the apps in `shown`. */
function useColumns({
  cluster,
  words,
  shown,
  grouping,
  onAction,
}: Omit<Props, 'query'> & { words: readonly string[]; shown: readonly App[]; grouping: Grouping }) {
  const { nodes, apps, status } = cluster;
  // Use only the app and the kind of each running operation, so that progress updates re-render no
  // cards.
  const changing = useOperations()
    .flatMap(({ plan, ended: endedAt }) =>
      plan && endedAt === undefined ? [[plan.app, plan.operation]] : [],
    )
    .toSorted();
  const facts = useMemo(() => indexAppFacts(status), [status]);
  const items = useMemo(() => {
    const byMaster = Map.groupBy(shown, ({ master }) => master);
    const bySlave = Map.groupBy(shown, ({ slave }) => slave);
    const matchesQuery = (name: string) => words.every((word) => name.toLowerCase().includes(word));
    const groups =
      grouping === 'node'
        ? nodes.map((node) => ({
            key: node.name,
            node,
            own: byMaster.get(node.name) ?? [],
            replicas: bySlave.get(node.name) ?? [],
            isShown: byMaster.has(node.name) || matchesQuery(node.name),
          }))
        : (grouping === 'owner' ? groupByOwner(shown) : groupByState(shown, facts)).map((group) => ({
            key: group.key,
            group,
            isShown: true,
          }));
    const maxCards = Math.max(5, Math.floor(MAX_CARDS / groups.filter(({ isShown }) => isShown).length));
    const context: ColumnContext = {
      apps,
      nodes,
      facts,
      maxCards,
      onAction,
      changing: new Map(changing as [string, string][]),
    };
    return groups.map((each) => ({ ...each, context }));
  }, [cluster, shown, grouping, changing.join(), onAction]);
  const rendered = useIncrementalRender(items, (item) =>
    'node' in item ? <NodeColumn {...item} /> : <GroupColumn {...item} />,
  );
  return items.map(({ key, isShown }) => ({ key, isShown, column: rendered.get(key) }));
}

/** Returns the text that a search matches an app against. */
const searchTextOf = ({ name, urls, master, slave, owner, repo, source }: App) =>
  [name, ...urls.map(displayUrlOf), master, slave, owner, source || repo].join(' ').toLowerCase();

const Welcome = ({ onAction }: Pick<Props, 'onAction'>) => (
  <section class="sheet welcome">
    <h2>{t('No apps yet')}</h2>
    <p>
      {t(
        'An app is a git repository with a compose file. Enter its URL and choose a node to run it. covey fetches, builds and starts the app, and every node serves its site.',
      )}
    </p>
    {onAction && (
      <button type="button" class="main" onClick={() => onAction({ kind: 'deploy' })}>
        {t('Deploy your first app')}
      </button>
    )}
  </section>
);

import {
  Archive,
  ArrowRightLeft,
  Box,
  Camera,
  type IconNode,
  Play,
  Plus,
  Rocket,
  RotateCw,
  Search,
  Server,
  Square,
} from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { appLinkOf, linkTo } from '../../src/lib/ui-links.ts';
import { APP_TABS } from '../app/tabs.ts';
import type { UiContext } from '../context.ts';
import { isMasterLost } from '../facts.ts';
import { appTitleOf, displayUrlOf } from '../format.ts';
import { t } from '../i18n.ts';
import { actionTitleOf } from '../operations/action-texts.ts';
import type { UiAction } from '../operations/actions.ts';
import { navigationOf } from '../shell/navigation.ts';
import { containsWords, searchTextOf, wordsOf } from './match.ts';

/** An entry of the command palette. */
export interface PaletteCommand {
  title: string;
  detail?: string;
  icon: IconNode;
  /** The link to open, or the action whose dialog to open. */
  target: string | UiAction;
}

const MAX_COMMANDS = 11;

/** Returns the pages, apps, nodes and actions that match a search text. */
export function findCommands(query: string, ui: UiContext): PaletteCommand[] {
  const words = wordsOf(query);
  const found: PaletteCommand[] = [];
  for (const command of matchingCommands(words, ui)) if (found.push(command) === MAX_COMMANDS) break;
  if (words.length === 0) return found;
  const title = t('Search releases, activity and logs');
  return [...found, { title, detail: query, icon: Search, target: linkTo('search', query.trim()) }];
}

function* matchingCommands(words: readonly string[], ui: UiContext): Generator<PaletteCommand> {
  const { cluster, canAct, isTenant } = ui;
  const pages: PaletteCommand[] = [
    ...navigationOf(ui).map(({ page, title, icon }) => ({ title, icon, target: linkTo(page) })),
    ...(canAct ? [{ title: t('New app'), icon: Plus, target: linkTo('new') }] : []),
    ...(isTenant || words.length === 0 ? [] : cluster.nodes).map(({ name }) => ({
      title: name,
      icon: Server,
      target: linkTo('nodes', name),
    })),
  ];
  const isNamed = (app: App) => Number(words.includes(appTitleOf(app)));
  const apps = cluster.apps.toSorted((a, b) => isNamed(b) - isNamed(a));
  yield* pages.filter(({ title }) => containsWords(title, words));
  for (const app of apps)
    if (containsWords(searchTextOf(app), words))
      yield {
        title: appTitleOf(app),
        detail: displayUrlOf(app.urls[0] ?? ''),
        icon: Box,
        target: appLinkOf(app.name),
      };
  // An app's tabs and actions appear once a word names the app, as in "shop logs".
  const named = apps.filter(({ name }) => words.some((word) => name.toLowerCase().includes(word)));
  for (const app of named.slice(0, MAX_COMMANDS))
    yield* commandsOfApp(app, ui).filter(({ title }) => containsWords(`${app.name} ${title}`, words));
}

function commandsOfApp(app: App, { canAct, cluster }: UiContext): PaletteCommand[] {
  const detail = appTitleOf(app);
  const actions: [UiAction, IconNode][] = [
    [{ kind: 'again', app }, Rocket],
    app.state === 'stopped' ? [{ kind: 'start', app }, Play] : [{ kind: 'stop', app }, Square],
    [{ kind: 'restart', app }, RotateCw],
    [{ kind: 'move', app, isLost: isMasterLost(app, cluster.nodes) }, ArrowRightLeft],
    [{ kind: 'snapshot', app }, Camera],
    [{ kind: 'back-up', app }, Archive],
  ];
  return [
    ...APP_TABS.slice(1).map(({ name, title, icon }) => ({
      title,
      detail,
      icon,
      target: appLinkOf(app.name, name),
    })),
    ...(canAct ? actions : []).map(([target, icon]) => ({
      title: `${actionTitleOf(target)}…`,
      detail,
      icon,
      target,
    })),
  ];
}

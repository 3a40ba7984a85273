import { Activity, Archive, Box, type IconNode, LayoutDashboard, Server, Settings, Users } from 'lucide';
import type { UiContext } from '../context.ts';
import { t } from '../i18n.ts';

interface NavigationEntry {
  /** The first segment of the page's URL. */
  page: string;
  /** The other pages on which this entry is the current one. */
  related?: readonly string[];
  title: string;
  icon: IconNode;
  isVisible?: (ui: UiContext) => boolean;
}

const ENTRIES: readonly NavigationEntry[] = [
  { page: '', title: t('Overview'), icon: LayoutDashboard },
  { page: 'apps', related: ['app', 'new'], title: t('Apps'), icon: Box },
  { page: 'nodes', title: t('Nodes'), icon: Server, isVisible: ({ isTenant }) => !isTenant },
  { page: 'backups', title: t('Backups'), icon: Archive },
  { page: 'activity', related: ['history', 'operation'], title: t('Activity'), icon: Activity },
  { page: 'access', related: ['users'], title: t('Access'), icon: Users },
  { page: 'settings', title: t('Settings'), icon: Settings, isVisible: ({ isTenant }) => !isTenant },
];

/** Returns the main pages that the user may open. */
export const navigationOf = (ui: UiContext): NavigationEntry[] =>
  ENTRIES.filter(({ isVisible }) => isVisible?.(ui) ?? true);

/** Returns whether a page is hidden from the user. */
export const isPageHidden = (page: string, ui: UiContext): boolean =>
  ENTRIES.find((entry) => entry.page === page)?.isVisible?.(ui) === false;

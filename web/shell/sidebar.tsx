import { LogOut, Menu, Search, X } from 'lucide';
import { useEffect, useState } from 'preact/hooks';
import { isServedByNode, signOut } from '../api.ts';
import type { UiContext } from '../context.ts';
import { formatCount } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { classes } from '../ui/classes.ts';
import { Icon } from '../ui/icon.tsx';
import { Brand } from './brand.tsx';
import { navigationOf } from './navigation.ts';
import { Preferences } from './preferences.tsx';

interface Props {
  /** Undefined until the cluster's state has arrived. */
  ui: UiContext | undefined;
  route: readonly string[];
  onSearch: () => void;
}

/** The main navigation. In a narrow window, it is a top bar with a menu button. */
export function Sidebar({ ui, route, onSearch }: Props) {
  const [isOpen, setIsOpen] = useState(false);
  useEffect(() => setIsOpen(false), [route]);
  return (
    <header class={classes('sidebar', isOpen && 'open')}>
      <a class="home" href="#/">
        <Brand />
      </a>
      <button type="button" class="button search-button" aria-keyshortcuts="Control+K /" onClick={onSearch}>
        <Icon icon={Search} />
        {t('Search')}
        <span aria-hidden="true">
          <kbd>Ctrl K</kbd>
        </span>
      </button>
      <button
        type="button"
        class="button icon-only sidebar-toggle"
        aria-label={t('Menu')}
        aria-expanded={isOpen}
        onClick={() => setIsOpen(!isOpen)}
      >
        <Icon icon={isOpen ? X : Menu} />
      </button>
      <nav aria-label={t('Pages')}>{ui && <PageLinks ui={ui} current={route[0] ?? ''} />}</nav>
      <div class="sidebar-footer stack">
        <Preferences />
        <div class="account">
          <p class="truncate">
            {ui?.me?.name}
            <small>{translateTerm(ui?.me?.role ?? '')}</small>
          </p>
          {isServedByNode && <Button variant="quiet" icon={LogOut} label={t('Sign out')} onClick={signOut} />}
        </div>
      </div>
    </header>
  );
}

function PageLinks({ ui, current }: { ui: UiContext; current: string }) {
  const problemCount = ui.cluster.status.problems.length;
  return navigationOf(ui).map(({ page, related = [], title, icon }) => (
    <a
      key={page}
      href={`#/${page}`}
      title={page === '' && problemCount > 0 ? formatCount(problemCount, 'problem') : undefined}
      aria-current={[page, ...related].includes(current) ? 'page' : undefined}
    >
      <Icon icon={icon} />
      {title}
      {page === '' && problemCount > 0 && (
        <span aria-hidden="true">
          <Badge tone="bad">{problemCount}</Badge>
        </span>
      )}
    </a>
  ));
}

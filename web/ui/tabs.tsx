import type { IconNode } from 'lucide';
import { useEffect, useRef } from 'preact/hooks';
import { Icon } from './icon.tsx';

interface Tab {
  title: string;
  href: string;
  icon?: IconNode;
  isCurrent: boolean;
}

/** Links to the parts of a page. Each tab has its own URL. */
export function Tabs({ label, tabs }: { label: string; tabs: readonly Tab[] }) {
  const bar = useRef<HTMLElement>(null);
  // On a phone, the current tab may be outside the visible part of the bar.
  useEffect(() => {
    const link = bar.current?.querySelector<HTMLElement>('[aria-current]');
    if (link) bar.current?.scrollTo(link.offsetLeft - (bar.current.clientWidth - link.clientWidth) / 2, 0);
  }, [tabs.findIndex(({ isCurrent }) => isCurrent)]);
  return (
    <nav class="tabs" ref={bar} aria-label={label}>
      {tabs.map(({ title, href, icon, isCurrent }) => (
        <a key={href} href={href} aria-current={isCurrent ? 'page' : undefined}>
          {icon && <Icon icon={icon} />}
          {title}
        </a>
      ))}
    </nav>
  );
}

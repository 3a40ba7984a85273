import type { IconNode } from 'lucide';
import type { ComponentChildren } from 'preact';
import { t } from '../i18n.ts';
import type { Fetched } from '../state.ts';
import { ErrorAlert } from './alert.tsx';
import { Icon } from './icon.tsx';

interface EmptyProps {
  icon: IconNode;
  title: string;
  description?: ComponentChildren;
  /** The button or command that creates the first item. */
  children?: ComponentChildren;
}

/** Replaces a list that has no items. */
export const Empty = ({ icon, title, description, children }: EmptyProps) => (
  <div class="empty">
    <Icon icon={icon} />
    <b>{title}</b>
    {description && <p class="muted">{description}</p>}
    {children}
  </div>
);

/** Replaces content that has not arrived yet. */
export const Loading = () => (
  <div class="loading" role="status">
    <span class="visually-hidden">{t('Loading…')}</span>
    <i />
    <i />
    <i />
  </div>
);

/** Shows fetched data once it has arrived, and the error of the last fetch. */
export const Loaded = <T,>({
  fetched: { data, error },
  children,
}: {
  fetched: Fetched<T>;
  children: (data: T) => ComponentChildren;
}) => (
  <>
    <ErrorAlert error={error} isNested />
    {data === undefined ? !error && <Loading /> : children(data)}
  </>
);

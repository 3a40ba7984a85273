import type { IconNode } from 'lucide';
import { type ComponentChildren, Fragment } from 'preact';
import { useEffect } from 'preact/hooks';
import { Icon } from './icon.tsx';
import type { Tone } from './tone.ts';

interface Titled {
  title: string;
  description?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

interface PageHeaderProps extends Omit<Titled, 'children'> {
  badge?: ComponentChildren;
  /** The page that lists this page's subject. */
  parent?: { title: string; href: string };
}

/** The heading of a page. It also sets the title of the browser tab. */
export function PageHeader({ title, description, actions, badge, parent }: PageHeaderProps) {
  useEffect(() => {
    document.title = `${title} – covey`;
  }, [title]);
  return (
    <header class="page-header">
      <div>
        {parent && (
          <a class="parent" href={parent.href}>
            {parent.title} /
          </a>
        )}
        <div class="row">
          <h1>{title}</h1>
          {badge}
        </div>
        {description && <div class="muted">{description}</div>}
      </div>
      {actions && <div class="row">{actions}</div>}
    </header>
  );
}

const Heading = ({ title, description, actions }: Titled) => (
  <header class="row spread">
    <div>
      <h2>{title}</h2>
      {description && <p class="muted">{description}</p>}
    </div>
    {actions && <div class="row">{actions}</div>}
  </header>
);

/** A part of a page, with its heading above a table or above cards. */
export const Section = (props: Titled) => (
  <section class="section" aria-label={props.title}>
    <Heading {...props} />
    {props.children}
  </section>
);

/** A box with its heading inside. */
export const Card = (props: Titled) => (
  <section class="card" aria-label={props.title}>
    <Heading {...props} />
    {props.children}
  </section>
);

interface StatProps {
  title: string;
  value: ComponentChildren;
  detail?: ComponentChildren;
  icon?: IconNode;
  tone?: Tone | undefined;
}

/** A card with one key figure. */
export const Stat = ({ title, value, detail, icon, tone }: StatProps) => (
  <div class="card stat">
    <small>
      {title}
      {icon && <Icon icon={icon} />}
    </small>
    <b class={tone && 'toned'} data-tone={tone}>
      {value}
    </b>
    {detail && <small>{detail}</small>}
  </div>
);

/** Lists names with their values. An entry with an empty value is omitted. */
export const Facts = ({ facts }: { facts: readonly (readonly [string, ComponentChildren])[] }) => (
  <dl class="facts">
    {facts
      .filter(([, value]) => value || value === 0)
      .map(([name, value]) => (
        <Fragment key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
  </dl>
);

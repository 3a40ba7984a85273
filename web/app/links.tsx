import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { AppLink__Output as AppLink } from '../../src/generated/covey/v1/AppLink.ts';
import { t } from '../i18n.ts';
import { Section } from '../ui/layout.tsx';
import { Table } from '../ui/table.tsx';

/** Lists the ports that the app reaches in other apps, and those that others reach in it. */
export function LinksSection({ app }: { app: App }) {
  const links = [...app.linkedFrom, ...app.links];
  if (links.length === 0) return null;
  const addressOf = ({ host, port }: AppLink) => `${host}:${port}`;
  return (
    <Section title={t('Links')}>
      <Table
        label={t('Links')}
        rows={links}
        keyOf={(link) => `${link.app} ${addressOf(link)}`}
        columns={[
          {
            title: t('Linked port'),
            cell: ({ target, isTargetGone, service, port }) =>
              `${isTargetGone ? t('The target is gone') : target} · ${service}:${port}`,
          },
          { title: t('Reachable from'), cell: (link) => link.app },
          { title: t('Under the name'), cell: (link) => <code>{addressOf(link)}</code> },
        ]}
      />
    </Section>
  );
}

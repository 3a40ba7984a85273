import { Bell, Globe, RefreshCw, SlidersHorizontal } from 'lucide';
import type { ConfigReply__Output as ConfigReply } from '../../src/generated/covey/v1/ConfigReply.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { type PageProps, useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { PageHeader } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { Tabs } from '../ui/tabs.tsx';
import { GeneralSettings } from './general.tsx';
import { NotificationSettings } from './notifications.tsx';
import { useClusterSettings } from './store.ts';
import { TrafficSettings } from './traffic.tsx';

const TABS = [
  { name: 'general', title: t('General'), icon: SlidersHorizontal },
  { name: 'notifications', title: t('Notifications'), icon: Bell },
  { name: 'dns', title: t('DNS and floating IP'), icon: Globe },
] as const;

/** The page `#/settings/TAB`. A further segment is the initial filter of the general settings. */
export function SettingsPage({ path: [tabName, filter = ''] }: PageProps) {
  const { isAdmin } = useUi();
  const settings = useClusterSettings();
  const { save, reload, isLoading } = settings;
  const tab = TABS.find(({ name }) => name === tabName) ?? TABS[0];
  return (
    <>
      <PageHeader
        title={t('Settings')}
        description={
          isAdmin
            ? t('Cluster settings apply on every node without a restart.')
            : t('Only an admin can change the cluster settings.')
        }
        actions={
          tab.name !== 'dns' && (
            <Button icon={RefreshCw} isBusy={isLoading} onClick={reload}>
              {t('Refresh')}
            </Button>
          )
        }
      />
      <Tabs
        label={t('Settings')}
        tabs={TABS.map((each) => ({ ...each, href: linkTo('settings', each.name), isCurrent: each === tab }))}
      />
      {tab.name === 'dns' ? (
        <TrafficSettings />
      ) : (
        <Loaded fetched={settings}>
          {(config) => (
            <>
              <LaggingNodes {...config} />
              {tab.name === 'general' ? (
                <GeneralSettings key={filter} initialFilter={filter} config={config} save={save} />
              ) : (
                <NotificationSettings config={config} save={save} />
              )}
            </>
          )}
        </Loaded>
      )}
    </>
  );
}

/** Lists the nodes that have not applied the settings, grouped by the reason. */
function LaggingNodes({ nodes }: ConfigReply) {
  const byReason = Map.groupBy(
    nodes.filter(({ state }) => state !== 'applied'),
    ({ message }) => message,
  );
  return [...byReason].map(([message, reports]) => (
    <Alert
      key={message}
      tone={reports.some(({ state }) => state === 'failed') ? 'bad' : 'warn'}
      title={t('The settings are not confirmed on {}.', reports.map(({ node }) => node).join(', '))}
    >
      <p class="muted">
        <InlineCode text={message} />
      </p>
    </Alert>
  ));
}

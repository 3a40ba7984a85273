import { PackageX } from 'lucide';
import type { AppReply__Output as AppReply } from '../../src/generated/covey/v1/AppReply.ts';
import type { LockHolder__Output as LockHolder } from '../../src/generated/covey/v1/LockHolder.ts';
import { appLinkOf, appLinksAt, isTimeSegment, linkTo } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import type { PageProps } from '../context.ts';
import { formatTimeSpan } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { LinkButton } from '../ui/button.tsx';
import { PageHeader } from '../ui/layout.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { Tabs } from '../ui/tabs.tsx';
import { AppHeader } from './header.tsx';
import { APP_TABS } from './tabs.ts';

/** The page `#/app/APP/TAB`. */
export function AppPage({ path: [name = '', tabName = '', ...path] }: PageProps) {
  const fetched = useFetched((signal) => callApi<AppReply>('App', { app: name }, signal), name);
  if (fetched.error?.code === 'not-found') return <MissingApp name={name} />;
  const tab = APP_TABS.find((each) => each.name === tabName) ?? APP_TABS[0];
  // Logs and Requests show the same minutes when the user switches between them.
  const timedLinks: Partial<Record<string, string>> = appLinksAt(name, path.findLast(isTimeSegment) ?? '');
  const tabs = APP_TABS.map((each) => ({
    ...each,
    href: timedLinks[each.name] ?? appLinkOf(name, each.name),
    isCurrent: each === tab,
  }));
  return (
    <Loaded fetched={fetched}>
      {(details) =>
        details.app && (
          <>
            <AppHeader app={details.app} />
            <Tabs label={t('App')} tabs={tabs} />
            {details.lock && tab.name === '' && <LockNotice app={name} lock={details.lock} />}
            <tab.Content key={name} app={details.app} details={details} path={path} />
          </>
        )
      }
    </Loaded>
  );
}

const MissingApp = ({ name }: { name: string }) => (
  <>
    <PageHeader title={name} parent={{ title: t('Apps'), href: '#/apps' }} />
    <Empty icon={PackageX} title={t('This app does not exist, or was renamed or destroyed.')}>
      <LinkButton href={linkTo('activity', name)}>{t('Show its activity')}</LinkButton>
    </Empty>
  </>
);

/** Shows the operation that is changing the app, whichever user started it. */
const LockNotice = ({ app, lock }: { app: string; lock: LockHolder }) => (
  <Alert
    tone="busy"
    title={[
      t('{} in progress', translateTerm(lock.operation) || t('Operation')),
      ...(lock.by ? [t('started by {}', lock.by)] : []),
      ...(lock.since > 0 ? [t('running for {}', formatTimeSpan(Date.now() - lock.since))] : []),
    ].join(', ')}
    actions={
      lock.requestId && (
        <LinkButton isSmall href={appLinkOf(app, 'deployments', lock.requestId)}>
          {t('Show the steps')}
        </LinkButton>
      )
    }
  />
);

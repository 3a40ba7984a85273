import { FileQuestion } from 'lucide';
import type { ComponentType } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { WhoAmIReply__Output as WhoAmI } from '../../src/generated/covey/v1/WhoAmIReply.ts';
import { AccessPage } from '../access/page.tsx';
import { ActivityPage } from '../activity/page.tsx';
import { callApi } from '../api.ts';
import { AppPage } from '../app/page.tsx';
import { BackupsPage } from '../backups/page.tsx';
import { type PageProps, permissionsOf, Ui, type UiContext, useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { NewAppPage } from '../new-app/page.tsx';
import { NodesPage } from '../nodes/page.tsx';
import { ActionDialog } from '../operations/action-dialog.tsx';
import type { UiAction } from '../operations/actions.ts';
import { OperationPage } from '../operations/page.tsx';
import { RunningOperations } from '../operations/running.tsx';
import { AppsPage, OverviewPage } from '../overview/page.tsx';
import { SearchPage } from '../search/page.tsx';
import { Palette, usePaletteShortcut } from '../search/palette.tsx';
import { SettingsPage } from '../settings/page.tsx';
import { followLive, UNKNOWN_CLUSTER, useCluster, useFetched, useIsOutdated, useRoute } from '../state.ts';
import { Alert, ErrorAlert, PageError } from '../ui/alert.tsx';
import { Button, LinkButton } from '../ui/button.tsx';
import { PageHeader } from '../ui/layout.tsx';
import { Empty, Loading } from '../ui/states.tsx';
import { Toasts } from '../ui/toast.tsx';
import { isPageHidden } from './navigation.ts';
import { OwnSites } from './own-sites.tsx';
import { Sidebar } from './sidebar.tsx';

/** The pages by the first segment of their URL. */
const PAGES = new Map<string, ComponentType<PageProps>>([
  ['', OverviewPage],
  ['apps', AppsPage],
  ['app', AppPage],
  ['new', NewAppPage],
  ['nodes', NodesPage],
  ['backups', BackupsPage],
  ['activity', ActivityPage],
  ['operation', OperationPage],
  ['access', AccessPage],
  ['settings', SettingsPage],
  ['search', SearchPage],
]);

/** These pages work without the cluster's state, so that an admin can always revoke a token. */
const INDEPENDENT_PAGES = ['access', 'users', 'activity', 'history', 'operation', 'settings'];

/** The web UI of a signed-in user. It requests nothing about the cluster until their role is known. */
export function Shell() {
  const { data: me, error } = useFetched<WhoAmI>((signal) => callApi('WhoAmI', {}, signal));
  if (me?.role === 'site-user') return <OwnSites me={me} />;
  return me || error ? <ClusterFrame me={me} /> : <Loading />;
}

/** The frame around every page: the sidebar, the command palette, the toasts and the action dialog. */
function ClusterFrame({ me }: { me: WhoAmI | undefined }) {
  useEffect(() => {
    const unmounted = new AbortController();
    void followLive(unmounted.signal);
    return () => unmounted.abort();
  }, []);
  const route = useRoute();
  const { data: loaded, error } = useCluster();
  const cluster = loaded ?? (error && UNKNOWN_CLUSTER);
  const hasData = loaded !== undefined || INDEPENDENT_PAGES.includes(route[0] ?? '');
  const [action, openAction] = useState<UiAction>();
  const [isSearching, setIsSearching] = useState(false);
  usePaletteShortcut(() => setIsSearching(true));
  const ui = useMemo<UiContext | undefined>(
    () => (cluster ? { cluster, me, openAction, ...permissionsOf(me?.role) } : undefined),
    [cluster, JSON.stringify(me)],
  );
  const main = useFocusAfterNavigation(route);
  const page = useMemo(() => <Page key={route[0]} route={route} />, [route]);
  return (
    <Ui.Provider value={ui}>
      <div class="shell">
        <Sidebar ui={ui} route={route} onSearch={() => setIsSearching(true)} />
        <main ref={main} class="stack" tabIndex={-1}>
          <UpgradeNotice />
          <ErrorAlert error={error} />
          <PageError.Provider value={error}>
            {ui && hasData ? page : !error && <Loading />}
          </PageError.Provider>
        </main>
      </div>
      <Toasts>
        <RunningOperations />
      </Toasts>
      {ui && isSearching && <Palette onClose={() => setIsSearching(false)} />}
      {ui && action && <ActionDialog action={action} onClose={() => openAction(undefined)} />}
    </Ui.Provider>
  );
}

/** Moves the focus to a new page, unless the user has only switched to another of its tabs. */
function useFocusAfterNavigation(route: readonly string[]) {
  const main = useRef<HTMLElement>(null);
  const initial = useRef(route);
  useLayoutEffect(() => {
    if (route === initial.current || main.current?.querySelector(':focus')) return;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [route]);
  return main;
}

function Page({ route }: { route: readonly string[] }) {
  const [name = '', ...path] = route;
  const ui = useUi();
  // A bug in one page must not disable the navigation.
  const [failure, reset] = useErrorBoundary(reportError);
  useLayoutEffect(reset, [route]);
  if (failure)
    return (
      <ErrorAlert
        error={{ code: 'internal', message: t('Cannot display this page.'), hint: String(failure) }}
      />
    );
  const Content = (!isPageHidden(name, ui) && PAGES.get(name)) || NotFoundPage;
  return <Content path={path} />;
}

const NotFoundPage = (_: PageProps) => (
  <>
    <PageHeader title={t('Page not found')} />
    <Empty icon={FileQuestion} title={t('This page does not exist, or your role cannot open it.')}>
      <LinkButton href="#/">{t('Go to the overview')}</LinkButton>
    </Empty>
  </>
);

/** Offers a reload if covey was upgraded after the page was loaded. */
const UpgradeNotice = () =>
  useIsOutdated() && (
    <Alert
      tone="neutral"
      role="status"
      title={t('covey was upgraded after this page was loaded.')}
      actions={
        <Button isSmall onClick={() => location.reload()}>
          {t('Reload')}
        </Button>
      }
    />
  );

import { render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { WhoAmIReply__Output as WhoAmI } from '../src/generated/covey/v1/WhoAmIReply.ts';
import { ActionDialog } from './action-dialog.tsx';
import type { UiAction } from './actions.ts';
import { CONNECTION_LOST, callApi, isServedByNode, isSignedIn, signOut, storeKeyFromUrl } from './api.ts';
import { AppPage } from './app.tsx';
import { ClusterPage } from './cluster/cluster.tsx';
import { ErrorAlert } from './error-alert.tsx';
import { HistoryPage } from './history.tsx';
import { LANGUAGES, language, saveLanguage, t } from './i18n.ts';
import { OpenSite } from './open-site.tsx';
import { OperationPage } from './operation.tsx';
import { RunningOperations } from './running.tsx';
import { SignIn, SignInCallback } from './sign-in.tsx';
import { followLive, useCluster, useFetched, useIsOutdated, useRoute } from './state.ts';
import { UsersPage } from './users.tsx';

const PAGES = { '': t('Cluster'), history: t('History'), users: t('Users') } as const;
/** The roles that may manage users. `peer` is a node's own certificate, which has full access. */
const ADMIN_ROLES = ['admin', 'peer'];

function WebUi() {
  const [page = '', appName = '', id = ''] = useRoute();
  const { data: cluster, error } = useCluster();
  const { data: me, error: identityError } = useFetched<WhoAmI>((signal) => callApi('WhoAmI', {}, signal));
  const [action, setAction] = useState<UiAction>();
  // An older peer does not implement `WhoAmI` and grants full access to anyone with a certificate.
  const onAction = (me ? me.role !== 'viewer' : identityError) ? setAction : undefined;
  const [query, setQuery] = useState('');
  const search = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const isTyping = (event.target as HTMLElement).matches('input, textarea, select, dialog *');
      if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      search.current?.focus();
    };
    document.addEventListener('keydown', onKey);
    return () => document.removeEventListener('keydown', onKey);
  }, []);
  const main = useRef<HTMLElement>(null);
  const title = page === 'app' || page === 'operation' ? appName : PAGES[page as keyof typeof PAGES];
  const isFirst = useRef(true);
  useEffect(() => {
    document.title = `${title ?? 'covey'} – covey`;
    // Move the focus to the new page, because the clicked link may be gone. Leave it in the search
    // field while the user is typing there.
    if (!isFirst.current && document.activeElement !== search.current) {
      main.current?.focus({ preventScroll: true });
      window.scrollTo(0, 0);
    }
    isFirst.current = false;
  }, [title]);
  const onSearch = (text: string) => {
    setQuery(text);
    if (page !== '') location.hash = '#/';
  };
  return (
    <>
      <header class="top">
        <a class="brand" href="#/">
          covey
        </a>
        <nav aria-label={t('Pages')}>
          {Object.entries(PAGES).map(([name, title]) =>
            name === 'users' && !ADMIN_ROLES.includes(me?.role ?? '') ? null : (
              <a key={name} href={`#/${name}`} aria-current={page === name ? 'page' : undefined}>
                {title}
              </a>
            ),
          )}
          {isServedByNode && (
            <button type="button" class="quiet" title={me && t('Signed in as {}', me.name)} onClick={signOut}>
              {t('Sign out')}
            </button>
          )}
        </nav>
        <label class="search">
          <span class="unseen">{t('Search')}</span>
          <input
            ref={search}
            type="search"
            placeholder={t('Search')}
            value={query}
            onInput={({ currentTarget }) => onSearch(currentTarget.value)}
          />
          <kbd>/</kbd>
        </label>
        {onAction && (
          <button type="button" class="main" onClick={() => setAction({ kind: 'deploy' })}>
            {t('Deploy an app')}
          </button>
        )}
      </header>
      <main ref={main} tabIndex={-1}>
        <UpgradeNotice />
        {/* These pages show the errors of their own calls, so only a lost connection is shown here. */}
        {(error?.code === CONNECTION_LOST || !['app', 'history', 'operation'].includes(page)) && (
          <ErrorAlert error={error} />
        )}
        {cluster === undefined && error === undefined && (
          <p class="soft">{t('Loading the cluster status…')}</p>
        )}
        {page === 'app' ? (
          <AppPage name={appName} cluster={cluster} onAction={onAction} isTenant={me?.role === 'tenant'} />
        ) : page === 'operation' ? (
          <OperationPage app={appName} id={id} />
        ) : page === 'history' ? (
          <HistoryPage />
        ) : page === 'users' ? (
          <UsersPage />
        ) : (
          cluster && <ClusterPage cluster={cluster} query={query} onAction={onAction} />
        )}
      </main>
      <LanguagePicker />
      <RunningOperations />
      {action && (
        <ActionDialog
          action={action}
          cluster={cluster}
          allowed={me?.limits?.nodes ?? []}
          onClose={() => setAction(undefined)}
        />
      )}
    </>
  );
}

/** Offers a reload if covey was upgraded after the page was loaded. */
const UpgradeNotice = () =>
  useIsOutdated() && (
    <p role="status" class="notices">
      {t('covey was upgraded after this page was loaded.')}{' '}
      <button type="button" onClick={() => location.reload()}>
        {t('Reload')}
      </button>
    </p>
  );

const LanguagePicker = () => (
  <footer>
    <label>
      {t('Language')}{' '}
      <select
        value={language}
        onChange={({ currentTarget }) => {
          saveLanguage(currentTarget.value);
          location.reload();
        }}
      >
        {Object.entries(LANGUAGES).map(([name, title]) => (
          <option key={name} value={name} lang={name}>
            {title}
          </option>
        ))}
      </select>
    </label>
  </footer>
);

storeKeyFromUrl();
document.documentElement.lang = language;
if (isServedByNode && location.pathname === '/signed-in') render(<SignInCallback />, document.body);
else if (isSignedIn() && location.hash.startsWith('#/site/')) render(<OpenSite />, document.body);
else if (isSignedIn()) {
  void followLive();
  render(<WebUi />, document.body);
} else {
  render(
    <>
      <SignIn />
      <LanguagePicker />
    </>,
    document.body,
  );
}

import { render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { WhoAmIReply__Output as WhoAmI } from '../src/generated/covey/v1/WhoAmIReply.ts';
import { ActDialog } from './act.tsx';
import { ask, GONE, isOfNode, isSignedIn, signOut, takeKey } from './api.ts';
import { AppPage } from './app.tsx';
import { ClusterPage } from './cluster/cluster.tsx';
import { HistoryPage } from './history.tsx';
import { OperationPage } from './operation.tsx';
import { Running } from './running.tsx';
import { choose, LANGUAGES, language, t } from './say.ts';
import { SignedIn, SignIn } from './sign-in.tsx';
import { followLive, useCluster, useFollowed, useIsOld, usePlace } from './state.ts';
import { Trouble } from './trouble.tsx';
import { UsersPage } from './users.tsx';
import type { Act } from './wanted.ts';

const PAGES = { '': t('Cluster'), history: t('History'), users: t('Users') } as const;
/** Who may make users; a node's own certificate may do everything. */
const ADMINS = ['admin', 'peer'];

function Pages() {
  const [page = '', about = '', id = ''] = usePlace();
  const { now: cluster, error } = useCluster();
  const { now: me, error: unknown } = useFollowed<WhoAmI>((signal) => ask('WhoAmI', {}, signal));
  const [act, setAct] = useState<Act>();
  // A peer that does not know the question takes everybody who has a certificate.
  const onAct = (me ? me.role !== 'viewer' : unknown) ? setAct : undefined;
  const [wanted, setWanted] = useState('');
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
  const title = page === 'app' || page === 'operation' ? about : PAGES[page as keyof typeof PAGES];
  const isFirst = useRef(true);
  useEffect(() => {
    document.title = `${title ?? 'covey'} – covey`;
    // The link that led here may be gone, and who types in the search field goes on with it.
    if (!isFirst.current && document.activeElement !== search.current) {
      main.current?.focus({ preventScroll: true });
      window.scrollTo(0, 0);
    }
    isFirst.current = false;
  }, [title]);
  const find = (text: string) => {
    setWanted(text);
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
            name === 'users' && !ADMINS.includes(me?.role ?? '') ? null : (
              <a key={name} href={`#/${name}`} aria-current={page === name ? 'page' : undefined}>
                {title}
              </a>
            ),
          )}
          {isOfNode && (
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
            value={wanted}
            onInput={({ currentTarget }) => find(currentTarget.value)}
          />
          <kbd>/</kbd>
        </label>
        {onAct && (
          <button type="button" class="main" onClick={() => setAct({ kind: 'deploy' })}>
            {t('Deploy an app')}
          </button>
        )}
      </header>
      <main ref={main} tabIndex={-1}>
        <Renewal />
        {/* What the cluster alone lacks, the other pages say of what they ask for. */}
        {(error?.code === GONE || !['app', 'history', 'operation'].includes(page)) && (
          <Trouble error={error} />
        )}
        {cluster === undefined && error === undefined && (
          <p class="soft">{t('Loading the cluster status…')}</p>
        )}
        {page === 'app' ? (
          <AppPage name={about} cluster={cluster} onAct={onAct} isTenant={me?.role === 'tenant'} />
        ) : page === 'operation' ? (
          <OperationPage app={about} id={id} />
        ) : page === 'history' ? (
          <HistoryPage />
        ) : page === 'users' ? (
          <UsersPage />
        ) : (
          cluster && <ClusterPage cluster={cluster} wanted={wanted} onAct={onAct} />
        )}
      </main>
      <Language />
      <Running />
      {act && (
        <ActDialog
          act={act}
          cluster={cluster}
          allowed={me?.limits?.nodes ?? []}
          onClose={() => setAct(undefined)}
        />
      )}
    </>
  );
}

/** After an upgrade, for a page that was open before. */
const Renewal = () =>
  useIsOld() && (
    <p role="status" class="notices">
      {t('covey was upgraded after this page was loaded.')}{' '}
      <button type="button" onClick={() => location.reload()}>
        {t('Reload')}
      </button>
    </p>
  );

const Language = () => (
  <footer>
    <label>
      {t('Language')}{' '}
      <select
        value={language}
        onChange={({ currentTarget }) => {
          choose(currentTarget.value);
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

takeKey();
document.documentElement.lang = language;
if (isOfNode && location.pathname === '/signed-in') render(<SignedIn />, document.body);
else if (isSignedIn()) {
  void followLive();
  render(<Pages />, document.body);
} else {
  render(
    <>
      <SignIn />
      <Language />
    </>,
    document.body,
  );
}

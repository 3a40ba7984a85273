import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type ApiError, callApi, signIn, signOutReason, waitForToken } from '../api.ts';
import { rich, t } from '../i18n.ts';
import { ErrorAlert } from '../ui/alert.tsx';

/** The single sign-on provider, if one is configured, and the origins on which it can be used. */
interface SignInMethods {
  provider?: string;
  sites: readonly string[];
}

/** The session storage key for the state of a sign-in while the user is at the provider. */
const ATTEMPT_STORAGE_KEY = 'covey-sign-in';

/** Redirects to the provider, which redirects back to `SignInCallback`. */
async function startSingleSignOn(): Promise<void> {
  const { url, kept: providerState } = await callApi<{ url: string; kept: object }>('sign-in/begin', {
    site: location.origin,
  });
  sessionStorage.setItem(ATTEMPT_STORAGE_KEY, JSON.stringify({ kept: providerState, place: location.hash }));
  location.assign(url);
}

const Frame = ({ children }: { children: ComponentChildren }) => (
  <main class="sign-in">
    <h1>covey</h1>
    {children}
  </main>
);

/** The sign-in page. A token is sufficient, and the browser can store it like a password. */
export function SignIn() {
  const reason = signOutReason();
  const [methods, setMethods] = useState<SignInMethods>({ sites: [] });
  const [error, setError] = useState<ApiError>();
  useEffect(() => {
    // Ignore the error: an unreachable node is reported when the user signs in.
    callApi<SignInMethods>('sign-in/ways').then(setMethods, () => undefined);
  }, []);
  const { provider, sites } = methods;
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    const token = new FormData(event.currentTarget as HTMLFormElement).get('token');
    signIn(String(token).trim());
  };
  return (
    <Frame>
      {reason && <ErrorAlert error={{ code: '', message: reason, hint: '' }} />}
      <ErrorAlert error={error} />
      {provider && (
        <section class="sheet" aria-label={t('Single sign-on')}>
          {sites.includes(location.origin) ? (
            <button type="button" class="main" onClick={() => startSingleSignOn().catch(setError)}>
              {t('Sign in with {}', provider)}
            </button>
          ) : (
            <p>
              {t('To sign in with {}, go to', provider)}{' '}
              {sites.map((site) => (
                <a key={site} href={site}>
                  {site}
                </a>
              ))}
            </p>
          )}
        </section>
      )}
      <form class="sheet" onSubmit={onSubmit}>
        <label>
          {t('Your token')}
          <input name="token" type="password" required autocomplete="current-password" />
        </label>
        <button type="submit" class={provider ? '' : 'main'}>
          {t('Sign in')}
        </button>
        <p class="soft">
          {rich('An admin of the cluster can create a token for you: {}', <code>covey token add NAME</code>)}
        </p>
      </form>
    </Frame>
  );
}

/**
 * The page to which the provider redirects. It completes the sign-in and returns to the page that
 * the user had opened.
 */
export function SignInCallback() {
  const [error, setError] = useState<Pick<ApiError, 'code' | 'message' | 'hint'>>();
  useEffect(() => {
    const attempt = sessionStorage.getItem(ATTEMPT_STORAGE_KEY);
    sessionStorage.removeItem(ATTEMPT_STORAGE_KEY);
    const query = location.search.slice(1);
    // The query is valid only once, so keep it out of the browser history and out of reloads.
    history.replaceState(null, '', '/signed-in');
    const finish = async () => {
      if (attempt === null) {
        throw {
          code: 'denied',
          message: t('No sign-in was started in this tab.'),
          hint: t('Sign in again.'),
        };
      }
      const { kept: providerState, place: returnHash } = JSON.parse(attempt) as {
        kept: object;
        place: string;
      };
      const { token } = await callApi<{ token: string }>('sign-in/finish', {
        site: location.origin,
        query,
        kept: providerState,
      });
      await waitForToken(token);
      history.replaceState(null, '', `/${returnHash}`);
      signIn(token);
    };
    finish().catch(setError);
  }, []);
  return (
    <Frame>
      <ErrorAlert error={error} />
      {error ? <a href="/">{t('Sign in')}</a> : <p class="soft">{t('Signing in…')}</p>}
    </Frame>
  );
}

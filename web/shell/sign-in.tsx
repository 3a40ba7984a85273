import { LogIn } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type ApiError, callApi, signIn, signOutReason, waitForToken } from '../api.ts';
import { rich, t } from '../i18n.ts';
import { Alert, ErrorAlert } from '../ui/alert.tsx';
import { Button, LinkButton } from '../ui/button.tsx';
import { Field } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import { Brand } from './brand.tsx';
import { Preferences } from './preferences.tsx';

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

/** The frame of the pages that show nothing of the cluster. */
export const Frame = ({ children }: { children: ComponentChildren }) => (
  <main class="sign-in stack">
    <h1>
      <Brand />
    </h1>
    {children}
  </main>
);

type Failure = Pick<ApiError, 'code' | 'message' | 'hint'>;

/** The page that is shown during a redirect. `children` offer the next step after an error. */
export const SigningIn = ({
  error,
  children,
}: {
  error: Failure | undefined;
  children?: ComponentChildren;
}) => (
  <Frame>
    <ErrorAlert error={error} />
    {error ? children : <Alert tone="busy" role="status" title={t('Signing in…')} />}
  </Frame>
);

export function SignIn() {
  const [message, ...hint] = signOutReason()?.split('\n') ?? [];
  const [{ provider, sites }, setMethods] = useState<SignInMethods>({ sites: [] });
  useEffect(() => {
    // Ignore the error: an unreachable node is reported when the user signs in.
    callApi<SignInMethods>('sign-in/ways').then(setMethods, () => undefined);
  }, []);
  return (
    <Frame>
      {message && <ErrorAlert error={{ code: '', message, hint: hint.join('\n') }} />}
      {provider && <SingleSignOn provider={provider} sites={sites} />}
      <TokenForm isPrimary={!provider} />
      <Preferences />
    </Frame>
  );
}

function SingleSignOn({ provider, sites }: Required<SignInMethods>) {
  const [error, setError] = useState<ApiError>();
  return (
    <Card title={t('Single sign-on')}>
      <ErrorAlert error={error} />
      {sites.includes(location.origin) ? (
        <Button variant="primary" icon={LogIn} onClick={() => startSingleSignOn().catch(setError)}>
          <span class="truncate">{t('Sign in with {}', provider)}</span>
        </Button>
      ) : (
        <p class="stack tight">
          {t('To sign in with {}, go to', provider)}
          {sites.map((site) => (
            <a key={site} href={site}>
              {site}
            </a>
          ))}
        </p>
      )}
    </Card>
  );
}

/** A token is sufficient to sign in, and the browser can store it like a password. */
function TokenForm({ isPrimary }: { isPrimary: boolean }) {
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    const token = new FormData(event.currentTarget as HTMLFormElement).get('token');
    signIn(String(token).trim());
  };
  return (
    <form class="card" onSubmit={onSubmit}>
      <Field
        label={t('Your token')}
        hint={rich(
          'An admin of the cluster can create a token for you: {}',
          <code class="nowrap">covey user token add NAME</code>,
        )}
      >
        {(attributes) => (
          <input {...attributes} name="token" type="password" required autocomplete="current-password" />
        )}
      </Field>
      <Button type="submit" variant={isPrimary ? 'primary' : undefined}>
        {t('Sign in')}
      </Button>
    </form>
  );
}

/**
 * The page to which the provider redirects. It completes the sign-in and returns to the page that
 * the user had opened.
 */
export function SignInCallback() {
  const [error, setError] = useState<Failure>();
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
    <SigningIn error={error}>
      <LinkButton href="/">{t('Sign in')}</LinkButton>
    </SigningIn>
  );
}

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ask, type Refusal, signIn, untilKnown, whyOut } from './api.ts';
import { rich, t } from './say.ts';
import { Trouble } from './trouble.tsx';

/** By whom people can sign in but by a token, and where. */
interface Ways {
  provider?: string;
  sites: readonly string[];
}

/** What this tab keeps while somebody is at the provider. */
const TRY = 'covey-sign-in';

/** Goes to the provider, who leads back to `SignedIn`. */
async function begin(): Promise<void> {
  const { url, kept } = await ask<{ url: string; kept: object }>('sign-in/begin', { site: location.origin });
  sessionStorage.setItem(TRY, JSON.stringify({ kept, place: location.hash }));
  location.assign(url);
}

const Frame = ({ children }: { children: ComponentChildren }) => (
  <main class="sign-in">
    <h1>covey</h1>
    {children}
  </main>
);

/** A token is all that somebody needs, and a browser may keep it as it keeps passwords. */
export function SignIn() {
  const why = whyOut();
  const [ways, setWays] = useState<Ways>({ sites: [] });
  const [refusal, setRefusal] = useState<Refusal>();
  useEffect(() => {
    // A node that does not answer is told of once somebody signs in.
    ask<Ways>('sign-in/ways').then(setWays, () => undefined);
  }, []);
  const { provider, sites } = ways;
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    const token = new FormData(event.currentTarget as HTMLFormElement).get('token');
    signIn(String(token).trim());
  };
  return (
    <Frame>
      {why && <Trouble error={{ code: '', message: why, hint: '' }} />}
      <Trouble error={refusal} />
      {provider && (
        <section class="sheet" aria-label={t('Single sign-on')}>
          {sites.includes(location.origin) ? (
            <button type="button" class="main" onClick={() => begin().catch(setRefusal)}>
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

/** Where the provider has led somebody back to: ends what `begin` has begun, and goes on from there. */
export function SignedIn() {
  const [refusal, setRefusal] = useState<Pick<Refusal, 'code' | 'message' | 'hint'>>();
  useEffect(() => {
    const tried = sessionStorage.getItem(TRY);
    sessionStorage.removeItem(TRY);
    const query = location.search.slice(1);
    // It counts once: neither the history nor a reload has it.
    history.replaceState(null, '', '/signed-in');
    const finish = async () => {
      if (tried === null) {
        throw {
          code: 'denied',
          message: t('No sign-in was started in this tab.'),
          hint: t('Sign in again.'),
        };
      }
      const { kept, place } = JSON.parse(tried) as { kept: object; place: string };
      const { token } = await ask<{ token: string }>('sign-in/finish', {
        site: location.origin,
        query,
        kept,
      });
      await untilKnown(token);
      history.replaceState(null, '', `/${place}`);
      signIn(token);
    };
    finish().catch(setRefusal);
  }, []);
  return (
    <Frame>
      <Trouble error={refusal} />
      {refusal ? <a href="/">{t('Sign in')}</a> : <p class="soft">{t('Signing in…')}</p>}
    </Frame>
  );
}

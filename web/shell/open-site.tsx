import { useEffect, useState } from 'preact/hooks';
import { type ApiError, callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useRoute } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';

/** The page `#/site/APP/TICKET`, which returns a signed-in user to a protected site. */
export function OpenSite() {
  const [, app = '', ticket = ''] = useRoute();
  const [error, setError] = useState<ApiError>();
  useEffect(() => {
    callApi<{ url: string }>('OpenSite', { app, ticket }).then(({ url }) => location.replace(url), setError);
  }, [app, ticket]);
  return (
    <main class="sign-in">
      <h1>covey</h1>
      <ErrorAlert error={error} />
      {!error && <p class="soft">{t('Signing in…')}</p>}
    </main>
  );
}

import { useEffect, useState } from 'preact/hooks';
import { type ApiError, callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useRoute } from '../state.ts';
import { LinkButton } from '../ui/button.tsx';
import { SigningIn } from './sign-in.tsx';

/** The page `#/site/APP/TICKET`, which returns a signed-in user to a protected site. */
export function OpenSite() {
  const [, app = '', ticket = ''] = useRoute();
  const [error, setError] = useState<ApiError>();
  useEffect(() => {
    callApi<{ url: string }>('OpenSite', { app, ticket }).then(({ url }) => location.replace(url), setError);
  }, [app, ticket]);
  return (
    <SigningIn error={error}>
      <LinkButton href="/">{t('Go to the overview')}</LinkButton>
    </SigningIn>
  );
}

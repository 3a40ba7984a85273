import { LogIn } from 'lucide';
import type { ConfigReply__Output as ConfigReply } from '../../src/generated/covey/v1/ConfigReply.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { t } from '../i18n.ts';
import { describeSetting } from '../settings/catalog.ts';
import { OverrideNotes } from '../settings/override-notes.tsx';
import { useClusterSettings } from '../settings/store.ts';
import { groupOverrides } from '../settings/values.ts';
import { LinkButton } from '../ui/button.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import { Empty, Loaded } from '../ui/states.tsx';

const SETTINGS_LINK = linkTo('settings', 'general', 'login.');

export const SingleSignOnTab = () => (
  <Loaded fetched={useClusterSettings()}>{(config) => <SingleSignOn config={config} />}</Loaded>
);

function SingleSignOn({ config }: { config: ConfigReply }) {
  const read = (key: string) => config.settings.find((each) => each.key === key)?.value;
  const overrides = groupOverrides(config, 'login.issuer');
  if (!read('login.issuer') && overrides.length === 0)
    return (
      <Empty
        icon={LogIn}
        title={t('Single sign-on is off.')}
        description={t(
          'Let people sign in through an OpenID Connect provider, such as Keycloak, GitLab, Google or Microsoft Entra.',
        )}
      >
        <LinkButton variant="primary" href={SETTINGS_LINK}>
          {t('Set up single sign-on')}
        </LinkButton>
      </Empty>
    );
  return (
    <Card
      title={t('Single sign-on')}
      description={t('Each session is listed as a token, which you can revoke.')}
      actions={<LinkButton href={SETTINGS_LINK}>{t('Edit')}</LinkButton>}
    >
      {read('login.issuer') && (
        <Facts
          facts={['login.issuer', 'login.client', 'login.sites', 'login.roles', 'login.session'].map(
            (key) => [describeSetting(key).title, read(key)],
          )}
        />
      )}
      <OverrideNotes overrides={overrides} />
    </Card>
  );
}

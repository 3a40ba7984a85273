import { LogOut } from 'lucide';
import type { WhoAmIReply__Output as WhoAmI } from '../../src/generated/covey/v1/WhoAmIReply.ts';
import { isServedByNode, signOut } from '../api.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { Card } from '../ui/layout.tsx';
import { Preferences } from './preferences.tsx';
import { Frame } from './sign-in.tsx';

/** The only page of a site user. A wildcard has no address to link to. */
export const OwnSites = ({ me: { name, sites } }: { me: WhoAmI }) => (
  <Frame>
    <Card title={t('Your sites')} description={t('You are signed in as {}.', name)}>
      <p class="stack tight">
        {sites.map((site) =>
          site.startsWith('*') ? (
            <span key={site}>{site}</span>
          ) : (
            <a key={site} href={`https://${site}`}>
              {site}
            </a>
          ),
        )}
      </p>
    </Card>
    {isServedByNode && (
      <Button icon={LogOut} onClick={signOut}>
        {t('Sign out')}
      </Button>
    )}
    <Preferences />
  </Frame>
);

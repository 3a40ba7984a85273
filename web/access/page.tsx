import { KeyRound, LogIn, Users } from 'lucide';
import type { TokensReply__Output as TokensReply } from '../../src/generated/covey/v1/TokensReply.ts';
import type { UsersReply__Output as UsersReply } from '../../src/generated/covey/v1/UsersReply.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { type PageProps, useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { PageHeader } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { Tabs } from '../ui/tabs.tsx';
import { AccountDetails } from './account.tsx';
import { ROLE_DESCRIPTIONS } from './roles.ts';
import { SingleSignOnTab } from './single-sign-on.tsx';
import { TokensTab } from './tokens.tsx';
import { UserPage } from './user-page.tsx';
import { UsersTab } from './users.tsx';

const TABS = [
  { name: 'users', title: t('Users'), icon: Users, Content: UsersTab },
  { name: 'tokens', title: t('Tokens'), icon: KeyRound, Content: TokensTab },
  { name: 'sso', title: t('Single sign-on'), icon: LogIn, Content: SingleSignOnTab },
] as const;

/** The page `#/access`. Admins manage users and tokens there. Other users see their own account. */
export const AccessPage = ({ path }: PageProps) =>
  useUi().isAdmin ? <Administration path={path} /> : <OwnAccount />;

async function fetchAccounts(signal: AbortSignal) {
  const [{ users }, { tokens }] = await Promise.all([
    callApi<UsersReply>('Users', {}, signal),
    callApi<TokensReply>('Tokens', {}, signal),
  ]);
  return { users, tokens };
}

function Administration({ path: [tabName, user = ''] }: PageProps) {
  // The key discards the list that was fetched before this user was added.
  const accounts = useFetched(fetchAccounts, user);
  if (user) return <Loaded fetched={accounts}>{(data) => <UserPage name={user} {...data} />}</Loaded>;
  const tab = TABS.find(({ name }) => name === tabName) ?? TABS[0];
  return (
    <>
      <PageHeader title={t('Access')} description={t('The people and programs that can use this cluster.')} />
      <Tabs
        label={t('Access')}
        tabs={TABS.map((each) => ({ ...each, href: linkTo('access', each.name), isCurrent: each === tab }))}
      />
      <Loaded fetched={accounts}>{(data) => <tab.Content {...data} />}</Loaded>
    </>
  );
}

function OwnAccount() {
  const { me } = useUi();
  return (
    <>
      <PageHeader
        title={t('Access')}
        description={t('Your account. Only an admin can change it or create tokens.')}
      />
      {me ? (
        <AccountDetails
          account={me}
          facts={[
            [t('Permissions'), ROLE_DESCRIPTIONS[me.role]],
            [t('Token ID'), me.token],
          ]}
        />
      ) : (
        <Alert tone="neutral" title={t('The node did not report your account.')} />
      )}
    </>
  );
}

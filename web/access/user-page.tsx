import { UserX } from 'lucide';
import type { Token__Output as Token } from '../../src/generated/covey/v1/Token.ts';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { formatDateTime } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { PageHeader, Section } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { AccountDetails } from './account.tsx';
import { ROLE_DESCRIPTIONS } from './roles.ts';
import { TokenTable } from './tokens.tsx';
import { useUserActions } from './user-actions.tsx';
import { UserStateBadge } from './users.tsx';

const PARENT = { title: t('Access'), href: linkTo('access') };

interface Props {
  name: string;
  users: readonly User[];
  tokens: readonly Token[];
}

/** The page `#/access/users/NAME`. */
export function UserPage({ name, users, tokens }: Props) {
  const { actionsOf, dialog } = useUserActions();
  const user = users.find((each) => each.name === name);
  if (!user)
    return (
      <>
        <PageHeader title={name} parent={PARENT} />
        <Empty icon={UserX} title={t('This user does not exist.')} />
      </>
    );
  const buttons = actionsOf(user).map(({ title, key = title, icon, isDanger, onSelect }) => (
    <Button key={key} icon={icon} variant={isDanger ? 'danger' : undefined} onClick={onSelect}>
      {title}
    </Button>
  ));
  return (
    <>
      <PageHeader
        title={name}
        parent={PARENT}
        badge={<UserStateBadge user={user} />}
        description={ROLE_DESCRIPTIONS[user.role]}
        actions={buttons}
      />
      {user.error && <Alert tone="bad" title={<InlineCode text={user.error} />} />}
      <AccountDetails
        account={user}
        facts={[
          [t('Created'), formatDateTime(user.since)],
          [t('Last changed by'), user.by],
          [t('Single sign-on'), user.login?.disabled ? t('Off') : user.login?.subject],
        ]}
      />
      <Section title={t('Tokens')}>
        <TokenTable tokens={tokens.filter((token) => token.user === name)} />
      </Section>
      {dialog}
    </>
  );
}

import { Plus, Users } from 'lucide';
import { useState } from 'preact/hooks';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { FilterField } from '../ui/fields.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import { Menu } from '../ui/menu.tsx';
import { Empty } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { ROLE_DESCRIPTIONS, roleTitleOf } from './roles.ts';
import { useUserActions } from './user-actions.tsx';
import { UserDialog } from './user-dialog.tsx';

export function UserStateBadge({ user: { error, blocked } }: { user: User }) {
  if (error) return <Badge tone="bad">{t('Invalid record')}</Badge>;
  return blocked ? <Badge tone="bad">{t('Blocked')}</Badge> : <Badge tone="ok">{t('Active')}</Badge>;
}

function describeApps({ role, apps, limits, sites }: User): string {
  if (role === 'site-user') return sites.join(', ');
  if (role !== 'tenant') return t('All apps');
  return limits?.apps
    ? t('{} of {}', apps.length, formatCount(limits.apps, 'app'))
    : formatCount(apps.length, 'app');
}

const COLUMNS: readonly Column<User>[] = [
  {
    title: t('Name'),
    sortBy: ({ name }) => name,
    cell: ({ name }) => <a href={linkTo('access', 'users', name)}>{name}</a>,
  },
  { title: t('Role'), sortBy: ({ role }) => roleTitleOf(role), cell: ({ role }) => roleTitleOf(role) },
  {
    title: t('Status'),
    sortBy: ({ blocked }) => Number(blocked),
    cell: (user) => <UserStateBadge user={user} />,
  },
  { title: t('Apps'), width: '12rem', from: 'medium', sortBy: ({ apps }) => apps.length, cell: describeApps },
  {
    title: t('Tokens'),
    width: '6rem',
    from: 'medium',
    sortBy: ({ tokens }) => tokens,
    cell: ({ tokens }) => tokens,
  },
  {
    title: t('Created'),
    from: 'wide',
    sortBy: ({ since }) => since,
    cell: ({ since }) => <RelativeTime at={since} />,
  },
];

export function UsersTab({ users }: { users: readonly User[] }) {
  const [filter, setFilter] = useState('');
  const [isAdding, setIsAdding] = useState(false);
  const { actionsOf, dialog } = useUserActions();
  const actions: Column<User> = {
    title: t('Actions'),
    kind: 'actions',
    width: '3.25rem',
    cell: (user) => <Menu isSmall label={t('Actions for {}', user.name)} items={actionsOf(user)} />,
  };
  const matches = users.filter(({ name, role }) =>
    `${name} ${roleTitleOf(role)}`.toLowerCase().includes(filter.trim().toLowerCase()),
  );
  return (
    <>
      <div class="row spread">
        <FilterField label={t('Filter users')} value={filter} onChange={setFilter} />
        <Button variant="primary" icon={Plus} onClick={() => setIsAdding(true)}>
          {t('Add a user')}
        </Button>
      </div>
      <Table
        label={t('Users')}
        columns={[...COLUMNS, actions]}
        rows={matches}
        keyOf={({ name }) => name}
        rowHeightRem={3}
        empty={
          <Empty
            icon={Users}
            title={users.length > 0 ? t('No user matches this filter.') : t('No users yet.')}
          />
        }
      />
      <Card
        title={t('Roles')}
        description={t('An operator certificate whose name matches no user has the admin role.')}
      >
        <Facts facts={Object.entries(ROLE_DESCRIPTIONS).map(([role, text]) => [roleTitleOf(role), text])} />
      </Card>
      {isAdding && <UserDialog onClose={() => setIsAdding(false)} />}
      {dialog}
    </>
  );
}

import { KeyRound, Plus } from 'lucide';
import { useState } from 'preact/hooks';
import type { Token__Output as Token } from '../../src/generated/covey/v1/Token.ts';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { FilterField } from '../ui/fields.tsx';
import { Facts } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { NewTokenDialog } from './new-token-dialog.tsx';

function Expiry({ until, error, appDestroyed }: Token) {
  if (appDestroyed) return <Badge tone="warn">{t('Expired')}</Badge>;
  if (error) return <Badge tone="bad">{t('Invalid record')}</Badge>;
  if (until === 0) return t('Never');
  return until > Date.now() ? <RelativeTime at={until} /> : <Badge tone="warn">{t('Expired')}</Badge>;
}

const COLUMNS: readonly Column<Token>[] = [
  {
    title: t('Token'),
    sortBy: ({ note }) => note,
    cell: ({ note, id, error }) => (
      <span title={error || note}>
        {error || note}
        <small>
          <code>{id}</code>
        </small>
      </span>
    ),
  },
  {
    title: t('User'),
    sortBy: ({ user }) => user,
    cell: ({ user, deployApp, restricted }) => (
      <>
        {user}
        {deployApp && !restricted && (
          <>
            {' '}
            <Badge tone="warn">{t('May add host access')}</Badge>
          </>
        )}
        {deployApp && <small>{t('Can only deploy {}', deployApp)}</small>}
      </>
    ),
  },
  {
    title: t('Created'),
    from: 'wide',
    sortBy: ({ since }) => since,
    cell: ({ since, by }) => (
      <>
        <RelativeTime at={since} />
        <small>{by}</small>
      </>
    ),
  },
  {
    title: t('Expires'),
    from: 'medium',
    sortBy: ({ until }) => until || Number.MAX_SAFE_INTEGER,
    cell: (token) => <Expiry {...token} />,
  },
];

/** Lists all tokens, including the sessions of people who have access through a group. */
export function TokensTab({ users, tokens }: { users: readonly User[]; tokens: readonly Token[] }) {
  const [filter, setFilter] = useState('');
  const [isCreating, setIsCreating] = useState(false);
  const active = users.filter(({ blocked, error }) => !blocked && !error);
  const matches = tokens.filter(({ id, user, note }) =>
    `${id} ${user} ${note}`.toLowerCase().includes(filter.trim().toLowerCase()),
  );
  return (
    <>
      <div class="row spread">
        <FilterField label={t('Filter tokens')} value={filter} onChange={setFilter} />
        {active.length > 0 ? (
          <Button variant="primary" icon={Plus} onClick={() => setIsCreating(true)}>
            {t('Create a token')}
          </Button>
        ) : (
          <a href={linkTo('access')}>{t('To create a token, add a user first.')}</a>
        )}
      </div>
      <TokenTable tokens={matches} />
      {isCreating && <NewTokenDialog users={active} onClose={() => setIsCreating(false)} />}
    </>
  );
}

export function TokenTable({ tokens }: { tokens: readonly Token[] }) {
  const [revoking, setRevoking] = useState<Token>();
  const actions: Column<Token> = {
    title: t('Actions'),
    kind: 'actions',
    width: '6.75rem',
    cell: (token) => (
      <Button isSmall variant="danger" label={t('Revoke {}', token.id)} onClick={() => setRevoking(token)}>
        {t('Revoke')}
      </Button>
    ),
  };
  return (
    <>
      <Table
        label={t('Tokens')}
        columns={[...COLUMNS, actions]}
        rows={tokens}
        keyOf={({ id }) => id}
        rowHeightRem={3.25}
        empty={
          <Empty
            icon={KeyRound}
            title={t('No tokens found.')}
            description={t('A token lets a person sign in to the web UI, or a program call the API.')}
          />
        }
      />
      {revoking && <RevokeDialog token={revoking} onClose={() => setRevoking(undefined)} />}
    </>
  );
}

function RevokeDialog({ token: { id, user, note }, onClose }: { token: Token; onClose: () => void }) {
  const { me } = useUi();
  return (
    <FormDialog
      title={t('Revoke')}
      subject={id}
      isDanger
      description={t('All nodes reject this token immediately. You cannot undo this.')}
      command={['user', 'token', 'remove', id]}
      onSubmit={() => callApi('RemoveToken', { id })}
      onClose={onClose}
    >
      <Facts
        facts={[
          [t('User'), user],
          [t('Description'), note],
        ]}
      />
      {me?.token === id && (
        <Alert tone="warn" title={t('You are using this token, so you will be signed out.')} />
      )}
    </FormDialog>
  );
}

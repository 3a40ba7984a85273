import { useState } from 'preact/hooks';
import type { MakeTokenReply__Output as MakeTokenReply } from '../../src/generated/covey/v1/MakeTokenReply.ts';
import type { Token__Output as Token } from '../../src/generated/covey/v1/Token.ts';
import type { TokensReply__Output as TokensReply } from '../../src/generated/covey/v1/TokensReply.ts';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import type { UsersReply__Output as UsersReply } from '../../src/generated/covey/v1/UsersReply.ts';
import { type ApiError, callApi } from '../api.ts';
import { formatCount, formatDateTime } from '../format.ts';
import { rich, t, translateTerm } from '../i18n.ts';
import { refreshAll, useFetched } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { InlineCode } from '../ui/inline-code.tsx';

/**
 * The roles that can be selected, with their descriptions. A tenant needs quotas and is added with
 * the CLI.
 */
const ROLES = {
  viewer: t('can view everything, but change nothing'),
  operator: t('can deploy, move, restore and destroy apps'),
  admin: t('can also manage users'),
  monitor: t('can view only the status'),
} as const;

/** The page on which admins manage users and tokens. */
export function AccessPage() {
  const { data, error } = useFetched(async (signal) => {
    const [{ users }, { tokens }] = await Promise.all([
      callApi<UsersReply>('Users', {}, signal),
      callApi<TokensReply>('Tokens', {}, signal),
    ]);
    return { users, tokens };
  });
  const [callError, setCallError] = useState<ApiError>();
  /** Makes a call and refreshes the page's data when it succeeds. */
  const change = async (path: string, request: object) => {
    setCallError(undefined);
    await callApi(path, request).then(refreshAll, setCallError);
  };
  /** The tokens of people who signed in through a single sign-on group and have no user entry. */
  const groupTokens = data?.tokens.filter(({ user }) => !data.users.some(({ name }) => name === user)) ?? [];
  return (
    <>
      <h1>{t('Users')}</h1>
      <ErrorAlert error={error} isNested />
      <ErrorAlert error={callError} />
      {data?.users.length === 0 && (
        <p class="soft">{t('No users exist yet. Anyone with an operator certificate has full access.')}</p>
      )}
      {data?.users.map((user) => (
        <UserSection
          key={user.name}
          user={user}
          tokens={data.tokens.filter((token) => token.user === user.name)}
          change={change}
        />
      ))}
      {groupTokens.length > 0 && (
        <section class="sheet" aria-label={t('Access through single sign-on groups')}>
          <h2>{t('Access through single sign-on groups')}</h2>
          <Tokens tokens={groupTokens} change={change} titleOf={({ user, note }) => `${user}, ${note}`} />
        </section>
      )}
      <AddUser change={change} />
    </>
  );
}

type Change = (path: string, request: object) => Promise<void>;

function UserSection({ user, tokens, change }: { user: User; tokens: readonly Token[]; change: Change }) {
  const { name, role, blocked, apps, error } = user;
  const [isConfirmingRemoval, setIsConfirmingRemoval] = useState(false);
  return (
    <section class="sheet" aria-label={name}>
      <header class="title">
        <h2>
          {name}{' '}
          <span class="soft">{blocked ? t('{}, blocked', translateTerm(role)) : translateTerm(role)}</span>
        </h2>
        <button type="button" onClick={() => change('SetUser', { user: { ...user, blocked: !blocked } })}>
          {blocked ? t('Unblock') : t('Block')}
        </button>
        {isConfirmingRemoval ? (
          <button type="button" class="main grave" onClick={() => change('RemoveUser', { name })}>
            {t('Remove {} and {}', name, formatCount(tokens.length, 'token'))}
          </button>
        ) : (
          <button type="button" class="grave" onClick={() => setIsConfirmingRemoval(true)}>
            {t('Remove')}
          </button>
        )}
      </header>
      {error && (
        <p class="warning">
          <InlineCode text={error} />
        </p>
      )}
      {apps.length > 0 && <p class="soft">{t('Apps: {}', apps.join(', '))}</p>}
      <Tokens tokens={tokens} change={change} />
      {!blocked && <NewToken user={name} />}
    </section>
  );
}

function Tokens({
  tokens,
  change,
  titleOf = ({ note }) => note || t('Token'),
}: {
  tokens: readonly Token[];
  change: Change;
  titleOf?: (token: Token) => string;
}) {
  return (
    <ul class="tokens">
      {tokens.map((token) => (
        <li key={token.id}>
          <span>
            {titleOf(token)} <span class="soft">{token.id}</span>
          </span>
          <span class="soft">
            {t('created {}', formatDateTime(token.since))}
            {token.until > 0 && `, ${t('valid until {}', formatDateTime(token.until))}`}
          </span>
          <button type="button" onClick={() => change('RemoveToken', { id: token.id })}>
            {t('Revoke')}
          </button>
        </li>
      ))}
    </ul>
  );
}

/** The validity periods of a token, in days, shortest first. */
const PERIODS = [
  [t('30 days'), 30],
  [t('90 days'), 90],
  [t('1 year'), 365],
  [t('until revoked'), 0],
] as const;
const DAY_SECONDS = 24 * 60 * 60;

/**
 * A form that creates a token. The token is shown only once, because the cluster does not store it.
 */
function NewToken({ user }: { user: string }) {
  const [text, setText] = useState<string>();
  const [callError, setCallError] = useState<ApiError>();
  const onSubmit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const values = new FormData(form);
    const days = Number(values.get('days'));
    try {
      const request = { user, note: String(values.get('note')), seconds: days * DAY_SECONDS };
      const reply = await callApi<MakeTokenReply>('MakeToken', request);
      setCallError(undefined);
      setText(reply.text);
      form.reset();
      refreshAll();
    } catch (thrown) {
      setCallError(thrown as ApiError);
    }
  };
  return (
    <>
      <form class="row" onSubmit={onSubmit}>
        <label>
          {t('Description')}
          <input name="note" required maxLength={200} autocomplete="off" />
        </label>
        <label>
          {t('Validity')}
          <select name="days">
            {PERIODS.map(([title, days]) => (
              <option key={title} value={days}>
                {title}
              </option>
            ))}
          </select>
        </label>
        <button type="submit">{t('Create a token')}</button>
      </form>
      <ErrorAlert error={callError} />
      <div role="status">
        {text && (
          <p class="token">
            {rich('Copy the token for {} now. It will not be shown again: {}', user, <code>{text}</code>)}
          </p>
        )}
      </div>
    </>
  );
}

function AddUser({ change }: { change: Change }) {
  const onSubmit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const values = new FormData(form);
    await change('SetUser', { user: { name: String(values.get('name')).trim(), role: values.get('role') } });
    form.reset();
  };
  return (
    <section class="sheet">
      <h2>{t('Add a user')}</h2>
      <form class="row" onSubmit={onSubmit}>
        <label>
          {t('Name')}
          <input name="name" required autocomplete="off" spellcheck={false} />
        </label>
        <label>
          {t('Role')}
          <select name="role">
            {Object.entries(ROLES).map(([role, description]) => (
              <option key={role} value={role}>
                {t('{}: {}', translateTerm(role), description)}
              </option>
            ))}
          </select>
        </label>
        <button type="submit" class="main">
          {t('Add')}
        </button>
      </form>
      <p class="soft">
        {rich(
          'To add a tenant, who deploys their own apps within quotas, use the CLI: {}',
          <code>covey user add NAME --role tenant</code>,
        )}
      </p>
    </section>
  );
}

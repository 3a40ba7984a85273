import { useState } from 'preact/hooks';
import type { MakeTokenReply__Output as MakeTokenReply } from '../src/generated/covey/v1/MakeTokenReply.ts';
import type { Token__Output as Token } from '../src/generated/covey/v1/Token.ts';
import type { TokensReply__Output as TokensReply } from '../src/generated/covey/v1/TokensReply.ts';
import type { User__Output as User } from '../src/generated/covey/v1/User.ts';
import type { UsersReply__Output as UsersReply } from '../src/generated/covey/v1/UsersReply.ts';
import { ask, type Refusal } from './api.ts';
import { InlineCode } from './inline-code.tsx';
import { rich, t, word } from './say.ts';
import { lookAgain, useFollowed } from './state.ts';
import { Trouble } from './trouble.tsx';
import { many, moment } from './words.ts';

/** What somebody may do, for who chooses it; a tenant needs limits, which the command takes. */
const ROLES = {
  viewer: t('can view everything, but change nothing'),
  operator: t('can deploy, move, restore and destroy apps'),
  admin: t('can also manage users'),
  monitor: t('can view only the status'),
} as const;

/** Who may do what, for admins. */
export function UsersPage() {
  const { now, error } = useFollowed(async (signal) => {
    const [{ users }, { tokens }] = await Promise.all([
      ask<UsersReply>('Users', {}, signal),
      ask<TokensReply>('Tokens', {}, signal),
    ]);
    return { users, tokens };
  });
  const [refusal, setRefusal] = useState<Refusal>();
  /** Once it is done the page shows it. */
  const change = async (path: string, request: object) => {
    setRefusal(undefined);
    await ask(path, request).then(lookAgain, setRefusal);
  };
  /** Of people who are no users of the cluster. */
  const others = now?.tokens.filter(({ user }) => !now.users.some(({ name }) => name === user)) ?? [];
  return (
    <>
      <h1>{t('Users')}</h1>
      <Trouble error={error} isBelow />
      <Trouble error={refusal} />
      {now?.users.length === 0 && (
        <p class="soft">{t('No users exist yet. Anyone with an operator certificate has full access.')}</p>
      )}
      {now?.users.map((user) => (
        <One
          key={user.name}
          user={user}
          tokens={now.tokens.filter((token) => token.user === user.name)}
          change={change}
        />
      ))}
      {others.length > 0 && (
        <section class="sheet" aria-label={t('Access through single sign-on groups')}>
          <h2>{t('Access through single sign-on groups')}</h2>
          <Tokens tokens={others} change={change} titleOf={({ user, note }) => `${user}, ${note}`} />
        </section>
      )}
      <Add change={change} />
    </>
  );
}

type Change = (path: string, request: object) => Promise<void>;

function One({ user, tokens, change }: { user: User; tokens: readonly Token[]; change: Change }) {
  const { name, role, blocked, apps, error } = user;
  const [isLeaving, setIsLeaving] = useState(false);
  return (
    <section class="sheet" aria-label={name}>
      <header class="title">
        <h2>
          {name} <span class="soft">{blocked ? t('{}, blocked', word(role)) : word(role)}</span>
        </h2>
        <button type="button" onClick={() => change('SetUser', { user: { ...user, blocked: !blocked } })}>
          {blocked ? t('Unblock') : t('Block')}
        </button>
        {isLeaving ? (
          <button type="button" class="main grave" onClick={() => change('RemoveUser', { name })}>
            {t('Remove {} and {}', name, many(tokens.length, 'token'))}
          </button>
        ) : (
          <button type="button" class="grave" onClick={() => setIsLeaving(true)}>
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
            {t('created {}', moment(token.since))}
            {token.until > 0 && `, ${t('valid until {}', moment(token.until))}`}
          </span>
          <button type="button" onClick={() => change('RemoveToken', { id: token.id })}>
            {t('Revoke')}
          </button>
        </li>
      ))}
    </ul>
  );
}

/** For how long, in days; the shortest first. */
const PERIODS = [
  [t('30 days'), 30],
  [t('90 days'), 90],
  [t('1 year'), 365],
  [t('until revoked'), 0],
] as const;
const DAY = 24 * 60 * 60;

/** The token is seen this once: nobody keeps it. */
function NewToken({ user }: { user: string }) {
  const [text, setText] = useState<string>();
  const [refusal, setRefusal] = useState<Refusal>();
  const onSubmit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const given = new FormData(form);
    const days = Number(given.get('days'));
    try {
      const request = { user, note: String(given.get('note')), seconds: days * DAY };
      const made = await ask<MakeTokenReply>('MakeToken', request);
      setRefusal(undefined);
      setText(made.text);
      form.reset();
      lookAgain();
    } catch (thrown) {
      setRefusal(thrown as Refusal);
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
      <Trouble error={refusal} />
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

function Add({ change }: { change: Change }) {
  const onSubmit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const given = new FormData(form);
    await change('SetUser', { user: { name: String(given.get('name')).trim(), role: given.get('role') } });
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
            {Object.entries(ROLES).map(([role, about]) => (
              <option key={role} value={role}>
                {t('{}: {}', word(role), about)}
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

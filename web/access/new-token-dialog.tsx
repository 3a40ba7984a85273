import { useRef, useState } from 'preact/hooks';
import type { MakeTokenReply__Output as MakeTokenReply } from '../../src/generated/covey/v1/MakeTokenReply.ts';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import { callApi } from '../api.ts';
import { formatCount } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { CopyButton } from '../ui/code.tsx';
import { Dialog, FormDialog } from '../ui/dialog.tsx';
import { SelectField, TextField } from '../ui/fields.tsx';

const DAY_SECONDS = 24 * 60 * 60;
const MAX_NOTE_CHARS = 200;

/** The validity periods of a token, in days. */
const PERIODS: readonly (readonly [string, string])[] = [
  ...[1, 7, 30, 90, 365].map((days) => [String(days), formatCount(days, 'day')] as const),
  ['', t('Until revoked')],
];

/** Creates a token for one of `users`, and shows it once. The cluster stores only its hash. */
export function NewTokenDialog({ users, onClose }: { users: readonly User[]; onClose: () => void }) {
  const [user, setUser] = useState(users.length === 1 ? (users[0]?.name ?? '') : '');
  const [note, setNote] = useState('');
  const [days, setDays] = useState('30');
  const secret = useRef('');
  const [isCreated, setIsCreated] = useState(false);
  if (isCreated) return <CreatedToken user={user} secret={secret.current} onClose={onClose} />;
  const error = note.length > MAX_NOTE_CHARS ? t('Use at most {} characters.', MAX_NOTE_CHARS) : undefined;
  const create = async () => {
    const { text } = await callApi<MakeTokenReply>('MakeToken', {
      user,
      note,
      seconds: Number(days) * DAY_SECONDS,
    });
    secret.current = text;
  };
  return (
    <FormDialog
      title={t('Create a token')}
      submitLabel={t('Create')}
      description={t('Anyone who has the token has the permissions of its user.')}
      isIncomplete={!user || error !== undefined}
      command={[
        'user',
        'token',
        'add',
        user || 'USER',
        ...(note ? ['--note', note] : []),
        ...(days ? ['--for', `${days}d`] : []),
      ]}
      onSubmit={create}
      onClose={() => (secret.current ? setIsCreated(true) : onClose())}
    >
      <TextField
        label={t('Description')}
        example="CI"
        isRequired
        error={error}
        value={note}
        onChange={setNote}
      />
      <SelectField
        label={t('User')}
        options={[
          ['', t('Select a user')],
          ...users.map(({ name, role }) => [name, `${name} (${translateTerm(role)})`] as const),
        ]}
        value={user}
        onChange={setUser}
      />
      <SelectField label={t('Validity')} options={PERIODS} value={days} onChange={setDays} />
    </FormDialog>
  );
}

const CreatedToken = ({ user, secret, onClose }: { user: string; secret: string; onClose: () => void }) => (
  <Dialog title={t('Token for {}', user)} onClose={onClose}>
    <Alert tone="warn" title={t('Copy the token now. It will not be shown again.')} />
    <div class="command new-token">
      <code>{secret}</code>
      <CopyButton text={secret} label={t('Copy the token')} />
    </div>
  </Dialog>
);

import { useRef, useState } from 'preact/hooks';
import type { MakeTokenReply__Output as MakeTokenReply } from '../../src/generated/covey/v1/MakeTokenReply.ts';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { appTitleOf, formatCount } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { CopyButton } from '../ui/code.tsx';
import { Dialog, FormDialog } from '../ui/dialog.tsx';
import { Checkbox, SelectField, TextField } from '../ui/fields.tsx';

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
  const [chosenApp, setChosenApp] = useState('');
  const [isHostAccessChecked, setIsHostAccessChecked] = useState(false);
  const { role, apps: ownApps = [] } = users.find(({ name }) => name === user) ?? {};
  const apps = useUi().cluster.apps.filter(
    ({ name }) => role === 'admin' || role === 'operator' || (role === 'tenant' && ownApps.includes(name)),
  );
  const deployApp = apps.some(({ name }) => name === chosenApp) ? chosenApp : '';
  const allowHostAccess = deployApp !== '' && isHostAccessChecked;
  const created = useRef<MakeTokenReply | undefined>(undefined);
  const [isCreated, setIsCreated] = useState(false);
  if (isCreated && created.current)
    return <CreatedToken user={user} reply={created.current} onClose={onClose} />;
  const error = note.length > MAX_NOTE_CHARS ? t('Use at most {} characters.', MAX_NOTE_CHARS) : undefined;
  const create = async () => {
    created.current = await callApi<MakeTokenReply>('MakeToken', {
      user,
      note,
      seconds: Number(days) * DAY_SECONDS,
      deployApp,
      allowHostAccess,
    });
  };
  return (
    <FormDialog
      title={t('Create a token')}
      submitLabel={t('Create')}
      description={t('Anyone who has the token has the permissions of its user.')}
      isIncomplete={!user || deployApp !== chosenApp || error !== undefined}
      command={[
        'user',
        'token',
        'add',
        user || 'USER',
        ...(deployApp ? ['--deploy', deployApp] : []),
        ...(allowHostAccess ? ['--allow-host-access'] : []),
        ...(note ? ['--note', note] : []),
        ...(days ? ['--for', `${days}d`] : []),
      ]}
      onSubmit={create}
      onClose={() => (created.current ? setIsCreated(true) : onClose())}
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
        onChange={(name) => {
          setUser(name);
          setChosenApp('');
        }}
      />
      {apps.length > 0 && (
        <SelectField
          label={t('Permissions')}
          options={[
            ['', t('All permissions of the user')],
            ...apps.map((app) => [app.name, t('Can only deploy {}', appTitleOf(app))] as const),
          ]}
          value={deployApp}
          onChange={setChosenApp}
        />
      )}
      {deployApp && (
        <Checkbox
          label={t('Allow deploys that add access to the node. The token can then become root there.')}
          value={allowHostAccess}
          onChange={setIsHostAccessChecked}
        />
      )}
      <SelectField label={t('Validity')} options={PERIODS} value={days} onChange={setDays} />
    </FormDialog>
  );
}

const CreatedToken = ({
  user,
  reply: { text: secret, notices },
  onClose,
}: {
  user: string;
  reply: MakeTokenReply;
  onClose: () => void;
}) => (
  <Dialog title={t('Token for {}', user)} onClose={onClose}>
    <Alert tone="warn" title={t('Copy the token now. It will not be shown again.')} />
    <div class="command new-token">
      <code>{secret}</code>
      <CopyButton text={secret} label={t('Copy the token')} />
    </div>
    {notices?.map((notice) => (
      <p key={notice}>{notice}</p>
    ))}
  </Dialog>
);

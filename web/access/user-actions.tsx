import { Ban, CircleCheck, KeyRound, Pencil, Trash2 } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { showToast } from '../ui/toast.tsx';
import { NewTokenDialog } from './new-token-dialog.tsx';
import { OwnAccountWarning, UserDialog } from './user-dialog.tsx';

/** Returns the actions for a user, and the open dialog, which the caller renders. */
export function useUserActions() {
  const [dialog, setDialog] = useState<ComponentChildren>();
  const onClose = () => setDialog(undefined);
  const actionsOf = (user: User) =>
    [
      !user.blocked &&
        !user.error && {
          title: t('Create a token'),
          icon: KeyRound,
          onSelect: () => setDialog(<NewTokenDialog users={[user]} onClose={onClose} />),
        },
      {
        title: t('Edit'),
        icon: Pencil,
        onSelect: () => setDialog(<UserDialog user={user} onClose={onClose} />),
      },
      !user.error && {
        // The button keeps the focus when its title changes.
        key: 'block',
        title: user.blocked ? t('Unblock') : t('Block'),
        icon: user.blocked ? CircleCheck : Ban,
        onSelect: () => setDialog(<BlockDialog user={user} onClose={onClose} />),
      },
      {
        title: t('Remove'),
        icon: Trash2,
        isDanger: true,
        onSelect: () => setDialog(<RemoveUserDialog user={user} onClose={onClose} />),
      },
    ].filter((action) => action !== false);
  return { actionsOf, dialog };
}

interface DialogProps {
  user: User;
  onClose: () => void;
}

const BlockDialog = ({ user: { name, role, limits, generation, blocked }, onClose }: DialogProps) => (
  <FormDialog
    title={blocked ? t('Unblock') : t('Block')}
    subject={name}
    isDanger={!blocked}
    description={
      blocked
        ? t('The certificate and tokens of this user become valid again.')
        : t(
            'All nodes reject the certificate and tokens of this user, and cancel their calls. Their apps keep running.',
          )
    }
    command={['user', blocked ? 'unblock' : 'block', name]}
    onSubmit={() => callApi('SetUser', { user: { name, role, limits, generation, blocked: !blocked } })}
    onClose={onClose}
  >
    <OwnAccountWarning name={name} />
  </FormDialog>
);

function RemoveUserDialog({ user: { name }, onClose }: DialogProps) {
  const remove = async () => {
    await callApi('RemoveUser', { name });
    showToast(t('Removed the user {}.', name));
    location.assign(linkTo('access'));
  };
  return (
    <FormDialog
      title={t('Remove')}
      subject={name}
      isDanger
      confirmation={name}
      description={t(
        'Revokes all tokens of this user and rejects their certificate. Their apps keep running, and operators must manage them.',
      )}
      command={['user', 'remove', name]}
      onSubmit={remove}
      onClose={onClose}
    >
      <OwnAccountWarning name={name} />
    </FormDialog>
  );
}

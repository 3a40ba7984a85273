import { useState } from 'preact/hooks';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import { isEmailAddress, isGrantedSite, USER_NAME } from '../../src/lib/input-rules.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { SelectField, TextField } from '../ui/fields.tsx';
import { showToast } from '../ui/toast.tsx';
import {
  findLimitErrors,
  type LimitForm,
  limitFormOf,
  limitOptionsOf,
  parseLimitForm,
} from './limit-form.ts';
import { ROLE_DESCRIPTIONS, roleTitleOf } from './roles.ts';

const ROLE_OPTIONS = Object.keys(ROLE_DESCRIPTIONS).map((role) => [role, roleTitleOf(role)] as const);

/** Warns an admin who is about to remove their own access. */
export const OwnAccountWarning = ({ name }: { name: string }) =>
  useUi().me?.name === name && (
    <Alert
      tone="warn"
      title={t('This is your own account. You will need another admin to undo this change.')}
    />
  );

/** Adds a user, or changes the role and limits of `user`. */
export function UserDialog({ user, onClose }: { user?: User; onClose: () => void }) {
  const [name, setName] = useState(user?.name ?? '');
  const [role, setRole] = useState(user?.role || 'viewer');
  const [form, setForm] = useState(() => limitFormOf(user?.limits));
  const isTenant = role === 'tenant';
  const [siteText, setSiteText] = useState(user?.sites?.join(' ') ?? '');
  const [email, setEmail] = useState(user?.email ?? '');
  const isSiteUser = role === 'site-user';
  const sites = isSiteUser ? (siteText.toLowerCase().match(/[^\s,]+/g) ?? []) : [];
  const invalidSite = sites.find((site) => !isGrantedSite(site));
  const isEmailValid = email === '' || isEmailAddress(email);
  const isValid =
    USER_NAME.test(name) &&
    isEmailValid &&
    !(isSiteUser && (sites.length === 0 || invalidSite)) &&
    !(isTenant && Object.keys(findLimitErrors(form)).length > 0);
  const isEmailChanged = email !== (user?.email ?? '');
  const options = [
    ...sites.flatMap((site) => ['--site', site]),
    ...(isEmailChanged ? ['--email', email || 'none'] : []),
    ...(isTenant ? limitOptionsOf(form, limitFormOf(user?.limits)) : []),
  ];
  const save = async () => {
    const { blocked = false, generation = 0 } = user ?? {};
    await callApi('SetUser', {
      user: {
        name,
        role,
        blocked,
        generation,
        ...(isSiteUser && { sites }),
        ...(isEmailChanged && { email }),
        limits: isTenant ? parseLimitForm(form) : null,
      },
    });
    showToast(t('Saved the user {}.', name));
    if (!user) location.assign(linkTo('access', 'users', name));
  };
  return (
    <FormDialog
      title={user ? t('Edit') : t('Add a user')}
      subject={user?.name}
      submitLabel={user ? t('Save') : t('Add')}
      isIncomplete={!isValid}
      command={['user', user ? 'set' : 'add', name || 'NAME', '--role', role, ...options]}
      onSubmit={save}
      onClose={onClose}
    >
      {!user && (
        <TextField
          label={t('Name')}
          value={name}
          onChange={(text) => setName(text.trim())}
          hint={t('If the user has a certificate or uses single sign-on, use the same name.')}
          error={
            name && !USER_NAME.test(name)
              ? t('Use at most 63 letters, digits, ".", "_" and "-". Start and end with a letter or digit.')
              : undefined
          }
        />
      )}
      <SelectField
        label={t('Role')}
        hint={ROLE_DESCRIPTIONS[role]}
        options={ROLE_OPTIONS}
        value={role}
        onChange={setRole}
      />
      {role !== 'admin' && <OwnAccountWarning name={name} />}
      {isSiteUser && (
        <TextField
          label={t('Allowed sites')}
          example="wiki.example.com *.home.example"
          hint={t('Separated by spaces. Each is a host, optionally with a path.')}
          isRequired
          error={invalidSite && t('{} is not a valid site.', invalidSite)}
          value={siteText}
          onChange={setSiteText}
        />
      )}
      <TextField
        label={t('Email address')}
        example="anna@example.com"
        hint={t("Optional. Protected sites receive it with the user's name.")}
        error={isEmailValid ? undefined : t('This is not a valid email address.')}
        value={email}
        onChange={(text) => setEmail(text.trim())}
      />
      {isTenant && <LimitFields form={form} onChange={setForm} />}
    </FormDialog>
  );
}

function LimitFields({ form, onChange }: { form: LimitForm; onChange: (form: LimitForm) => void }) {
  const errors = findLimitErrors(form);
  const bind = (key: keyof LimitForm) => ({
    value: form[key],
    error: errors[key],
    onChange: (value: string) => onChange({ ...form, [key]: value }),
  });
  return (
    <>
      <TextField
        {...bind('repo')}
        label={t('Allowed repositories')}
        example="git.example.com/agency/* covey:*"
        hint={t('Separated by spaces. "covey:*" allows uploads. If empty, the tenant cannot deploy.')}
      />
      <TextField
        {...bind('domain')}
        label={t('Allowed domains')}
        example="*.agency.example"
        hint={t('Separated by spaces. If empty, no domain is allowed.')}
      />
      <div class="limit-fields">
        <TextField {...bind('apps')} label={t('Apps')} example={t('No limit')} />
        <TextField {...bind('cpus')} label={t('CPU')} example={t('No limit')} />
        <TextField {...bind('memory')} label={t('Memory')} example={t('No limit')} />
        <TextField {...bind('disk')} label={t('Disk per node')} example={t('No limit')} />
        <TextField {...bind('images')} label={t('Images per node')} example={t('No limit')} />
        <TextField {...bind('ports')} label={t('Allowed ports')} example={t('None')} />
        <TextField {...bind('node')} label={t('Allowed nodes')} example={t('All nodes')} />
        <TextField {...bind('runtime')} label={t('Docker runtime')} example={t('Default')} />
      </div>
      <small>
        {t('Write sizes with a unit, such as 512M or 4G. CPU and memory are totals for all apps.')}
      </small>
    </>
  );
}

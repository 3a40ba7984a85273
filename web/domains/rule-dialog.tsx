import { useState } from 'preact/hooks';
import type { SiteProtection__Output as SiteProtection } from '../../src/generated/covey/v1/SiteProtection.ts';
import type { SITE_LOGIN_NAME } from '../../src/lib/site-login.ts';
import { EVERY_SITE } from '../../src/render/protection.ts';
import { CopyableValue } from '../app-settings/copyable-value.tsx';
import type { AppDialogProps } from '../app-settings/dialog-slot.tsx';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Alert } from '../ui/alert.tsx';
import { Checkbox, RadioGroup, TextField } from '../ui/fields.tsx';
import { randomSecret } from '../variables/values.ts';
import { describeRule } from './entrance-text.ts';
import type { RuleForm, RuleLogin } from './rule-form.ts';
import {
  findSiteRule,
  hasCredentials,
  portRuleCall,
  ruleCall,
  ruleFormOf,
  ruleSiteOf,
  ruleTitleOf,
  splitAddresses,
  widerRulesOf,
} from './rule-form.ts';

const LOGIN_NAME: typeof SITE_LOGIN_NAME = 'covey-login';

const LOGINS: readonly (readonly [RuleLogin, string])[] = [
  ['current', t('The current password')],
  ['sign-in', t('A covey sign-in, as a user who may read the app')],
  ['generated', t('A generated password')],
  ['chosen', t('A password that you choose')],
  ['addresses', t('One of the addresses below. All other clients are rejected.')],
  ['public', t('Nothing. It is public, for example for webhooks.')],
];

const COMBINATIONS = [
  ['both', t('Clients need one of the addresses and the login')],
  ['either', t('These addresses need no login, and all other clients do')],
] as const;

const ADDRESSES_HINT = t('IP addresses, networks or names of address lists, separated by commas.');
const ADDRESSES_FIELD = { label: t('Addresses'), example: '192.0.2.0/24, office' };

/** Creates or edits the rule of a site. */
export function ProtectDialog({
  app,
  site: initialSite,
  login,
  onClose,
}: AppDialogProps & { site: string; login?: RuleLogin }) {
  const [typedSite, setTypedSite] = useState(
    initialSite === EVERY_SITE ? '' : (findSiteRule(app.protections, initialSite)?.site ?? initialSite),
  );
  const site = ruleSiteOf(typedSite);
  const current = findSiteRule(app.protections, site);
  // A field has the value of the site's rule until the user edits it.
  const [edits, setEdits] = useState<Partial<RuleForm>>(login ? { login } : {});
  const edit = (changes: Partial<RuleForm>) => setEdits({ ...edits, ...changes });
  const changeSite = (text: string) => {
    // An exception is made to the wider rules of one site.
    const { exception: _, ...others } = edits;
    setEdits(others);
    setTypedSite(text.trim());
  };
  const [generated] = useState(randomSecret);
  const logins = LOGINS.filter(([each]) =>
    each === 'current' ? current?.method === 'password' : each !== 'public' || site !== EVERY_SITE,
  );
  const stored = ruleFormOf(current);
  const form = { ...stored, ...edits };
  if (!logins.some(([each]) => each === form.login)) form.login = stored.login;
  const hasLogin = hasCredentials(form);
  return (
    <OperationDialog
      title={current ? t('Edit the rule') : t('Protect a site')}
      description={t('The protection covers sites, but not published ports. No container is restarted.')}
      submitLabel={current || form.login === 'public' ? t('Save') : t('Protect')}
      call={ruleCall({ app: app.name, site, current, generated }, form)}
      awaitsResult
      onClose={onClose}
    >
      <TextField
        label={t('Site')}
        example={t('All sites')}
        hint={t('A host with an optional path, such as shop.example.com/admin, or /admin for all hosts.')}
        value={typedSite}
        onChange={changeSite}
      />
      <WiderRules rules={widerRulesOf(app.protections, site)} form={form} onChange={edit} />
      <RadioGroup
        label={t('Clients need')}
        options={logins}
        value={form.login}
        onChange={(value) => edit({ login: value })}
      />
      {form.login === 'generated' && (
        <CopyableValue label={t('Password (shown only now)')} value={generated} />
      )}
      {form.login === 'chosen' && (
        <TextField
          label={t('Password')}
          isSecret
          hint={t('12 to 256 characters.')}
          value={form.password}
          onChange={(password) => edit({ password })}
        />
      )}
      {hasLogin && <CopyableValue label={t('User name')} value={LOGIN_NAME} />}
      {form.login === 'sign-in' && <p class="muted">{t('The password is the covey token of the user.')}</p>}
      {form.login !== 'public' && (
        <TextField
          {...ADDRESSES_FIELD}
          hint={hasLogin ? `${t('Optional.')} ${ADDRESSES_HINT}` : ADDRESSES_HINT}
          value={form.addresses}
          onChange={(addresses) => edit({ addresses })}
        />
      )}
      {hasLogin && splitAddresses(form.addresses).length > 0 && (
        <RadioGroup
          label={t('Addresses and login')}
          options={COMBINATIONS}
          value={form.requiresBoth ? 'both' : 'either'}
          onChange={(value) => edit({ requiresBoth: value === 'both' })}
        />
      )}
    </OperationDialog>
  );
}

function WiderRules({
  rules,
  form: { login, exception },
  onChange,
}: {
  rules: readonly SiteProtection[];
  form: RuleForm;
  onChange: (changes: Partial<RuleForm>) => void;
}) {
  if (rules.length === 0) return null;
  const isReplacing = exception || login === 'public';
  return (
    <Alert
      tone={isReplacing ? 'warn' : 'neutral'}
      title={isReplacing ? t('These wider rules do not apply here.') : t('These wider rules also apply.')}
    >
      <div class="stack tight multiline">
        {rules.map((rule) => (
          <p key={rule.site}>{t('{}: {}', ruleTitleOf(rule), describeRule(rule))}</p>
        ))}
        {login !== 'public' && (
          <Checkbox
            label={t('Make an exception: only this rule applies')}
            value={exception}
            onChange={(isOn) => onChange({ exception: isOn })}
          />
        )}
      </div>
    </Alert>
  );
}

export function ProtectPortDialog({ app, port, onClose }: AppDialogProps & { port: number }) {
  const current = app.protections.find((rule) => rule.port === port);
  const [addresses, setAddresses] = useState(ruleFormOf(current).addresses);
  return (
    <OperationDialog
      title={t('Protect port {}', port)}
      description={t(
        'Every node rejects all other clients. Connections that are already open are not closed.',
      )}
      submitLabel={current ? t('Save') : t('Protect')}
      call={portRuleCall(app.name, port, addresses)}
      awaitsResult
      onClose={onClose}
    >
      <TextField {...ADDRESSES_FIELD} hint={ADDRESSES_HINT} value={addresses} onChange={setAddresses} />
    </OperationDialog>
  );
}

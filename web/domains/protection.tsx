import { Lock, Trash2 } from 'lucide';
import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SiteProtection__Output as SiteProtection } from '../../src/generated/covey/v1/SiteProtection.ts';
import type { SITE_LOGIN_NAME } from '../../src/lib/site-login.ts';
import { CopyableValue } from '../app-settings/copyable-value.tsx';
import type { AppDialogProps } from '../app-settings/dialog-slot.tsx';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Button } from '../ui/button.tsx';
import { RadioGroup, TextField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import { randomSecret } from '../variables/values.ts';
import { describeAccess, splitAddresses } from './access.ts';

const LOGIN_NAME: typeof SITE_LOGIN_NAME = 'covey-login';
export const ALL_SITES = '*';

const siteTitleOf = (site: string) => (site === ALL_SITES ? t('All sites') : site);

export function ProtectionCard({ app }: { app: App }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const rules = app.protections.filter(({ port }) => !port);
  return (
    <Card
      title={t('Site protection')}
      actions={
        canAct && (
          <Button isSmall icon={Lock} onClick={() => open(ProtectDialog, { app, site: '' })}>
            {t('Protect a site')}
          </Button>
        )
      }
    >
      {rules.length === 0 && <p class="muted">{t('Anyone can open the sites of this app.')}</p>}
      {rules.map((rule) => (
        <div key={rule.site} class="row spread">
          <p class="multiline">
            {siteTitleOf(rule.site)}
            <br />
            <small>{describeAccess(rule)}</small>
          </p>
          <div class="row">
            {canAct && (
              <Button
                isSmall
                variant="quiet"
                icon={Trash2}
                label={t('Remove the protection of {}', siteTitleOf(rule.site))}
                onClick={() => open(UnprotectDialog, { app, site: rule.site })}
              />
            )}
          </div>
        </div>
      ))}
      {dialog}
    </Card>
  );
}

export const UnprotectDialog = ({ app, site, onClose }: AppDialogProps & { site: string }) => (
  <OperationDialog
    title={t('Remove the protection')}
    subject={siteTitleOf(site)}
    isDanger
    description={t('Anyone can then open the site, unless another rule covers it.')}
    call={{
      method: 'Protect',
      request: { app: app.name, site, access: 'public' },
      command: ['domain', 'unprotect', app.name, site],
    }}
    onClose={onClose}
  />
);

/** The methods, by their flags in the CLI. */
const METHODS = [
  ['--sign-in', t('A covey sign-in, as a user who may read the app')],
  ['--password', t('A generated password')],
  ['--ask-password', t('A password that you choose')],
  ['--from', t('One of the addresses below. All other clients are rejected.')],
] as const;

type Method = (typeof METHODS)[number][0];

/** The text of the field is the current addresses of the rule, until the user edits it. */
function useAddresses(rule: SiteProtection | undefined) {
  const [typed, onChange] = useState<string>();
  const value = typed ?? rule?.from.join(', ') ?? '';
  const from = splitAddresses(value);
  const field = { value, onChange, label: t('Addresses'), example: '192.0.2.0/24, office' };
  return { from, flags: from.flatMap((entry) => ['--from', entry]), field };
}

const ADDRESSES_HINT = t('IP addresses, networks or names of address lists, separated by commas.');

export function ProtectPortDialog({ app, port, onClose }: AppDialogProps & { port: number }) {
  const { from, flags, field } = useAddresses(app.protections.find((rule) => rule.port === port));
  const call = {
    method: 'Protect',
    request: { app: app.name, site: `${port}`, access: 'addresses', from },
    command: ['domain', 'protect', app.name, `${port}`, ...flags],
  };
  return (
    <OperationDialog
      title={t('Protect port {}', port)}
      description={t(
        'Every node rejects all other clients. Connections that are already open are not closed.',
      )}
      submitLabel={t('Protect')}
      call={from.length > 0 ? call : undefined}
      onClose={onClose}
    >
      <TextField {...field} hint={ADDRESSES_HINT} />
    </OperationDialog>
  );
}

export const UnprotectPortDialog = ({ app, port, onClose }: AppDialogProps & { port: number }) => (
  <OperationDialog
    title={t('Remove the protection')}
    subject={`${port}/tcp`}
    isDanger
    description={t('Anyone can then connect to the port.')}
    call={{
      method: 'Protect',
      request: { app: app.name, site: `${port}`, access: 'public' },
      command: ['domain', 'unprotect', app.name, `${port}`],
    }}
    onClose={onClose}
  />
);

export function ProtectDialog({
  app,
  site: initialSite,
  method: initialMethod,
  onClose,
}: AppDialogProps & { site: string; method?: Method }) {
  const [site, setSite] = useState(initialSite);
  const current = app.protections.find((rule) => rule.site === (site || ALL_SITES));
  const [method, setMethod] = useState(
    initialMethod ?? (current?.method === 'addresses' ? '--from' : '--sign-in'),
  );
  const [generated] = useState(randomSecret);
  const [typed, setTyped] = useState('');
  const { from, flags, field } = useAddresses(current);
  const hasLogin = method !== '--from';
  const password = { '--sign-in': '', '--from': '', '--password': generated, '--ask-password': typed }[
    method
  ];
  const isLoginComplete = method === '--sign-in' || (password.length >= 12 && password.length <= 256);
  const isComplete = hasLogin ? isLoginComplete : from.length > 0;
  const access = hasLogin ? (password ? 'password' : 'sign-in') : 'addresses';
  const call = {
    method: 'Protect',
    request: { app: app.name, site, access, password, from },
    command: [
      'domain',
      'protect',
      app.name,
      ...(site ? [site] : []),
      ...flags,
      ...(hasLogin ? [method] : []),
    ],
  };
  return (
    <OperationDialog
      title={t('Protect a site')}
      description={t('The protection covers sites, but not published ports. No container is restarted.')}
      submitLabel={t('Protect')}
      call={isComplete ? call : undefined}
      onClose={onClose}
    >
      <TextField
        label={t('Site')}
        example={t('All sites')}
        hint={t('A host with an optional path, such as shop.example.com/admin.')}
        value={site}
        onChange={(text) => setSite(text.trim())}
      />
      <RadioGroup label={t('Clients need')} options={METHODS} value={method} onChange={setMethod} />
      <TextField
        {...field}
        hint={hasLogin ? `${t('Optional. These clients need no login.')} ${ADDRESSES_HINT}` : ADDRESSES_HINT}
      />
      {hasLogin && <CopyableValue label={t('User name')} value={LOGIN_NAME} />}
      {method === '--sign-in' && <p class="muted">{t('The password is the covey token of the user.')}</p>}
      {method === '--password' && <CopyableValue label={t('Password (shown only now)')} value={generated} />}
      {method === '--ask-password' && (
        <TextField
          label={t('Password')}
          isSecret
          hint={t('12 to 256 characters.')}
          value={typed}
          onChange={setTyped}
        />
      )}
    </OperationDialog>
  );
}

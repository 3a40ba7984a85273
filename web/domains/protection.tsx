import { Lock, Trash2 } from 'lucide';
import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SITE_LOGIN_NAME } from '../../src/lib/site-login.ts';
import { CopyableValue } from '../app-settings/copyable-value.tsx';
import type { AppDialogProps } from '../app-settings/dialog-slot.tsx';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { RadioGroup, TextField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import { randomSecret } from '../variables/values.ts';

const LOGIN_NAME: typeof SITE_LOGIN_NAME = 'covey-login';
export const ALL_SITES = '*';

const siteTitleOf = (site: string) => (site === ALL_SITES ? t('All sites') : site);

export function ProtectionCard({ app }: { app: App }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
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
      {app.protections.length === 0 && <p class="muted">{t('Anyone can open the sites of this app.')}</p>}
      {app.protections.map(({ site, method }) => (
        <div key={site} class="row spread">
          <span class="multiline">{siteTitleOf(site)}</span>
          <div class="row">
            <Badge tone="ok">{method === 'password' ? t('Password') : t('covey sign-in')}</Badge>
            {canAct && (
              <Button
                isSmall
                variant="quiet"
                icon={Trash2}
                label={t('Remove the protection of {}', siteTitleOf(site))}
                onClick={() => open(UnprotectDialog, { app, site })}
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
] as const;

type Method = (typeof METHODS)[number][0];

export function ProtectDialog({
  app,
  site: initialSite,
  method: initialMethod = '--sign-in',
  onClose,
}: AppDialogProps & { site: string; method?: Method }) {
  const [site, setSite] = useState(initialSite);
  const [method, setMethod] = useState(initialMethod);
  const [generated] = useState(randomSecret);
  const [typed, setTyped] = useState('');
  const password = { '--sign-in': '', '--password': generated, '--ask-password': typed }[method];
  const isComplete = method === '--sign-in' || (password.length >= 12 && password.length <= 256);
  const call = {
    method: 'Protect',
    request: { app: app.name, site, access: password ? 'password' : 'sign-in', password },
    command: ['domain', 'protect', app.name, ...(site ? [site] : []), method],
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
      <CopyableValue label={t('User name')} value={LOGIN_NAME} />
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

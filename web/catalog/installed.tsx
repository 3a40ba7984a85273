import { KeyRound, LockOpen } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { hasSeveralHosts } from '../../src/lib/site-hosts.ts';
import { EVERY_SITE } from '../../src/render/protection.ts';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { useUi } from '../context.ts';
import { UnprotectDialog } from '../domains/protection.tsx';
import { ProtectDialog } from '../domains/rule-dialog.tsx';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Command } from '../ui/code.tsx';
import { Card } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { LoginCommands, useTemplate } from './template-fields.tsx';

/** Shows where an app that was just deployed from a template runs, and how to log in to it. */
export function InstalledTemplate({ app }: { app: string }) {
  const installed = useUi().cluster.apps.find(({ name }) => name === app);
  const fetched = useTemplate({ app });
  return (
    <Card title={t('Address and login')}>
      {installed?.urls.map((url) => (
        <a key={url} href={url} target="_blank" rel="noreferrer">
          {url}
        </a>
      ))}
      {installed && <SetupProtection app={installed} />}
      <Loaded fetched={fetched}>{(template) => <LoginCommands app={app} template={template} />}</Loaded>
    </Card>
  );
}

/** Shows how to enter an app that is private until its setup is finished, and how to open it. */
function SetupProtection({ app }: { app: App }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const rule = app.protections.find(({ site }) => site === EVERY_SITE);
  return (
    <>
      {rule && (
        <Alert tone="neutral" title={t('The app is private. Finish its setup, then open it to everyone.')}>
          <div class="stack tight">
            <p>
              {rule.method === 'password'
                ? t('At each site, your browser first asks for the user name covey-login and the password.')
                : t(
                    'At each site, your browser first asks for a login. Create a password, or use the user name covey-login with your covey token.',
                  )}
            </p>
            <p>
              {t(
                'The protection also blocks mobile apps, webhooks, and calls from the app to its own domains via another node, a proxy or a NAT.',
              )}
            </p>
            {hasSeveralHosts(app.urls) && (
              <p>
                {t(
                  'While the app is private, a page on one of its hosts can call another one only with cookies (CORS).',
                )}
              </p>
            )}
            {canAct && (
              <div class="row">
                <Button
                  icon={KeyRound}
                  onClick={() => open(ProtectDialog, { app, site: '', login: 'generated' })}
                >
                  {t('Create a password')}
                </Button>
                <Button icon={LockOpen} onClick={() => open(UnprotectDialog, { app, rule })}>
                  {t('Open to everyone')}
                </Button>
              </div>
            )}
            <Command
              command={['domain', 'unprotect', app.name, ...(app.protections.length > 1 ? [EVERY_SITE] : [])]}
            />
          </div>
        </Alert>
      )}
      {dialog}
    </>
  );
}

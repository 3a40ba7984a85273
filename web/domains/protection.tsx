import { Lock, Pencil, Trash2 } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SiteProtection__Output as SiteProtection } from '../../src/generated/covey/v1/SiteProtection.ts';
import type { AppDialogProps } from '../app-settings/dialog-slot.tsx';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Button } from '../ui/button.tsx';
import { Card } from '../ui/layout.tsx';
import { describeRule } from './entrance-text.ts';
import { ProtectDialog, ProtectPortDialog } from './rule-dialog.tsx';
import { removeRuleCall, ruleTitleOf, widerRulesOf } from './rule-form.ts';

/** Lists the app's rules for editing. The entrances show their combined effect. */
export function ProtectionCard({ app }: { app: App }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const edit = ({ site, port }: SiteProtection) =>
    port ? open(ProtectPortDialog, { app, port }) : open(ProtectDialog, { app, site });
  return (
    <Card
      title={t('Access rules')}
      actions={
        canAct && (
          <Button isSmall icon={Lock} onClick={() => open(ProtectDialog, { app, site: '' })}>
            {t('Protect a site')}
          </Button>
        )
      }
    >
      {app.protections.length === 0 && <p class="muted">{t('The app has no rules.')}</p>}
      {app.protections.map((rule) => (
        <div key={rule.site || rule.port} class="row spread access-rule">
          <p class="multiline">
            {ruleTitleOf(rule)}
            <br />
            <small>{[describeRule(rule), describeRelation(app, rule)].filter(Boolean).join(' · ')}</small>
          </p>
          {canAct && (
            <div class="row">
              <Button
                isSmall
                variant="quiet"
                icon={Pencil}
                label={t('Edit the rule for {}', ruleTitleOf(rule))}
                onClick={() => edit(rule)}
              />
              <Button
                isSmall
                variant="quiet"
                icon={Trash2}
                label={t('Remove the rule for {}', ruleTitleOf(rule))}
                onClick={() => open(UnprotectDialog, { app, rule })}
              />
            </div>
          )}
        </div>
      ))}
      {dialog}
    </Card>
  );
}

function describeRelation({ protections }: App, { site, port, exception }: SiteProtection): string {
  if (port || widerRulesOf(protections, site).length === 0) return '';
  return exception ? t('instead of the wider rules') : t('in addition to the wider rules');
}

export const UnprotectDialog = ({ app, rule, onClose }: AppDialogProps & { rule: SiteProtection }) => (
  <OperationDialog
    title={t('Remove the rule')}
    subject={ruleTitleOf(rule)}
    isDanger
    description={
      rule.port
        ? t('Anyone can then connect to the port.')
        : t('Anyone can then open the site, unless another rule covers it.')
    }
    call={removeRuleCall(app.name, rule)}
    awaitsResult
    onClose={onClose}
  />
);

import { Braces, ClipboardPaste, Pencil, Plus, Trash2, Undo2 } from 'lucide';
import type { ComponentChildren } from 'preact';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { REDEPLOY_NOTE } from '../app-settings/settings.ts';
import { useUi } from '../context.ts';
import { appTitleOf, formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { Section } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import type { VariableEdit } from './edits.ts';
import { mergeEdits, variablesCall } from './edits.ts';
import { useStagedEdits } from './use-staged-edits.ts';
import { DotenvDialog, VariableDialog } from './variable-dialogs.tsx';

/** Lists an app's variables, and collects edits until the user applies them in one deploy. */
export function VariablesSection({ app, settings }: { app: App; settings: SettingsReply }) {
  const { canAct } = useUi();
  const { edits, isApplying, replace, onStarted } = useStagedEdits(app);
  const [dialog, open] = useDialogSlot();
  const stored = settings.variables.map(({ name }) => name);
  const staging = { app: app.name, onStage: (added: VariableEdit[]) => replace(mergeEdits(edits, added)) };
  const edit = (name: string) => open(VariableDialog, { ...staging, name, stored, services: app.services });
  const apply = () =>
    open(OperationDialog, {
      title: t('Apply the changes'),
      subject: appTitleOf(app),
      description: REDEPLOY_NOTE,
      submitLabel: t('Apply and deploy'),
      call: variablesCall(app.name, edits),
      onStarted,
    });
  const canEdit = canAct && !isApplying;
  const rowActions = (name: string) => (
    <div class="row">
      <Button isSmall variant="quiet" icon={Pencil} label={t('Change {}', name)} onClick={() => edit(name)} />
      {edits.some((each) => each.name === name) ? (
        <Button
          isSmall
          variant="quiet"
          icon={Undo2}
          label={t('Undo the change to {}', name)}
          onClick={() => replace(edits.filter((each) => each.name !== name))}
        />
      ) : (
        <Button
          isSmall
          variant="quiet"
          icon={Trash2}
          label={t('Remove {}', name)}
          onClick={() => staging.onStage([{ name, action: 'unset', value: '' }])}
        />
      )}
    </div>
  );
  return (
    <Section
      title={t('Variables')}
      description={`${t('A variable replaces $NAME in the compose file.')} ${t('SERVICE:NAME is passed directly to one service.')} ${t('Values are stored encrypted and are never shown.')}`}
      actions={
        canEdit && (
          <>
            <Button icon={ClipboardPaste} onClick={() => open(DotenvDialog, staging)}>
              {t('Paste a .env file')}
            </Button>
            <Button icon={Plus} onClick={() => edit('')}>
              {t('Add a variable')}
            </Button>
          </>
        )
      }
    >
      {edits.length > 0 && (
        <Alert
          tone={isApplying ? 'busy' : 'warn'}
          role="status"
          title={isApplying ? t('Applying the changes…') : formatCount(edits.length, 'pending change')}
          actions={
            canEdit && (
              <>
                <Button isSmall onClick={() => replace([])}>
                  {t('Discard')}
                </Button>
                <Button isSmall variant="primary" onClick={apply}>
                  {t('Apply the changes')}
                </Button>
              </>
            )
          }
        />
      )}
      <VariableTable settings={settings} edits={edits} actionsOf={canEdit && rowActions} />
      {dialog}
    </Section>
  );
}

function VariableTable({
  settings,
  edits,
  actionsOf,
}: {
  settings: SettingsReply;
  edits: readonly VariableEdit[];
  actionsOf: false | ((name: string) => ComponentChildren);
}) {
  const stored = Map.groupBy(settings.variables, ({ name }) => name);
  const pending = new Map(edits.map(({ name, action }) => [name, action]));
  const stateOf = (name: string) => {
    if (!pending.has(name)) return <HiddenValue />;
    if (pending.get(name) === 'unset') return <Badge tone="bad">{t('To be removed')}</Badge>;
    return stored.has(name) ? (
      <Badge tone="warn">{t('To be changed')}</Badge>
    ) : (
      <Badge tone="ok">{t('To be added')}</Badge>
    );
  };
  return (
    <Table<string>
      label={t('Variables')}
      rows={[...new Set([...stored.keys(), ...pending.keys()])].sort()}
      keyOf={(name) => name}
      columns={[
        { title: t('Name'), width: '40%', cell: (name) => <code>{name}</code> },
        { title: t('Value'), cell: stateOf },
        {
          title: t('Source'),
          from: 'medium',
          cell: (name) =>
            stored
              .get(name)
              ?.map(({ file }) => file || t('Set by name'))
              .join(', '),
        },
        actionsOf && { title: t('Actions'), kind: 'actions', cell: actionsOf },
      ]}
      empty={<Empty icon={Braces} title={t('No variables')} />}
    />
  );
}

const HiddenValue = () => (
  <span class="muted" role="img" aria-label={t('Hidden')}>
    ••••••••
  </span>
);

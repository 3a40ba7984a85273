import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import type { TemplateReply__Output as TemplateReply } from '../../src/generated/covey/v1/TemplateReply.ts';
import { type AppDialogProps, useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { showStepsOf } from '../app-settings/settings.ts';
import { useUi } from '../context.ts';
import { FileChanges } from '../deployments/changes.tsx';
import { splitPatch } from '../deployments/patch.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { startOperation } from '../operations/operation-dialog.tsx';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { Card } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import {
  LoginCommands,
  NO_ANSWERS,
  QuestionFields,
  TemplateFacts,
  templateCallOf,
  useTemplate,
} from './template-fields.tsx';

/** Shows the template of an app, its login, and the changes since the app was deployed. */
export function TemplateCard({ app, settings }: { app: App; settings: SettingsReply }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const fetched = useTemplate({ app: app.name }, app.deployId);
  const { data: current } = fetched;
  const upgrade = current?.change?.isChanged && canAct && (
    <Button isSmall onClick={() => open(UpgradeDialog, { app, settings, template: current })}>
      {t('Rehearse the upgrade')}
    </Button>
  );
  return (
    <Card title={t('Template')} actions={upgrade}>
      <Loaded fetched={fetched}>
        {(template) => (
          <>
            <TemplateFacts template={template} />
            <TemplateChanges change={template.change} />
            <LoginCommands app={app.name} template={template} />
          </>
        )}
      </Loaded>
      {dialog}
    </Card>
  );
}

const TemplateChanges = ({ change }: Pick<TemplateReply, 'change'>) => (
  <>
    <p>
      {change?.isChanged ? (
        <Badge tone="warn">{t('The template has changed')}</Badge>
      ) : (
        <Badge tone="ok">{t('Up to date')}</Badge>
      )}
    </p>
    {change?.problem && <Alert tone="neutral" title={change.problem} />}
    {splitPatch(change?.patch ?? '').map((file, at) => (
      <FileChanges key={at} file={file} isOpen={at === 0} />
    ))}
  </>
);

function UpgradeDialog({
  app,
  settings,
  template,
  onClose,
}: AppDialogProps & { settings: SettingsReply; template: TemplateReply }) {
  const [answers, setAnswers] = useState(NO_ANSWERS);
  const questions = {
    inputs: template.inputs.filter(({ name }) => !settings.variables.some((each) => each.name === name)),
    hostAccess: template.change?.newHostAccess ?? template.hostAccess,
  };
  const call = templateCallOf(template, questions, answers);
  const start = async () => {
    const request = { app: app.name, ...call?.fields, planOnly: true, rehearsal: { images: {} } };
    showStepsOf(app.name)(await startOperation('Up', request));
  };
  return (
    <FormDialog
      title={t('Rehearse the upgrade')}
      subject={appTitleOf(app)}
      description={t(
        'Starts an isolated copy of the app on a copy of its data, waits until it responds, and removes it. The app is not affected.',
      )}
      submitLabel={t('Start the rehearsal')}
      command={call && [...call.command, '--name', app.name]}
      isIncomplete={!call}
      onSubmit={start}
      onClose={onClose}
    >
      <QuestionFields questions={questions} answers={answers} onChange={setAnswers} />
    </FormDialog>
  );
}

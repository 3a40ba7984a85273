import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Progress__Output as Progress } from '../../src/generated/covey/v1/Progress.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { streamApi } from '../api.ts';
import { codeSourceOf } from '../app/source.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { optionalFlag, withoutCredentials } from '../new-app/command.ts';
import { startOperation } from '../operations/operation-dialog.tsx';
import { Warnings, warningsIn } from '../operations/warnings.tsx';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/fields.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import type { AppDialogProps } from './dialog-slot.tsx';
import { useDialogSlot } from './dialog-slot.tsx';
import { showStepsOf } from './settings.ts';

interface SourceProps {
  app: App;
  settings: SettingsReply | undefined;
}

export function SourceCard({ app, settings }: SourceProps) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const source = codeSourceOf(app);
  const { path, files, profiles } = settings?.project ?? {};
  return (
    <Card
      title={t('Source')}
      actions={
        canAct &&
        !app.trial && (
          <Button isSmall onClick={() => open(SourceDialog, { app, settings })}>
            {t('Change the source')}
          </Button>
        )
      }
    >
      {!source && (
        <p class="muted">
          {t('The files were uploaded. Automatic deploys and previews need a git repository.')}
        </p>
      )}
      <Facts
        facts={[
          [t('Repository URL'), source && withoutCredentials(source.repo)],
          [t('Branch or tag'), source?.branch],
          [t('Directory of the compose file'), path],
          [t('Compose file'), files?.join(', ')],
          [t('Profiles'), profiles?.join(', ')],
        ]}
      />
      {dialog}
    </Card>
  );
}

/**
 * The first submit fetches the plan's warnings, such as removed volumes, and the second one deploys.
 * `OperationDialog` plans during typing, which would make the nodes contact half-typed URLs.
 */
function useSourceChange(request: { app: string; repo: string; branch: string; path: string }) {
  const key = JSON.stringify(request);
  const [planned, setPlanned] = useState<{ key: string; plan: Progress['plan'] }>();
  const warnings = planned?.key === key ? warningsIn(planned.plan) : undefined;
  const submit = async () => {
    if (warnings) return showStepsOf(request.app)(await startOperation('ChangeSource', request));
    for await (const { plan } of streamApi<Progress>('PlanSourceChange', request))
      if (plan) setPlanned({ key, plan });
    return 'stay';
  };
  return { warnings, submit };
}

function SourceDialog({ app, settings, onClose }: SourceProps & AppDialogProps) {
  const [fields, setFields] = useState({ repo: '', branch: '', path: '' });
  const bind = (key: keyof typeof fields) => ({
    value: fields[key],
    onChange: (text: string) => setFields({ ...fields, [key]: text }),
  });
  const [repo, branch, path] = [fields.repo.trim(), fields.branch.trim(), fields.path.trim()];
  const current = codeSourceOf(app);
  const isComplete = repo && !current ? branch : repo || branch || path;
  const command = [
    'source',
    app.name,
    ...(repo ? [withoutCredentials(repo)] : []),
    ...optionalFlag('--branch', branch),
    ...optionalFlag('--path', path),
  ];
  const { warnings, submit } = useSourceChange({ app: app.name, repo, branch, path });
  return (
    <FormDialog
      title={t('Change the source')}
      subject={appTitleOf(app)}
      submitLabel={warnings ? t('Deploy') : t('Show the plan')}
      description={t(
        'covey deploys the app from the new source. The app keeps its name, data and history. An empty field stays unchanged.',
      )}
      command={isComplete ? command : undefined}
      isIncomplete={!isComplete}
      onSubmit={submit}
      onClose={onClose}
    >
      <TextField
        label={t('Repository URL')}
        example={withoutCredentials(current?.repo ?? '')}
        {...bind('repo')}
      />
      <TextField label={t('Branch or tag')} example={current?.branch ?? t('Required')} {...bind('branch')} />
      {settings?.hasSettings && (
        <TextField
          label={t('Directory of the compose file')}
          example={settings.project?.path || '.'}
          {...bind('path')}
        />
      )}
      {warnings && (
        <Alert tone="ok" role="status" title={t('The source can be deployed. Nothing has changed yet.')} />
      )}
      <Warnings warnings={warnings ?? []} />
    </FormDialog>
  );
}

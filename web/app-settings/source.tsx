import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { codeSourceOf } from '../app/source.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { optionalFlag, withoutCredentials } from '../new-app/command.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Button } from '../ui/button.tsx';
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
      {!source && !settings?.source?.template && (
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
    'app',
    'source',
    app.name,
    ...(repo ? [withoutCredentials(repo)] : []),
    ...optionalFlag('--branch', branch),
    ...optionalFlag('--path', path),
  ];
  const call = { method: 'ChangeSource', request: { app: app.name, repo, branch, path }, command };
  return (
    <OperationDialog
      title={t('Change the source')}
      subject={appTitleOf(app)}
      submitLabel={t('Deploy')}
      description={t(
        'covey deploys the app from the new source. The app keeps its name, data and history. An empty field stays unchanged.',
      )}
      call={isComplete ? call : undefined}
      onStarted={showStepsOf(app.name)}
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
    </OperationDialog>
  );
}

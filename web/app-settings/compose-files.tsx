import { Pencil, Undo2 } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { ComposeEditor, composeSizeError } from '../new-app/compose-editor.tsx';
import { useDraft } from '../new-app/use-draft.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { CodeBlock } from '../ui/code.tsx';
import { Collapsible } from '../ui/collapsible.tsx';
import { Card } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { parseDotenv } from '../variables/dotenv.ts';
import { DotenvField } from '../variables/dotenv-field.tsx';
import { variableChangesOf } from '../variables/edits.ts';
import type { AppDialogProps } from './dialog-slot.tsx';
import { useDialogSlot } from './dialog-slot.tsx';
import type { ComposeFile } from './release-files.ts';
import { loadComposeFiles } from './release-files.ts';
import { showStepsOf } from './settings.ts';

interface ComposeProps {
  app: App;
  settings: SettingsReply | undefined;
}

/** Shows the app's compose file. A tenant may not read a release, and can only replace an upload. */
export function ComposeCard(props: ComposeProps) {
  const { isTenant } = useUi();
  if (!isTenant) return <Comparison {...props} />;
  return props.settings?.source?.upload ? <Replacement {...props} /> : null;
}

function Comparison({ app, settings }: ComposeProps) {
  const [dialog, open] = useDialogSlot();
  const fetched = useFetchedOnce(
    (signal) => loadComposeFiles(app.name, settings, signal),
    JSON.stringify([app.deployId, settings?.source, settings?.project]),
  );
  const source = fetched.data?.editable;
  return (
    <Card
      title={t('Compose file')}
      actions={
        source && (
          <Button
            isSmall
            icon={Pencil}
            onClick={() => open(ComposeDialog, { app, source, title: t('Edit the compose file') })}
          >
            {t('Edit the compose file')}
          </Button>
        )
      }
    >
      <Loaded fetched={fetched}>
        {({ sources, deployed }) => (
          <div class="grid two">
            <div class="stack">
              {sources.map(({ file, compose }) => (
                <FileText key={file} title={t('In the source: {}', file)} text={compose} />
              ))}
            </div>
            {deployed && <FileText title={t('Deployed: {}', deployed.file)} text={deployed.compose} />}
          </div>
        )}
      </Loaded>
      {dialog}
    </Card>
  );
}

const FileText = ({ title, text }: { title: string; text: string }) => (
  <div class="stack tight">
    <small>{title}</small>
    <CodeBlock label={title}>{text}</CodeBlock>
  </div>
);

function Replacement({ app, settings }: ComposeProps) {
  const [dialog, open] = useDialogSlot();
  const title = t('Replace the compose file');
  const source = { file: settings?.project?.files[0] ?? 'compose.yaml', compose: '' };
  return (
    <Card
      title={t('Compose file')}
      description={t('Tenants cannot read the files of a release.')}
      actions={
        <Button isSmall onClick={() => open(ComposeDialog, { app, source, title })}>
          {title}
        </Button>
      }
    >
      {dialog}
    </Card>
  );
}

function ComposeDialog({
  app,
  source,
  title,
  onClose,
}: AppDialogProps & { source: ComposeFile; title: string }) {
  // The text outlives a failed deploy, and is dropped once the app has another release.
  const [{ compose, env }, set] = useDraft(`compose ${app.name} ${app.deployId}`, {
    compose: source.compose,
    env: '',
  });
  const isStale = useUi().cluster.apps.some(
    ({ name, deployDate }) => name === app.name && deployDate > app.deployDate,
  );
  const { edits, error } = parseDotenv(env);
  const isChanged = compose !== source.compose;
  const call = {
    method: 'Up',
    request: { app: app.name, source: { ...source, compose }, variables: variableChangesOf(edits) },
    command: ['up', '--name', app.name, ...edits.flatMap(({ name }) => ['--env', name])],
    hasLabelFlags: true,
  };
  return (
    <OperationDialog
      title={title}
      subject={appTitleOf(app)}
      isWide
      submitLabel={t('Deploy')}
      description={t('This file replaces all uploaded files. The app keeps its domains and variables.')}
      call={isChanged && !error && !composeSizeError(compose) ? call : undefined}
      onStarted={showStepsOf(app.name)}
      onClose={onClose}
    >
      <ComposeEditor value={compose} onChange={(text) => set({ compose: text })} />
      {isChanged && (
        <div>
          <Button isSmall icon={Undo2} onClick={() => set({ compose: source.compose, env: '' })}>
            {t('Discard')}
          </Button>
        </div>
      )}
      <Collapsible title={t('Paste a .env file')}>
        {() => <DotenvField value={env} onChange={(text) => set({ env: text })} />}
      </Collapsible>
      {isStale && (
        <Alert
          tone="warn"
          role="alert"
          title={t('The app was deployed while you were editing. This file may undo those changes.')}
        />
      )}
    </OperationDialog>
  );
}

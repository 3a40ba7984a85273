import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { CATALOG_PREFIX } from '../../src/lib/catalog.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import type { UiOperation } from '../../src/ui/operations.ts';
import { useUi } from '../context.ts';
import { appTitleOf, formatTimeSpan } from '../format.ts';
import { rich, t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { OperationDialog, startOperation } from './operation-dialog.tsx';

interface RehearsalDialogProps {
  app: App;
  /** Service -> the image to test. If it is empty, the newest images of the current tags are tested. */
  images: Record<string, string>;
  onStarted: (id: string) => void;
  onClose: () => void;
}

/** Starts a rehearsal. Unlike other operations, it has no plan to confirm. */
export function RehearsalDialog({ app, images, onStarted, onClose }: RehearsalDialogProps) {
  const replaced = Object.entries(images);
  const isUpdate = replaced.length === 0;
  const start = async () => {
    // `Deploy` ignores `app`, which only labels the operation.
    const source = { app: app.name, repo: app.repo, branch: app.branch, sameCommit: true };
    const request = { ...source, newestImages: isUpdate, planOnly: true, rehearsal: { images } };
    onStarted(await startOperation('Deploy', request));
  };
  return (
    <FormDialog
      title={t('Rehearse')}
      subject={appTitleOf(app)}
      description={t(
        'Starts an isolated copy of the app on a copy of its data, waits until it responds, and removes it. The app is not affected.',
      )}
      submitLabel={t('Start the rehearsal')}
      command={isUpdate ? ['app', 'update', app.name, '--rehearse'] : undefined}
      onSubmit={start}
      onClose={onClose}
    >
      {isUpdate && <p>{t('The copy runs the newest image of each current tag.')}</p>}
      {replaced.map(([service, image]) => (
        <p key={service} class="multiline">
          {rich('Service {} runs {}.', service, <code>{image}</code>)}
        </p>
      ))}
    </FormDialog>
  );
}

/** Shows the result of a rehearsal that has not failed, and the way to deploy its release. */
export function RehearsalResult({ operation }: { operation: UiOperation }) {
  const { cluster, canAct } = useUi();
  const [isDeploying, setDeploying] = useState(false);
  const result = operation.outcome?.rehearsal;
  const app = cluster.apps.find(({ name }) => name === operation.app);
  if (operation.warnings.some(({ reason }) => reason === 'images-up-to-date')) return null;
  if (!result) return null;
  const { id, node, waitMs, found } = result;
  const title = operation.template ? t('Deploy the upgrade') : t('Deploy these images');
  const canDeploy = canAct && app !== undefined && id !== '';
  return (
    <>
      <Alert
        tone="ok"
        title={t('The rehearsal passed on {}.', node)}
        actions={
          canDeploy && (
            <Button variant="primary" onClick={() => setDeploying(true)}>
              {title}
            </Button>
          )
        }
      >
        <p>
          {waitMs > 0
            ? t('In a deploy, clients would wait about {}.', formatTimeSpan(Math.max(waitMs, 1_000)))
            : t('In a deploy, clients would not wait.')}
        </p>
        {found && <p class="muted multiline">{found}</p>}
        {Object.entries(operation.rehearsal?.images ?? {}).map(([service, image]) => (
          <p key={service} class="multiline">
            {rich(
              'To deploy it, change the line of service {} in the compose file to {}.',
              service,
              <code>image: {image}</code>,
            )}
          </p>
        ))}
      </Alert>
      {isDeploying && app && (
        <OperationDialog
          title={title}
          subject={appTitleOf(app)}
          description={t(
            'Deploys exactly the release that was rehearsed, and undoes it if the app fails to start.',
          )}
          submitLabel={t('Deploy')}
          call={{
            method: 'Deploy',
            request: {
              repo: app.repo,
              branch: app.branch,
              sameCommit: true,
              newestImages: true,
              rehearsalId: id,
            },
            command: operation.template
              ? ['up', `${CATALOG_PREFIX}${operation.template}`, '--name', app.name]
              : ['app', 'update', app.name, '--rehearse'],
          }}
          onStarted={(started) => {
            location.hash = appLinkOf(app.name, 'deployments', started);
          }}
          onClose={() => setDeploying(false)}
        />
      )}
    </>
  );
}

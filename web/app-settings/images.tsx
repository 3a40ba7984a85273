import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { AppImage__Output as AppImage } from '../../src/generated/covey/v1/AppImage.ts';
import type { OutdatedReply__Output as OutdatedReply } from '../../src/generated/covey/v1/OutdatedReply.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { useFetchedOnce } from '../state.ts';
import { Alert, ErrorAlert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { Card } from '../ui/layout.tsx';
import { useDialogSlot } from './dialog-slot.tsx';
import { REDEPLOY_NOTE, showStepsOf } from './settings.ts';

/** Shows the images that are known to be outdated. Registries are queried only on request. */
export function ImagesCard({ app, outdated }: { app: App; outdated: readonly AppImage[] }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const [checks, setChecks] = useState(0);
  const { data, error, isLoading } = useFetchedOnce(
    async (signal) =>
      checks > 0 ? await callApi<OutdatedReply>('Outdated', { app: app.name }, signal) : undefined,
    `${app.deployId} ${checks}`,
  );
  const update = () =>
    open(OperationDialog, {
      title: t('Update the images'),
      subject: appTitleOf(app),
      description: REDEPLOY_NOTE,
      onStarted: showStepsOf(app.name),
      call: {
        method: 'Deploy',
        request: { repo: app.repo, branch: app.branch, sameCommit: true, newestImages: true },
        command: ['app', 'update', app.name],
      },
    });
  const images = data?.images ?? outdated;
  return (
    <Card
      title={t('Image updates')}
      actions={
        <>
          <Button isSmall isBusy={checks > 0 && isLoading} onClick={() => setChecks(checks + 1)}>
            {t('Check for updates')}
          </Button>
          {canAct && (
            <Button isSmall onClick={update}>
              {t('Update the images')}
            </Button>
          )}
        </>
      }
    >
      {images.length === 0 && (
        <p class="muted">{t('No newer image is known. covey checks each image at most every four hours.')}</p>
      )}
      {images.map((image) => (
        <div key={`${image.service} ${image.image}`}>
          <p class="row spread">
            <span class="multiline">
              {image.service} <code class="muted">{image.image}</code>
            </span>
            <ImageBadge image={image} />
          </p>
          {image.error && <small>{image.error}</small>}
        </div>
      ))}
      {data?.problems.map((problem) => (
        <Alert key={problem} tone="warn" title={problem} />
      ))}
      <ErrorAlert error={error} isNested />
      {dialog}
    </Card>
  );
}

function ImageBadge({ image: { outdated, pinned, error, newest, running } }: { image: AppImage }) {
  if (outdated) return <Badge tone="warn">{t('Update available')}</Badge>;
  if (pinned) return <Badge>{t('Pinned by digest')}</Badge>;
  return error || !newest || !running ? (
    <Badge>{t('Unknown')}</Badge>
  ) : (
    <Badge tone="ok">{t('Up to date')}</Badge>
  );
}

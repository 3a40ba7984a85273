import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { AppImage__Output as AppImage } from '../../src/generated/covey/v1/AppImage.ts';
import type { NewerTag__Output as NewerTag } from '../../src/generated/covey/v1/NewerTag.ts';
import type { OutdatedReply__Output as OutdatedReply } from '../../src/generated/covey/v1/OutdatedReply.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { RehearsalDialog } from '../operations/rehearsal.tsx';
import { useFetchedOnce } from '../state.ts';
import { Alert, ErrorAlert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { Card } from '../ui/layout.tsx';
import { useDialogSlot } from './dialog-slot.tsx';
import { REDEPLOY_NOTE, showStepsOf } from './settings.ts';

const VERSION_CHANGES: Record<string, string> = {
  patch: t('Patch'),
  minor: t('Minor version'),
  major: t('Major version'),
};

interface ImagesCardProps {
  app: App;
  /** The images that are known to be outdated, which are shown until the check responds. */
  outdated: readonly AppImage[];
  /** Only an app with settings can be rehearsed with another tag. */
  hasSettings: boolean;
}

/** Shows an app's images and their newer tags. */
export function ImagesCard({ app, outdated, hasSettings }: ImagesCardProps) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const { data, error, isLoading, reload } = useFetchedOnce(
    (signal) => callApi<OutdatedReply>('Outdated', { app: app.name }, signal),
    `${app.name} ${app.deployId}`,
  );
  const images = data?.images ?? outdated;
  const onStarted = showStepsOf(app.name);
  const update = () =>
    open(OperationDialog, {
      title: t('Update the images'),
      subject: appTitleOf(app),
      description: REDEPLOY_NOTE,
      onStarted,
      call: {
        method: 'Deploy',
        request: { repo: app.repo, branch: app.branch, sameCommit: true, newestImages: true },
        command: ['app', 'update', app.name],
      },
    });
  // Services that share an image, such as a web server and its worker, need the same version.
  const rehearseTag = (current: AppImage, newer: NewerTag) => {
    const sharing = images.filter(({ image, base }) => image === current.image && !base);
    const replaced = Object.fromEntries(sharing.map(({ service }) => [service, newer.image]));
    open(RehearsalDialog, { app, images: replaced, onStarted });
  };
  return (
    <Card
      title={t('Image updates')}
      actions={
        <>
          <Button isSmall isBusy={isLoading} onClick={reload}>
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
        <div key={`${image.service} ${image.image}`} class="stack tight">
          <p class="row spread">
            <span class="multiline">
              {image.service} <code class="muted">{image.image}</code>
            </span>
            <span class="row">
              <ImageBadge image={image} />
              {canAct && image.outdated && (
                <RehearseButton
                  image={image.image}
                  onClick={() => open(RehearsalDialog, { app, images: {}, onStarted })}
                />
              )}
            </span>
          </p>
          {image.error && <small>{image.error}</small>}
          <NewerTags
            image={image}
            canRehearse={canAct && hasSettings && !image.base}
            onRehearse={(newer) => rehearseTag(image, newer)}
          />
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

interface NewerTagsProps {
  image: AppImage;
  canRehearse: boolean;
  onRehearse: (newer: NewerTag) => void;
}

function NewerTags({ image, canRehearse, onRehearse }: NewerTagsProps) {
  const { newerTags = [], tagsError, base, newest } = image;
  return (
    <>
      {newerTags.map((newer) => (
        <p key={newer.change} class="row spread newer-tag">
          <span class="multiline">
            <code>{newer.tag}</code> <small>{VERSION_CHANGES[newer.change]}</small>
          </span>
          {canRehearse && <RehearseButton image={newer.image} onClick={() => onRehearse(newer)} />}
        </p>
      ))}
      {base && newerTags.length > 0 && (
        <small class="newer-tag">{t('This is a base image. Change its tag in the Dockerfile.')}</small>
      )}
      {/* If the digest is unknown too, its error already has the cause. */}
      {tagsError && newest && <small>{t('Cannot check for newer tags: {}', tagsError)}</small>}
    </>
  );
}

const RehearseButton = ({ image, onClick }: { image: string; onClick: () => void }) => (
  <Button isSmall label={t('Rehearse {}', image)} onClick={onClick}>
    {t('Rehearse')}
  </Button>
);

function ImageBadge({ image }: { image: AppImage }) {
  const { outdated, pinned, error, newest, running, newerTags = [] } = image;
  if (outdated) return <Badge tone="warn">{t('Update available')}</Badge>;
  if (newerTags.length > 0) return <Badge>{t('Newer tags')}</Badge>;
  if (pinned) return <Badge>{t('Pinned by digest')}</Badge>;
  return error || !newest || !running ? (
    <Badge>{t('Unknown')}</Badge>
  ) : (
    <Badge tone="ok">{t('Up to date')}</Badge>
  );
}

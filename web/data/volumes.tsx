import { CopyPlus, Database, FolderOpen } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Volume__Output as Volume } from '../../src/generated/covey/v1/Volume.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { formatTimeSpan } from '../format.ts';
import { rich, t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button, LinkButton } from '../ui/button.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Section } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { shortVolumeName } from './volume-name.ts';

/** Lists the replicated volumes of an app, and the data that replication does not protect. */
export function VolumeList({ app, volumes }: { app: App; volumes: readonly Volume[] }) {
  const { canAct, cluster, openAction } = useUi();
  const canCopy = canAct && volumes.length > 0 && cluster.apps.length > 1;
  return (
    <Section
      title={t('Volumes')}
      actions={
        canCopy && (
          <Button icon={CopyPlus} onClick={() => openAction({ kind: 'migrate', app })}>
            {t('Copy data from another app')}
          </Button>
        )
      }
    >
      {volumes.map((volume) => (
        <VolumeAlerts key={volume.volume} volume={volume} />
      ))}
      <Table
        label={t('Volumes')}
        rows={volumes}
        keyOf={({ volume }) => volume}
        empty={<Empty icon={Database} title={t('This app has no replicated volumes.')} />}
        columns={[
          { title: t('Volume'), cell: ({ volume }) => <span title={volume}>{shortVolumeName(volume)}</span> },
          { title: t('Replica'), cell: (volume) => <ReplicaBadge volume={volume} /> },
          {
            title: t('Replication'),
            from: 'medium',
            cell: ({ intervalMs }) => (intervalMs > 0 ? t('Every {}', formatTimeSpan(intervalMs)) : '–'),
          },
          {
            title: t('Last snapshot'),
            from: 'medium',
            cell: ({ lastSnapshotAt }) => <RelativeTime at={lastSnapshotAt} />,
          },
          canAct && {
            title: t('Actions'),
            kind: 'actions',
            cell: ({ volume }) => (
              <LinkButton
                isSmall
                icon={FolderOpen}
                label={t('Files of {}', shortVolumeName(volume))}
                href={appLinkOf(app.name, 'data', volume)}
              >
                {t('Files')}
              </LinkButton>
            ),
          },
        ]}
      />
      {app.unreplicated.length > 0 && (
        <Alert tone="warn" title={t('Not replicated: {}', app.unreplicated.map(shortVolumeName).join(', '))}>
          <p class="muted">
            {t(
              'This data exists only on {}. It does not follow a move or a failover, and is not backed up.',
              app.master,
            )}
          </p>
        </Alert>
      )}
    </Section>
  );
}

/** A replica is shown as late if it is older than this many replication intervals. */
const LATE_INTERVALS = 3;

function ReplicaBadge({ volume: { slave, error, lagMs, intervalMs } }: { volume: Volume }) {
  if (!slave) return <Badge tone="warn">{t('No replica')}</Badge>;
  if (lagMs < 0) return <Badge tone={error ? 'bad' : 'warn'}>{t('Not yet on {}', slave)}</Badge>;
  const tone = error ? 'bad' : lagMs > LATE_INTERVALS * intervalMs ? 'warn' : 'ok';
  return <Badge tone={tone}>{t('{}, {} old', slave, formatTimeSpan(lagMs))}</Badge>;
}

const VolumeAlerts = ({ volume: { volume, error, diverged = [] } }: { volume: Volume }) => (
  <>
    {error && (
      <Alert tone="bad" title={t('The replication of {} failed.', shortVolumeName(volume))}>
        <p class="muted multiline">
          <InlineCode text={error} />
        </p>
      </Alert>
    )}
    {diverged.length > 0 && (
      <Alert tone="warn" title={t('{} has diverged data.', shortVolumeName(volume))}>
        <p class="muted">
          {t('These snapshots contain writes from a former master that the app does not have:')}
        </p>
        {diverged.map(({ node, snapshot }) => (
          <p key={node + snapshot}>{rich('{} on {}', <code>{snapshot}</code>, node)}</p>
        ))}
      </Alert>
    )}
  </>
);

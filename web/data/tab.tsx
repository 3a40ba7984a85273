import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../src/generated/covey/v1/HeldSnapshot.ts';
import type { SnapshotsReply__Output as SnapshotsReply } from '../../src/generated/covey/v1/SnapshotsReply.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import type { AppTabProps } from '../app/tab-props.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { SelectField } from '../ui/fields.tsx';
import { FileBrowser } from './file-browser.tsx';
import { formatSnapshotTime } from './snapshot-sets.ts';
import { SnapshotList } from './snapshots.tsx';
import { VolumeList } from './volumes.tsx';

/** The tab `#/app/APP/data`, and its file browser `#/app/APP/data/VOLUME-OR-SNAPSHOT/PATH`. */
export function DataTab({ app, details, path: [root, ...path] }: AppTabProps) {
  const fetched = useFetched(
    (signal) => callApi<SnapshotsReply>('Snapshots', { app: app.name }, signal),
    app.master,
  );
  if (root)
    return <VolumeFiles app={app} root={root} path={path} snapshots={fetched.data?.snapshots ?? []} />;
  return (
    <>
      <VolumeList app={app} volumes={details.volumes} />
      {(details.volumes.length > 0 || Boolean(fetched.data?.snapshots.length)) && (
        <SnapshotList app={app} fetched={fetched} />
      )}
    </>
  );
}

interface VolumeFilesProps {
  app: App;
  /** The name of a volume, or of a snapshot (VOLUME@TIME). */
  root: string;
  path: readonly string[];
  snapshots: readonly HeldSnapshot[];
}

function VolumeFiles({ app, root, path, snapshots }: VolumeFilesProps) {
  const [volume = ''] = root.split('@');
  const linkOf = (...segments: string[]) => appLinkOf(app.name, 'data', ...segments);
  const options = new Map([[volume, t('Current data')]]);
  for (const { name, at, mark = '', kind } of snapshots.filter((each) => each.volume === volume).reverse())
    if (!['unfinished', 'part'].includes(kind))
      options.set(name, at > 0 ? `${formatSnapshotTime(at)} ${mark}` : name);
  if (!options.has(root)) options.set(root, root);
  return (
    <FileBrowser
      source={{ app: app.name, volume, snapshot: root === volume ? '' : root }}
      path={path}
      parent={{ title: t('Volumes'), href: linkOf() }}
      linkOf={(directory) => linkOf(root, ...directory)}
    >
      <SelectField
        isLabelHidden
        label={t('Point in time')}
        value={root}
        options={[...options]}
        onChange={(name) => location.assign(linkOf(name, ...path))}
      />
    </FileBrowser>
  );
}

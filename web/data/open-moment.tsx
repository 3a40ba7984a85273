import { useState } from 'preact/hooks';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { SelectField } from '../ui/fields.tsx';
import { formatSnapshotTime } from './snapshot-sets.ts';

interface Props {
  app: string;
  /** In Unix milliseconds. */
  at: number;
  /** The full names of the snapshots. Without them, the backup of that time is opened. */
  snapshots?: readonly string[];
  onClose: () => void;
}

const LIFETIMES = [
  ['2h', t('Two hours')],
  ['1d', t('One day')],
  ['7d', t('One week')],
] as const;

/** Starts an app as it was at an earlier time. */
export function OpenMomentDialog({ app, at, snapshots, onClose }: Props) {
  const [lifetime, setLifetime] = useState<(typeof LIFETIMES)[number][0]>('1d');
  const time = new Date(at).toISOString();
  const flags = snapshots?.flatMap((name) => ['--snapshot', name]) ?? ['--from-backup', '--at', time];
  return (
    <OperationDialog
      title={t('Open a copy')}
      subject={appTitleOf({ name: app })}
      description={t(
        'Starts a private copy of the app as it was at {}, without an outbound network. The app is not affected.',
        formatSnapshotTime(at),
      )}
      call={{
        method: 'OpenMoment',
        request: { app, lifetime, ...(snapshots ? { snapshots } : { fromBackup: true, at: time }) },
        command: ['app', 'open', app, ...flags, '--for', lifetime],
      }}
      onClose={onClose}
    >
      <SelectField
        label={t('Remove the copy after')}
        value={lifetime}
        options={LIFETIMES}
        onChange={setLifetime}
      />
    </OperationDialog>
  );
}

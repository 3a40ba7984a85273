import { Archive, CopyPlus, FolderOpen, History, RefreshCw, ShieldCheck } from 'lucide';
import { useState } from 'preact/hooks';
import type { Backup__Output as Backup } from '../../src/generated/covey/v1/Backup.ts';
import type { BackupProof__Output as BackupProof } from '../../src/generated/covey/v1/BackupProof.ts';
import type { BackupStoreReply__Output as BackupStoreReply } from '../../src/generated/covey/v1/BackupStoreReply.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { FileBrowser } from '../data/file-browser.tsx';
import { shortVolumeName } from '../data/volume-name.ts';
import { formatDateTime, formatSize } from '../format.ts';
import { rich, t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { SelectField } from '../ui/fields.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Section } from '../ui/layout.tsx';
import { Menu } from '../ui/menu.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { useBackupRestore } from './restore.tsx';
import { useBackups } from './use-backups.ts';
import { describeVerification, VerifyDialog } from './verification.tsx';

interface Props {
  /** The app, which may no longer exist. */
  name: string;
  store: BackupStoreReply;
  /** Empty for the list, or TIME/VOLUME/PATH for the files of a backup. */
  path: readonly string[];
  linkOf: (...path: string[]) => string;
}

export function AppBackups(props: Props) {
  const { name, store, path, linkOf } = props;
  const { cluster, canAct, openAction } = useUi();
  const fetched = useBackups(name);
  const [isVerifying, setIsVerifying] = useState(false);
  const backups = fetched.data?.backups.toReversed() ?? [];
  if (path.length > 1) return <BackupFiles {...props} backups={backups} />;
  const app = cluster.apps.find((each) => each.name === name);
  const proof = cluster.status.proofs.find((each) => each.app === name);
  const actions = (
    <>
      <Button icon={RefreshCw} label={t('Refresh')} isBusy={fetched.isLoading} onClick={fetched.reload} />
      {canAct && app && (
        <>
          <Button
            icon={ShieldCheck}
            isDisabled={backups.every(({ earlierApp }) => earlierApp)}
            onClick={() => setIsVerifying(true)}
          >
            {t('Verify')}
          </Button>
          <Button variant="primary" icon={Archive} onClick={() => openAction({ kind: 'back-up', app })}>
            {t('Back up now')}
          </Button>
        </>
      )}
    </>
  );
  return (
    <Section
      title={t('Backups')}
      description={rich(
        'Stored in {}',
        <a class="multiline" href={linkTo('backups')}>
          {store.url}
        </a>,
      )}
      actions={actions}
    >
      {proof && <VerificationResult proof={proof} />}
      <Loaded fetched={fetched}>{() => <BackupTable backups={backups} linkOf={linkOf} />}</Loaded>
      {isVerifying && <VerifyDialog app={name} onClose={() => setIsVerifying(false)} />}
    </Section>
  );
}

function VerificationResult({ proof }: { proof: BackupProof }) {
  const { tone, at } = describeVerification(proof);
  const passed = proof.at > 0 && t('The backup of {} passed a test restore.', formatDateTime(proof.at));
  return (
    <Alert
      tone={tone}
      title={proof.error ? t('The last test restore failed.') : passed}
      actions={
        <small>
          <RelativeTime at={at} />
        </small>
      }
    >
      <p class="muted multiline">
        <InlineCode text={proof.error || proof.found} />
      </p>
      {proof.error && passed && <p class="muted">{passed}</p>}
    </Alert>
  );
}

const COLUMNS: readonly Column<Backup>[] = [
  {
    title: t('Time'),
    cell: ({ at, formerName, earlierApp }) => (
      <>
        {formatDateTime(at)}
        {(earlierApp || formerName) && (
          <small>{earlierApp ? t('Earlier app with this name') : formerName}</small>
        )}
      </>
    ),
  },
  { title: t('Age'), from: 'medium', cell: ({ at }) => <RelativeTime at={at} /> },
  {
    title: t('Volumes'),
    from: 'wide',
    cell: ({ volumes }) => volumes.map(shortVolumeName).join(', ') || '–',
  },
  { title: t('Node'), from: 'wide', cell: ({ node }) => node },
  {
    title: t('Size'),
    from: 'medium',
    kind: 'number',
    width: '6rem',
    cell: ({ bytes }) => (bytes > 0 ? formatSize(bytes) : '–'),
  },
];

function BackupTable({ backups, linkOf }: Pick<Props, 'linkOf'> & { backups: readonly Backup[] }) {
  const { canAct } = useUi();
  const { dialog, open, restore, restoreCopy } = useBackupRestore();
  const actionsOf = (backup: Backup) => (
    <div class="row">
      <Button
        isSmall
        label={t('Restore the backup of {}', formatDateTime(backup.at))}
        onClick={() => restore(backup)}
      >
        {t('Restore')}
      </Button>
      <Menu
        isSmall
        label={t('More actions for {}', formatDateTime(backup.at))}
        items={[
          ...backup.volumes.map((volume) => ({
            title: t('Browse {}', shortVolumeName(volume)),
            icon: FolderOpen,
            onSelect: () => location.assign(linkOf(new Date(backup.at).toISOString(), volume)),
          })),
          { title: t('Open a copy'), icon: History, onSelect: () => open(backup) },
          { title: t('Restore into a new app'), icon: CopyPlus, onSelect: () => restoreCopy(backup) },
        ]}
      />
    </div>
  );
  return (
    <>
      <Table
        label={t('Backups')}
        rows={backups}
        keyOf={({ id }) => id}
        rowHeightRem={3}
        empty={<Empty icon={Archive} title={t('No backups yet.')} />}
        columns={[
          ...COLUMNS,
          canAct && { title: t('Actions'), kind: 'actions', width: '9rem', cell: actionsOf },
        ]}
      />
      {dialog}
    </>
  );
}

function BackupFiles({
  name,
  path: [at = '', volume = '', ...path],
  linkOf,
  backups,
}: Props & { backups: readonly Backup[] }) {
  const times = new Set([...backups.map((backup) => new Date(backup.at).toISOString()), at]);
  return (
    <FileBrowser
      source={{ app: name, volume, fromBackup: true, at }}
      path={path}
      parent={{ title: t('Backups'), href: linkOf() }}
      linkOf={(directory) => linkOf(at, volume, ...directory)}
    >
      <SelectField
        isLabelHidden
        label={t('Point in time')}
        value={at}
        options={[...times].map((time) => [time, formatDateTime(Date.parse(time))])}
        onChange={(time) => location.assign(linkOf(time, volume, ...path))}
      />
    </FileBrowser>
  );
}

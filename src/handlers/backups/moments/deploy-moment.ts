// Deploys a moment as a kept rehearsal: offline, private, and with real secrets.
import { basename } from 'node:path';
import type { Identity } from '../../../app/identity.ts';
import type { AppLink } from '../../../app/links.ts';
import { describePreview, ORIGINAL_VOLUME_LABEL } from '../../../app/preview.ts';
import { type AppRecord, deployDirectory, type NamedRecord } from '../../../app/record.ts';
import type { Release } from '../../../app/release.ts';
import { type PastRelease, releaseImageIds } from '../../../app/releases.ts';
import { renamedVolume } from '../../../app/rename.ts';
import { findApp, loadRecord } from '../../../cluster/records.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { SnapshotChoice } from '../../../engine/planner/snapshot-choice.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning, readWarnings, warningProgress } from '../../../lib/warnings.ts';
import { assertSnapshotName, type SnapshotName } from '../../../volumes/snapshot-name.ts';
import {
  deployRelease,
  findReleaseOfCommit,
  type LockedAppState,
  type ReleaseSpec,
  removeSecretsOf,
} from '../../apps/index.ts';
import { previewProtection } from '../../routes/index.ts';
import { type AppBackup, backupSnapshotNames, backupVolumesIn } from '../backup.ts';
import type { BackupDeps } from '../catalog.ts';
import { downloadBackup } from '../download.ts';
import { formatMoment, type Moment } from './find-moment.ts';
import type { SnapshotMoment } from './snapshot-moment.ts';

export interface MomentCopy {
  /** The app with its current record, or with that of the backup if it is destroyed. */
  original: NamedRecord;
  moment: Moment;
  identity: Identity;
  label: string;
  /** Starts after the download. 0 for the copy of a link's target, which is removed with the copy that it `serves`. */
  lifetimeMs: number;
  serves?: string;
  protection: { access: string; password: string };
  /** The node for a backup. If empty, covey chooses it. */
  master: string;
  /** Returns the links of the copy. */
  links(): Promise<AppLink[] | undefined>;
}

/** The release and the data of a moment, on the node that runs the copy. */
interface MomentSource extends Pick<ReleaseSpec, 'master' | 'ran' | 'hasOwnSecrets'> {
  record: AppRecord;
  images: PastRelease['images'] | undefined;
  /** By the name that the volume has in the original. */
  snapshots: ReadonlyMap<string, SnapshotName>;
}

/** Errors: `conflict` if the moment is open already, and those of a deploy and of a download. */
export async function deployMoment(
  deps: BackupDeps,
  operation: AppOperation,
  copy: MomentCopy,
): Promise<void> {
  const { app } = operation;
  try {
    await deployRelease(deps, operation, (state) => resolveMomentSpec(deps, operation, state, copy));
  } finally {
    // The operation's own signal may have aborted.
    const signal = AbortSignal.timeout(deps.timeouts.undo);
    if ('backup' in copy.moment && !(await loadRecord(deps.kv, app, signal)))
      await removeSecretsOf(deps.vault, { app, owner: copy.original.record.owner, signal });
  }
}

async function resolveMomentSpec(
  deps: BackupDeps,
  operation: AppOperation,
  state: LockedAppState,
  copy: MomentCopy,
): Promise<ReleaseSpec> {
  const { original, moment, identity, label, lifetimeMs, serves } = copy;
  if (state.existing)
    throw new CoveyError(
      'conflict',
      `${identity.name} already shows ${original.name} at ${formatMoment(moment.at)}.`,
      {
        hint: `Use that copy, or remove it with \`covey app destroy ${shellQuote(identity.name)}\` to start again.`,
      },
    );
  const describe = (domains: readonly string[]) =>
    describePreview(
      { name: original.name, record: { ...original.record, domains } },
      { ...identity, record: undefined },
      { label, until: lifetimeMs && Date.now() + lifetimeMs, rehearsalId: operation.requestId },
      Date.now(),
    );
  describe([]); // A refusal precedes the download.
  const rules = await previewProtection(operation, copy.protection, {
    original,
    existing: undefined,
    isRehearsal: true,
  });
  const { record, images, snapshots, ...source } =
    'backup' in moment
      ? await downloadMoment(deps, operation, { ...copy, backup: moment.backup, live: state.live })
      : localMoment(deps, state, original.name, moment);
  return {
    ...source,
    ...rules,
    identity,
    commit: record.commit ?? '',
    settings: record.settings ?? null,
    slave: '',
    images: images && releaseImageIds(images).length > 0 ? images : null,
    update: false,
    preview: { ...describe(record.domains), moment: moment.at, ...(serves && { serves }) },
    data: { from: 'snapshots', choices: [] },
    chooseSnapshots: (release) => chooseForVolumes(operation, original.name, release, snapshots),
    links: await copy.links(),
  };
}

function localMoment(
  { deployRoot }: BackupDeps,
  { records, live }: LockedAppState,
  app: string,
  { node: master, release, snapshots }: SnapshotMoment,
): MomentSource {
  const { record, images } = release;
  const existing = findApp(records, app);
  const ran = findReleaseOfCommit(deployRoot, {
    existing,
    releases: [release],
    commit: record.commit,
    master,
    live,
  });
  return { master, ran, record, images, snapshots: new Map(snapshots.map((each) => [each.volume, each])) };
}

/** Downloads the backup under the names of the copy, so that its snapshots and secrets are removed with it. */
async function downloadMoment(
  deps: BackupDeps,
  { app, signal, emit }: AppOperation,
  { backup, master, live, original, identity }: MomentCopy & { backup: AppBackup; live: readonly string[] },
): Promise<MomentSource> {
  const node = master || (live.includes(backup.node) ? backup.node : deps.node);
  if (!live.includes(node))
    throw new CoveyError('refused', `Cannot open the backup on ${node}: it is not a live node.`, {
      hint: 'Choose another node with `--master NODE`.',
    });
  const current = backupVolumesIn(backup, original.name).map(({ target }) => target);
  const pairs = backupVolumesIn(backup, app).map(({ source, target }) => ({
    source,
    target: target === source ? `${identity.project}_${source}` : target,
  }));
  const loaded = await downloadBackup(
    deps,
    { node, backup, pairs, into: { app, images: true } },
    signal,
    emit,
  );
  for (const warning of readWarnings(loaded)) emit(warningProgress(app, warning));
  const { record, images } = loaded;
  if (record === undefined)
    throw new CoveyError('internal', `The backup of ${backup.app} was loaded without the app's record.`);
  const names = backupSnapshotNames({ at: backup.at, volumes: pairs.map(({ target }) => target) });
  const release = basename(deployDirectory(deps.deployRoot, app, record));
  return {
    master: node,
    record,
    images: images && { ...images, node: record.master },
    hasOwnSecrets: true,
    ...(record.commit && { ran: { commit: record.commit, release, nodes: [node] } }),
    snapshots: new Map(names.map((name, index) => [current[index] ?? '', assertSnapshotName(name)])),
  };
}

/** Pairs the volumes of the copy with the snapshots of the original's. */
function chooseForVolumes(
  { app, emit }: AppOperation,
  original: string,
  { volumes }: Release,
  snapshots: MomentSource['snapshots'],
): SnapshotChoice[] {
  return volumes.flatMap(({ full, labels, replicated }) => {
    const source = renamedVolume({ from: app, to: original }, labels[ORIGINAL_VOLUME_LABEL] ?? full);
    const snapshot = snapshots.get(source);
    if (snapshot && replicated) return [{ volume: full, snapshot }];
    const message = `Volume ${full} starts empty, because covey has no data of ${source} from that time.`;
    emit(warningProgress(app, createWarning('volume-skipped', { volume: full, message })));
    return [];
  });
}

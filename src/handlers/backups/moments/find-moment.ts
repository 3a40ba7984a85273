// Decides whether the snapshots or a backup show an app at a time.
import { projectOf } from '../../../app/identity.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import { loadReleases } from '../../../cluster/releases.ts';
import { HOUR_MS } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { Problem } from '../../../lib/problem.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { fullSnapshotName, querySnapshotsOnNodes } from '../../volumes/index.ts';
import { type AppBackup, isBackupOfEarlierApp } from '../backup.ts';
import type { BackupDeps } from '../catalog.ts';
import { findMomentUntil, findNamedMoment, type SnapshotMoment } from './snapshot-moment.ts';

export type Moment = SnapshotMoment | { at: number; backup: AppBackup };

export interface MomentQuery {
  app: string;
  /** Undefined if the app is destroyed. */
  existing: ExistingRecord | undefined;
  /** In microseconds since the epoch. It has no effect with `snapshots`. */
  until: number;
  snapshots: readonly string[];
  /** A tenant may not read backups. */
  sources: 'snapshots' | 'backups' | 'both';
}

interface SearchOptions {
  signal: AbortSignal;
  warn(warning: Problem): void;
}

/** The backup store is slow to list, so it is not asked if a snapshot is this close to the time. */
const CLOSE_ENOUGH_MS = HOUR_MS;

export const formatMoment = (at: number): string => `${new Date(at).toISOString().slice(0, 19)}Z`;

/** Returns the newest state of an app up to a time. Errors: `not-found`, and those of `findNamedMoment`. */
export async function findMoment(
  deps: BackupDeps,
  query: MomentQuery,
  options: SearchOptions,
): Promise<Moment> {
  const { app, existing, sources } = query;
  const local =
    existing && sources !== 'backups' ? await findInSnapshots(deps, existing, query, options) : undefined;
  const isClose = local?.isReleaseKnown && query.until / 1_000 - local.at < CLOSE_ENOUGH_MS;
  const mayUseBackup = !isClose && sources !== 'snapshots' && query.snapshots.length === 0;
  const backup = mayUseBackup ? await findBackup(deps, query, { ...options, isRequired: !local }) : undefined;
  // A backup's time has only seconds. It contains its release.
  const isBetter = backup && (!local || backup.at + (local.isReleaseKnown ? 0 : 1_000) > local.at);
  if (isBetter) return { at: backup.at, backup };
  if (local === undefined) {
    const wanted = {
      snapshots: 'snapshot',
      backups: 'backup',
      both: existing ? 'snapshot or backup' : 'backup',
    };
    const message = `There is no ${wanted[sources]} of ${app} from ${formatMoment(query.until / 1_000)} or earlier.`;
    const name = shellQuote(app);
    throw new CoveyError('not-found', message, {
      hint: `Run \`covey snapshot list ${name}\` and \`covey backup list ${name}\` to list the times.`,
    });
  }
  if (!local.isReleaseKnown) {
    const message = `covey no longer has the release that ${app} ran at ${formatMoment(local.at)}, so the copy runs the oldest one that it has.`;
    options.warn(createWarning('release-unknown', { message }));
  }
  return local;
}

async function findBackup(
  { backups }: BackupDeps,
  { app, existing, until }: MomentQuery,
  { signal, warn, isRequired }: SearchOptions & { isRequired: boolean },
): Promise<AppBackup | undefined> {
  try {
    const all = (await backups.find(signal)) ? await backups.list(app, signal) : [];
    return all.findLast(
      (each) => each.at <= until / 1_000 && !(existing && isBackupOfEarlierApp(each, existing.record)),
    );
  } catch (thrown) {
    if (isRequired || signal.aborted) throw thrown;
    const message = joinSentences([
      `The backup store may have later data of ${app}: ${asCoveyError(thrown).message}`,
    ]);
    warn(createWarning('backups-not-checked', { message }));
    return undefined;
  }
}

async function findInSnapshots(
  deps: BackupDeps,
  { name, record }: ExistingRecord,
  query: MomentQuery,
  { signal, warn }: SearchOptions,
): Promise<SnapshotMoment | undefined> {
  const releases = withRunningRelease(await loadReleases(deps.kv, name, signal), record);
  const volumes = [...new Set(releases.flatMap((release) => release.record.volumes))];
  const members = (await deps.members()).filter(({ state }) => state !== 'left');
  const request = { project: projectOf(name), volumes, forOperation: true };
  const { replies, failures } = await querySnapshotsOnNodes(deps, members, request, signal);
  for (const { node, message } of failures)
    warn(
      createWarning('node-not-checked', {
        node,
        message: joinSentences([
          `${node} may have later snapshots of ${name}, but cannot be queried: ${message}`,
        ]),
      }),
    );
  // The replica has the images too, and the copy then takes nothing from the running app.
  const rankOf = (node: string) => [record.master, record.slave].indexOf(node);
  const [first, ...others] = replies.toSorted((a, b) => rankOf(b.node) - rankOf(a.node));
  if (first === undefined) return undefined;
  const history = { record, releases, nodes: [first, ...others] } as const;
  const names = query.snapshots.map((each) => fullSnapshotName(name, volumes, each));
  return names.length > 0 ? findNamedMoment(history, names) : findMomentUntil(history, query.until);
}

/** The list lacks a release that another program has deployed. */
function withRunningRelease(
  stored: readonly PastRelease[],
  record: AppRecord,
): [PastRelease, ...PastRelease[]] {
  const images = stored.find((each) => each.record.deploy_id === record.deploy_id)?.images;
  const running = { record, images: images ?? { node: record.master, ids: {} }, ended: null };
  const [oldest, ...later] = stored.filter(
    (each) => each.ended && each.record.deploy_id !== record.deploy_id,
  );
  return oldest ? [oldest, ...later, running] : [running];
}

import { withMergeTime } from '../../app/databases/conversions.ts';
import type { AppState } from '../../app/description/row.ts';
import { destroyedRecordKey, isKeptAfterDestroy } from '../../app/destroyed-record.ts';
import type { AccessChange } from '../../app/entrances/change.ts';
import { formerNamesEntries } from '../../app/former-names.ts';
import {
  APP_PREFIX,
  BACKUP_PREFIX,
  BACKUP_VERIFICATION_PREFIX,
  LAST_KNOWN_PREFIX,
  RELEASES_PREFIX,
} from '../../app/keys.ts';
import { formatLastKnown, lastRevision, nextRevision } from '../../app/last-known.ts';
import { anonymousVolumeWarnings } from '../../app/outside-resources.ts';
import { type AppRecord, formatRecord } from '../../app/record.ts';
import {
  formatReleases,
  mergeImageOrigins,
  type PastRelease,
  releaseImageIds,
  withRelease,
} from '../../app/releases.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { KvOp } from '../../consul/kv.ts';
import type { Problem } from '../../lib/problem.ts';
import { healthResult } from '../actions/health.ts';
import { buildResult } from '../actions/images.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { ClaimsRecheck } from '../claims/recheck.ts';
import type { ReleaseSources } from '../plan.ts';
import { runningImagesOf } from '../planner/release-steps.ts';
import { type StepResults, snapshotResult } from '../results.ts';
import { formerOwnerWrite, type QuotaUse } from './ownership.ts';

/** An operation's effect on the app's record: an update, a deletion (null), or none. */
export type RecordChange = RecordUpdate | null | 'unchanged';

export interface RecordUpdate {
  record: AppRecord;
  /** The basis of the access check. If absent, the record is compared with the app's current one. */
  access?: AccessChange;
  /** The basis of the plan's changes to settings. If absent, only the records are compared. */
  states?: { before: AppState | undefined; after: AppState } | undefined;
  /** Returns the writes of the app's other keys, for the record that is committed. */
  writes?: ((record: AppRecord, signal: AbortSignal) => Promise<KvOp[]>) | undefined;
  /** Absent if the app keeps its release. */
  release?: NewRelease;
  /** Set to store the anonymous volumes that the new containers have. */
  unnamed?: UnnamedVolumes;
  /** The volumes into which the operation has merged others. */
  extended?: readonly string[];
  /** Set to check a tenant's quotas again in the commit. */
  quota?: QuotaUse | undefined;
  /** Set to check the record's claims again before anything is stopped. */
  claims?: ClaimsRecheck | undefined;
  /** Set to store the record under another name. `writes` returns the moves of the other keys. */
  rename?: { to: string; writes(signal: AbortSignal): Promise<KvOp[]> };
}

/** The input for adding a release to the app's list of releases. */
export interface NewRelease {
  /** The list so far. */
  releases: readonly PastRelease[];
  /** The steps whose results contain the new images and the previous release's snapshots. */
  sources: ReleaseSources;
  /** The containers of the previous release. */
  survey: Pick<NodeSurvey, 'images' | 'containers'>;
}

/** An image's anonymous volumes only show once its container exists. */
export interface UnnamedVolumes {
  /** The `health` step on the master, whose result lists them. */
  stepId: string;
  /** Those that the plan already warns about, each as `service:/path`. */
  known: readonly string[];
  /** The driver of replicated volumes. */
  driver: string | undefined;
}

/** Returns the update, or undefined if the change does not write a record. */
export const recordUpdateOf = (change: RecordChange): RecordUpdate | undefined =>
  change === null || change === 'unchanged' ? undefined : change;

interface CommitInput {
  app: string;
  change: RecordChange;
  existing: ExistingRecord | undefined;
  /** The last revision of a destroyed app of the same name. */
  destroyed?: number;
  /** The time of the commit, in Unix milliseconds. */
  now?: number;
}

/** Returns the writes that commit a change. They fail if the record is no longer `existing`. */
export function commitWrites(
  { app, change, existing, destroyed, now = Date.now() }: CommitInput,
  results: StepResults,
  appKeyPrefixes: readonly string[],
): KvOp[] {
  const { index = 0, record } = existing ?? {};
  const key = `${APP_PREFIX}${app}`;
  if (change === 'unchanged') return [{ op: 'check-index', key, index }];
  if (change === null)
    return [{ op: 'delete-cas', key, index }, ...removalWrites(app, record, appKeyPrefixes)];
  const next = {
    ...change.record,
    ...(change.unnamed && { unnamed: findUnnamedVolumes(change.unnamed, results).all }),
    ...(change.extended?.length && withMergeTime(change.record, change.extended, now)),
    ...(!existing && { created_at: now }),
    revision: nextRevision(now, record, destroyed),
  };
  if (change.rename) {
    const { to } = change.rename;
    return [
      { op: 'delete-cas', key, index },
      destroyedMarkerWrite(app, record),
      { op: 'cas', key: `${APP_PREFIX}${to}`, index: 0, value: formatRecord(next) },
      { op: 'delete', key: `${LAST_KNOWN_PREFIX}${to}` },
    ];
  }
  const releases =
    change.release && releasesAfter(change.release, { from: record, to: change.record }, results);
  return [
    { op: 'cas', key, index, value: formatRecord(next) },
    { op: 'delete', key: `${LAST_KNOWN_PREFIX}${app}` },
    // A destroy leaves these keys, which show that the store has backups under the name.
    ...(existing ? [] : [BACKUP_PREFIX, BACKUP_VERIFICATION_PREFIX]).map(
      (prefix): KvOp => ({ op: 'delete', key: `${prefix}${app}` }),
    ),
    // No index is compared: the lock's guard ensures that the list has not changed.
    ...(releases
      ? [{ op: 'set', key: `${RELEASES_PREFIX}${app}`, value: formatReleases(releases) } as const]
      : []),
  ];
}

/** Returns the writes that accompany the removal of an app's record. */
export function removalWrites(
  app: string,
  record: AppRecord | undefined,
  appKeyPrefixes: readonly string[],
): KvOp[] {
  return [
    ...[...appKeyPrefixes, RELEASES_PREFIX].map((prefix): KvOp => ({ op: 'delete', key: `${prefix}${app}` })),
    destroyedMarkerWrite(app, record),
    formerOwnerWrite(app, record),
    record && isKeptAfterDestroy(record)
      ? { op: 'set', key: destroyedRecordKey(app), value: formatRecord(record) }
      : { op: 'delete', key: destroyedRecordKey(app) },
    ...formerNamesEntries(app, record ?? {}).map((entry): KvOp => ({ op: 'set', ...entry })),
  ];
}

/** Without this marker, nodes would assume that Consul has lost the record. */
const destroyedMarkerWrite = (app: string, record: AppRecord | undefined): KvOp => ({
  op: 'set',
  key: `${LAST_KNOWN_PREFIX}${app}`,
  value: formatLastKnown({ destroyed: record ? lastRevision(record) : 0 }),
});

/** Returns the app's releases after the record `to` has replaced `from`. */
export function releasesAfter(
  { releases, sources, survey }: NewRelease,
  { from, to }: { from: AppRecord | undefined; to: AppRecord },
  results: StepResults,
): PastRelease[] {
  const built = buildResult.safeParse(results.get(sources.images)).data;
  const { images: ids = {}, services, architecture } = built ?? {};
  const images = {
    node: to.master,
    ids,
    ...(services && { services }),
    ...(architecture && { architecture }),
  };
  const origins = mergeImageOrigins(releaseImageIds(images), built?.origins ?? {}, releases);
  const snapshots = snapshotResult.safeParse(results.get(sources.data.from)).data?.snapshots;
  return withRelease(releases, {
    leaving: from && {
      record: from,
      images: { node: from.master, ids: survey.images, services: runningImagesOf(survey) },
      ended: { at: Date.now(), snapshots: { ...sources.data.snapshots, ...snapshots } },
    },
    arriving: { record: to, images: { ...images, ...(Object.keys(origins).length > 0 && { origins }) } },
  });
}

/**
 * Returns the anonymous volumes of the new containers, and warnings for those that the plan did not
 * mention. `all` is null if the step has no result.
 */
export function findUnnamedVolumes(
  { stepId, known, driver }: UnnamedVolumes,
  results: StepResults,
): { all: string[] | null; warnings: Problem[] } {
  const all = healthResult.safeParse(results.get(stepId)).data?.unnamed ?? null;
  const added = (all ?? []).filter((volume) => !known.includes(volume));
  return { all, warnings: anonymousVolumeWarnings(added, driver) };
}

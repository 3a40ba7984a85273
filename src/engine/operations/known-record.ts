import { randomUUID } from 'node:crypto';
import { projectOf } from '../../app/identity.ts';
import { APP_PREFIX, JOURNAL_PREFIX, LAST_KNOWN_PREFIX, RELEASES_PREFIX } from '../../app/keys.ts';
import { type KnownAppState, nextRevision, parseLastKnown } from '../../app/last-known.ts';
import { type AppRecord, formatRecord, parseDeployDate, parseRecord } from '../../app/record.ts';
import { formatReleases, withRelease } from '../../app/releases.ts';
import { loadReleasesOrEmpty } from '../../cluster/releases.ts';
import { liveMemberNames, type RecordConflict, readApp } from '../../cluster/view.ts';
import type { KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { asCoveyError, CoveyError, ignoreCode } from '../../lib/errors.ts';
import { problemText } from '../../lib/problem.ts';
import { timeoutSignal } from '../../lib/timeout.ts';
import { surveyResult } from '../actions/survey.ts';
import type { EngineContext } from '../context.ts';
import { readJournal } from '../journal.ts';
import type { Action } from '../plan.ts';
import { runningImagesOf } from '../planner/release-steps.ts';
import { runAndReportStep, stepWarningsOf } from '../runner.ts';
import { removalWrites } from './change.ts';

type StoredLastKnown = { value: KnownAppState | undefined; index: number };

/** Returns the value of `covey/known/APP`, in which nodes store what Consul has lost. */
export async function loadLastKnown(
  { kv }: Pick<EngineContext, 'kv'>,
  app: string,
  signal: AbortSignal,
): Promise<StoredLastKnown | undefined> {
  const found = await kv.get(`${LAST_KNOWN_PREFIX}${app}`, { signal, consistent: true });
  return found && { value: parseLastKnown(found.value), index: found.modifyIndex };
}

/** Returns the last revision of a destroyed app of that name, or 0 if there was none. */
export async function loadDestroyedRevision(
  deps: Pick<EngineContext, 'kv'>,
  app: string,
  signal: AbortSignal,
): Promise<number> {
  const value = (await loadLastKnown(deps, app, signal))?.value;
  return value && 'destroyed' in value ? value.destroyed : 0;
}

/** Returns whether the app's keys in Consul, including its journal, come from an older backup. */
export const isFromOlderBackup = (lastKnown: StoredLastKnown | undefined): boolean =>
  lastKnown?.value !== undefined && 'record' in lastKnown.value && lastKnown.value.instead !== 0;

type RestoreDeps = Pick<EngineContext, 'kv' | 'members' | 'performerFor' | 'timeouts' | 'logger'>;

/**
 * Writes the last known record back to Consul if Consul has an older one or none, and adds its
 * release to the app's releases. Returns whether it wrote. Needs the app's lock. Errors: `conflict`
 */
export async function restoreKnownRecord(deps: RestoreDeps, app: string, lock: Lock): Promise<boolean> {
  const key = `${APP_PREFIX}${app}`;
  // Read the record first: that read publishes this node's known record if Consul lacks it.
  const authoritative = await deps.kv.get(key, { signal: lock.signal, consistent: true });
  const lastKnown = await loadLastKnown(deps, app, lock.signal);
  if (!lastKnown?.value || !('record' in lastKnown.value) || authoritative?.modifyIndex !== lastKnown.index)
    return false;
  const { record, instead } = lastKnown.value;
  const releases = await releasesWith(deps, app, record, lock);
  await write(deps, app, lock, [
    { op: 'cas', key, value: record, index: instead },
    { op: 'delete-cas', key: `${LAST_KNOWN_PREFIX}${app}`, index: lastKnown.index },
    ...(releases === undefined
      ? []
      : [{ op: 'set', key: `${RELEASES_PREFIX}${app}`, value: releases } as const]),
    ...(instead === 0 ? [] : await staleJournalRemoval(deps, app, lock)),
  ]);
  return true;
}

/**
 * Returns the app's releases with the record's release added, because other nodes fetch the images
 * listed there. Returns undefined if it is already listed, or if the master does not report it.
 */
async function releasesWith(
  deps: RestoreDeps,
  app: string,
  value: string,
  lock: Lock,
): Promise<string | undefined> {
  const record = tryReadRecord(app, value);
  if (record?.commit === undefined) return undefined;
  const releases = await loadReleaseList(deps, app, lock);
  if (releases.some((each) => each.record.deploy_id === record.deploy_id)) return undefined;
  const surveyFields = { name: app, project: projectOf(app), volumes: [], replicas: false };
  const result = await runOnMaster(deps, { app, record, lock }, 'inspect the containers and volumes', {
    kind: 'survey',
    ...surveyFields,
  });
  const survey = surveyResult.safeParse(result).data;
  if (survey === undefined) return undefined;
  const last = releases.at(-1);
  const at = parseDeployDate(record.deploy_date) ?? Date.now();
  const leaving = last && { ...last, ended: last.ended ?? { at, snapshots: {} } };
  const images = { node: record.master, ids: survey.images, services: runningImagesOf(survey) };
  return formatReleases(withRelease(releases, { leaving, arriving: { record, images } }));
}

const loadReleaseList = ({ kv, logger }: Pick<RestoreDeps, 'kv' | 'logger'>, app: string, { signal }: Lock) =>
  loadReleasesOrEmpty(kv, app, { signal, warn: (warning) => logger.warn({ app }, problemText(warning)) });

/** Runs a step on the app's master. Returns undefined if that fails: the next deploy catches up. */
async function runOnMaster(
  { members, performerFor, timeouts, logger }: RestoreDeps,
  { app, record: { master }, lock }: { app: string; record: AppRecord; lock: Lock },
  title: string,
  action: Action,
): Promise<unknown> {
  if (!liveMemberNames(await members()).includes(master)) return undefined;
  const step = { id: `${action.kind}@${master}`, node: master, title, afterCommit: false, action };
  const performer = performerFor({ app, id: randomUUID(), fence: lock.fence });
  const signal = AbortSignal.any([lock.signal, timeoutSignal(timeouts.examine)]);
  try {
    const result = await runAndReportStep(step, { performer, onChange: () => undefined, signal });
    for (const warning of stepWarningsOf(step, result)) logger.warn({ app }, problemText(warning));
    return result;
  } catch (thrown) {
    lock.signal.throwIfAborted();
    logger.warn({ app }, `The step "${title}" failed on ${master}: ${asCoveyError(thrown).message}`);
    return undefined;
  }
}

/** Makes Consul's record authoritative on all nodes. Needs the app's lock. Errors: `conflict` */
export async function acceptConsulRecord(
  deps: Pick<EngineContext, 'kv' | 'appKeyPrefixes'>,
  { app, known, inConsul, index }: RecordConflict,
  lock: Lock,
): Promise<void> {
  const key = `${APP_PREFIX}${app}`;
  const before = tryReadRecord(app, known);
  if (inConsul === null) {
    await write(deps, app, lock, [
      { op: 'check-not-exists', key },
      ...removalWrites(app, before, deps.appKeyPrefixes()),
    ]);
    return;
  }
  const revision = nextRevision(Date.now(), before);
  await write(deps, app, lock, [
    { op: 'cas', key, value: formatRecord({ ...parseRecord(app, inConsul), revision }), index },
    { op: 'delete', key: `${LAST_KNOWN_PREFIX}${app}` },
    ...(await staleJournalRemoval(deps, app, lock)),
  ]);
}

/** Deletes a journal that came from the backup, but not one that was written after the restore. */
async function staleJournalRemoval(
  { kv }: Pick<EngineContext, 'kv'>,
  app: string,
  { signal }: Lock,
): Promise<[KvOp] | []> {
  // An unreadable journal is deleted too.
  const journal = await readJournal(kv, app, signal).catch(ignoreCode('invalid'));
  return journal?.entry.anew ? [] : [{ op: 'delete', key: `${JOURNAL_PREFIX}${app}` }];
}

async function write({ kv }: Pick<EngineContext, 'kv'>, app: string, lock: Lock, ops: KvOp[]): Promise<void> {
  const { ok } = await kv.transaction([lock.guard, ...ops], lock.signal);
  if (!ok) throw recordChangedError(app);
}

export function recordChangedError(app: string): CoveyError {
  return new CoveyError(
    'conflict',
    `The record of ${app} in Consul changed during the operation, or the operation lost its lock.`,
    {
      hint: 'Run `covey cluster records` to check the record, then run the command again.',
    },
  );
}

/** Returns undefined if the value is not a valid record. */
export function tryReadRecord(app: string, value: string): AppRecord | undefined {
  const found = readApp(app, value, 0);
  return 'record' in found ? found.record : undefined;
}

import { type ExistingApp, findAddressedApp, identify } from '../app/identity.ts';
import { APP_PREFIX } from '../app/keys.ts';
import type { NamedRecord } from '../app/record.ts';
import type { Kv } from '../consul/kv.ts';
import { CoveyError } from '../lib/errors.ts';
import { readApp, readApps, type ViewedApp } from './view.ts';

/** An app's name and record, with the record's version in Consul. */
export interface ExistingRecord extends NamedRecord {
  /** Consul's ModifyIndex. */
  index: number;
}

/** The records of all apps. An unreadable record does not affect the others. */
export interface AppRecords {
  readable: ExistingRecord[];
  unreadable: { name: string; index: number; error: string }[];
}

/** Reads the records from Consul's leader, never from a cache. Use it for decisions. */
export async function loadRecords(kv: Kv, signal: AbortSignal): Promise<AppRecords> {
  return recordsOf(readApps(await kv.list(APP_PREFIX, { signal, consistent: true })));
}

/** Reads one record, like `loadRecords`. Returns undefined if it is missing or unreadable. */
export async function loadRecord(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<ExistingRecord | undefined> {
  const entry = await kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
  const found = entry && readApp(app, entry.value, entry.modifyIndex);
  return found && 'record' in found ? found : undefined;
}

/** Returns the records of a view. Use it for queries that must also work without Consul. */
export function recordsOf(apps: readonly ViewedApp[]): AppRecords {
  const records: AppRecords = { readable: [], unreadable: [] };
  for (const app of apps) {
    if ('record' in app) records.readable.push(app);
    else records.unreadable.push(app);
  }
  return records;
}

/**
 * Returns the app with that name.
 * @throws CoveyError `not-found`, or `invalid` if the app's record is unreadable
 */
export function findApp(records: AppRecords, app: string): ExistingRecord {
  const found = records.readable.find(({ name }) => name === app);
  if (found) return found;
  assertRecordReadable(records, app);
  throw appNotFoundError(app);
}

/** @throws CoveyError `invalid` with the reason if the app's record is unreadable */
export function assertRecordReadable({ unreadable }: AppRecords, app: string): void {
  const broken = unreadable.find(({ name }) => name === app);
  // The message describes the fault in the app's record.
  if (broken)
    throw new CoveyError('invalid', broken.error, { hint: `Correct the key \`app/${app}\` in Consul.` });
}

export function appNotFoundError(app: string): CoveyError {
  return new CoveyError('not-found', `There is no app ${app}.`, {
    hint: 'Run `covey app list` to list the apps.',
  });
}

/**
 * Returns the app of a repository and branch.
 * @throws CoveyError `not-found`, or `invalid` if the app's record is unreadable or the repository
 * or branch is not valid
 */
export function findAppByRepo(records: AppRecords, source: { repo: string; branch: string }): ExistingRecord {
  const identity = identify(source.repo, source.branch);
  const found = findAddressedApp(identity, existingAppsOf(records));
  if (found) return findApp(records, found.name);
  assertRecordReadable(records, identity.name);
  if (records.readable.some(({ name }) => name === identity.name))
    throw new CoveyError(
      'not-found',
      `${identity.name} is no longer deployed from ${identity.repoUrl} (${identity.branch}).`,
      { hint: `Run \`covey app source ${identity.name}\` to see its current source.` },
    );
  throw new CoveyError(
    'not-found',
    `There is no app ${identity.name} (${identity.repoUrl}, ${identity.branch}).`,
    {
      hint: 'Run `covey app list` to list the apps.',
    },
  );
}

/** Converts the records to the form that `findIdentity` expects. */
export function existingAppsOf(records: AppRecords): ExistingApp[] {
  return records.readable.map(({ name, record }) => ({
    name,
    repoUrl: record.repo_url,
    branch: record.branch,
    ...(record.former_sources && { formerSources: record.former_sources }),
  }));
}

import { identify, type Known, normaliseRepo } from '../app/identity.ts';
import { APP_PREFIX } from '../app/keys.ts';
import type { AppRecord } from '../app/record.ts';
import type { Kv } from '../consul/kv.ts';
import { CoveyError } from '../lib/errors.ts';
import { readApp, readApps, type ViewedApp } from './view.ts';

/** A record, its key and its version in Consul. */
export interface Existing {
  name: string;
  record: AppRecord;
  /** Consul's ModifyIndex. */
  index: number;
}

/** All records; one that cannot be read hinders no other. */
export interface Records {
  readable: Existing[];
  unreadable: { name: string; index: number; error: string }[];
}

/** Reads the records from Consul, never from a memory of ours: for what is decided by them. */
export async function loadRecords(kv: Kv, signal: AbortSignal): Promise<Records> {
  return recordsOf(readApps(await kv.list(APP_PREFIX, { signal, consistent: true })));
}

/** One of them, as `loadRecords`; undefined where there is none, or none that can be read. */
export async function loadRecord(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<Existing | undefined> {
  const entry = await kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
  const found = entry && readApp(app, entry.value, entry.modifyIndex);
  return found && 'record' in found ? found : undefined;
}

/** Those of a view: for answers, which have to be there without Consul too. */
export function recordsOf(apps: readonly ViewedApp[]): Records {
  const records: Records = { readable: [], unreadable: [] };
  for (const app of apps) {
    if ('record' in app) records.readable.push(app);
    else records.unreadable.push(app);
  }
  return records;
}

/**
 * The app of that name.
 * @throws CoveyError `not-found`, or `invalid` with what is wrong with its record
 */
export function findApp(records: Records, app: string): Existing {
  const found = records.readable.find(({ name }) => name === app);
  if (found) return found;
  assertReadable(records, app);
  throw noApp(app);
}

/** @throws CoveyError `invalid` with what is wrong with the app's record */
export function assertReadable({ unreadable }: Records, app: string): void {
  const broken = unreadable.find(({ name }) => name === app);
  // What is wrong with the app's record.
  if (broken)
    throw new CoveyError('invalid', broken.error, { hint: `Correct the key \`app/${app}\` in Consul.` });
}

export function noApp(app: string): CoveyError {
  return new CoveyError('not-found', `There is no app ${app}.`, {
    hint: 'Run `covey apps` to list the apps.',
  });
}

/**
 * The app of that repository and branch.
 * @throws CoveyError `not-found`, or `invalid` with what is wrong with its record, or with what is
 * asked for
 */
export function findAppOf(records: Records, of: { repo: string; branch: string }): Existing {
  const wanted = identify(of.repo, of.branch);
  const found = records.readable.find(
    ({ name, record }) =>
      name === wanted.name ||
      (normaliseRepo(record.repo_url) === wanted.repoUrl && record.branch === wanted.branch),
  );
  if (found) return found;
  assertReadable(records, wanted.name);
  throw new CoveyError('not-found', `There is no app ${wanted.name} (${wanted.repoUrl}, ${wanted.branch}).`, {
    hint: 'Run `covey apps` to list the apps.',
  });
}

/** The records as `findIdentity` wants them. */
export function known(records: Records): Known[] {
  return records.readable.map(({ name, record }) => ({
    name,
    repoUrl: record.repo_url,
    branch: record.branch,
  }));
}

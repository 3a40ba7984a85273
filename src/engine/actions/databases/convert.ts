import {
  conversionTitleOf,
  type DatabaseConversion,
  findDatabaseChanges,
} from '../../../app/databases/changes.ts';
import {
  isSameLocation,
  linkedLocationOf,
  locatePath,
  POSTGRES_HOME,
} from '../../../app/databases/locations.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { runCommand } from '../../../lib/command.ts';
import { HOUR_MS } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { createFreeSpaceCheck, repeatCheck } from '../../../volumes/free-space.ts';
import {
  changeDataOwner,
  createWorkDirectory,
  installStagedData,
  linkVersionDirectory,
  removeWorkDirectory,
} from './data-directory.ts';
import { dumpAndRestore } from './dump.ts';
import {
  type DatabaseRelease,
  type DatabaseSite,
  type InspectedDatabase,
  inspectDatabases,
} from './inspect.ts';
import { type PostgresTools, withPostgresTools } from './postgres-server.ts';
import { rebuildTextIndexes } from './reindex.ts';

export interface ConversionSite extends DatabaseSite {
  /** Creates a volume of the next release unless it exists, and returns its directory. */
  provideVolume(volume: string): Promise<string>;
  /** Is awaited at the start of each phase of a conversion. */
  onPhase(phase: string, detail: string): Promise<void>;
}

/** A conversion, with the two databases as this node has inspected them. */
export interface LocalConversion extends DatabaseConversion {
  old: InspectedDatabase;
  next: InspectedDatabase;
}

/**
 * Returns the conversions that the data needs before the next release starts.
 * @throws CoveyError `refused` if the release cannot use the data
 */
export async function findConversions(
  site: DatabaseSite,
  compose: Compose,
  releases: Record<'running' | 'next', DatabaseRelease>,
): Promise<LocalConversion[]> {
  const [running, next] = await Promise.all([
    inspectDatabases(site, compose, releases.running, 'old'),
    inspectDatabases(site, compose, releases.next, 'new'),
  ]);
  const descriptionsOf = (all: InspectedDatabase[]) => all.map(({ description }) => description);
  const { conversions, problems } = findDatabaseChanges(descriptionsOf(running), descriptionsOf(next));
  const refusal = problems.find(({ isWarning }) => !isWarning);
  if (refusal) throw new CoveyError('refused', refusal.message, { hint: refusal.fix });
  return conversions.flatMap((conversion) => {
    const old = running.find(({ description }) => description === conversion.before);
    const successor = next.find(({ description }) => description === conversion.after);
    return old && successor ? [{ ...conversion, old, next: successor }] : [];
  });
}

/**
 * Converts the data of a database whose server is stopped, and returns warnings. After a failure, the
 * caller must restore or discard the volumes. Errors: `refused`, `failed`.
 */
export async function convertDatabase(site: ConversionSite, conversion: LocalConversion): Promise<Problem[]> {
  const { before, after } = conversion;
  const { type, source } = before.data.location;
  const finished = new AbortController();
  try {
    const volume = type === 'volume' ? await site.directoryOf(source) : undefined;
    if (volume === undefined) throw new CoveyError('refused', `${source} is not a replicated volume.`);
    const fullError = new CoveyError('refused', 'The volume store is almost full.', {
      hint: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.',
    });
    // A full store would stop the other apps too.
    repeatCheck(createFreeSpaceCheck(volume, fullError), finished.signal).catch((thrown) =>
      finished.abort(thrown),
    );
    const signal = AbortSignal.any([site.signal, finished.signal]);
    const notes = await convertInVolume({ ...site, signal }, conversion, volume);
    return notes.map((note) =>
      createWarning('database-converted', {
        subject: after.service,
        message: `The data of service ${after.service} is converted to PostgreSQL ${after.version}. ${note}`,
      }),
    );
  } catch (thrown) {
    site.signal.throwIfAborted();
    const { code, message, hint } = asCoveyError(finished.signal.reason ?? thrown);
    const failure = joinSentences([`Cannot ${conversionTitleOf(conversion)}.`, message]);
    throw new CoveyError(code === 'refused' ? code : 'failed', failure, {
      cause: thrown,
      ...(hint && { hint }),
    });
  } finally {
    finished.abort();
  }
}

async function convertInVolume(
  site: ConversionSite,
  conversion: LocalConversion,
  volume: string,
): Promise<string[]> {
  const { method, before, after, target, old, next } = conversion;
  const { onPhase, signal } = site;
  const { subpath } = before.data.location;
  const isLinked = method === 'dump' && isSameLocation(target, linkedLocationOf(after));
  const home = isLinked ? await provideHomeVolume(site, conversion) : undefined;
  await onPhase('start', `starting PostgreSQL ${before.version}`);
  const data = await createWorkDirectory(volume, subpath);
  const dumpWith = (tools: PostgresTools) =>
    withPostgresTools(site, { role: 'old', database: old, data, canOpenData: true }, (oldTools) =>
      dumpAndRestore({
        old: oldTools,
        new: tools,
        directory: before.directory,
        subpath,
        newVersion: after.version,
        cpus: next.definition.confinement.limits?.cpus,
        onPhase,
      }),
    );
  const { owner, dumped } = await withPostgresTools(
    site,
    { role: 'new', database: next, data, canOpenData: method === 'reindex' },
    async (tools) => {
      if (method === 'dump') return { owner: tools.serverUser, dumped: await dumpWith(tools) };
      await rebuildTextIndexes(tools, after.directory, onPhase);
      return { owner: tools.serverUser, dumped: undefined };
    },
  );
  if (dumped) {
    await onPhase('install', `both versions have the same ${dumped.rows} rows`);
    await installStagedData(data, target.subpath);
  } else await removeWorkDirectory(volume, subpath);
  if (home !== undefined) await linkVersionDirectory(home, { old: before.version, new: after.version });
  await changeDataOwner({ ...data, subpath: target.subpath }, owner ?? data.owner, signal);
  await onPhase('sync', 'writing the data to the disk');
  await runCommand('sync', ['--file-system', volume], { signal, timeoutMs: HOUR_MS });
  return dumped?.notes ?? [];
}

/** Returns the directory of the volume in which the new image looks for its data. */
function provideHomeVolume({ provideVolume }: ConversionSite, { after }: LocalConversion): Promise<string> {
  const home = locatePath(after.mounts, POSTGRES_HOME);
  if (home?.type === 'volume' && home.subpath === '') return provideVolume(home.source);
  throw new CoveyError('refused', `Service ${after.service} has no volume at ${POSTGRES_HOME}.`, {
    hint: `Mount the volume with its data at ${POSTGRES_HOME}.`,
  });
}

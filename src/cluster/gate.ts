import {
  APP_PREFIX,
  LAST_KNOWN_PREFIX,
  MAINTENANCE_MARK,
  MAINTENANCE_PREFIX,
  RELEASES_PREFIX,
} from '../app/keys.ts';
import {
  chooseRecordSource,
  formatLastKnown,
  type KnownAppState,
  parseLastKnown,
} from '../app/last-known.ts';
import {
  hasLostMaintenanceChange,
  type MaintenanceState,
  maintenanceMarkAfterRestore,
  maintenanceStateOf,
} from '../app/maintenance.ts';
import type { Kv, KvEntry, KvOp } from '../consul/kv.ts';
import { changedRange } from '../lib/incremental.ts';
import type { Logger } from '../lib/logger.ts';
import { retry } from '../lib/retry.ts';
import { createWatched } from '../lib/watched.ts';
import { type RecordConflict, readApp, type ViewSources } from './view.ts';

type Entry = Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>;

/** Consul's entries for all apps: the records, and the last known records under `covey/known/`. */
interface ConsulEntries<E extends Entry = Entry> {
  apps: readonly E[];
  known: readonly E[];
}

interface Reconciled<E extends Entry = Entry> {
  /** The authoritative records, as `app/…` entries in key order. */
  apps: E[];
  disputes: RecordConflict[];
  /** The records that must be published so that the other nodes use them too. */
  unpublished: UnpublishedRecord[];
}

/** An authoritative record that Consul has neither under `app/` nor under `covey/known/`. */
interface UnpublishedRecord extends Pick<RecordConflict, 'app' | 'known' | 'index'> {
  /** The index of the app's `covey/known/` key, or 0 if that key does not exist. */
  lastKnownIndex: number;
}

/**
 * Determines which records this node uses, given Consul's entries. If Consul has lost a record or
 * was restored from an older backup, the newer record stays in effect.
 * @param remembered the records that this node has used until now
 */
function reconcile<E extends Entry>(
  { apps, known }: ConsulEntries<E>,
  remembered: readonly E[] = [],
): Reconciled<E> {
  const lastKnownEntries = new Map(known.map((entry) => [entry.key.slice(LAST_KNOWN_PREFIX.length), entry]));
  // An entry that this node already uses stays in effect, unless its app has a last known state.
  const { added, removed } = changedRange(remembered, apps);
  const keys = new Set([
    ...[...added, ...removed].map(({ key }) => key),
    ...[...lastKnownEntries.keys()].map((app) => APP_PREFIX + app),
  ]);
  const byKey = (entries: readonly E[]) =>
    new Map(entries.filter(({ key }) => keys.has(key)).map((entry) => [entry.key, entry]));
  const inConsul = byKey(apps);
  const before = byKey(remembered);
  const overruled = new Set<E | undefined>();
  const result: Reconciled<E> = { apps: [], disputes: [], unpublished: [] };
  for (const key of keys) {
    const app = key.slice(APP_PREFIX.length);
    const consulEntry = inConsul.get(key);
    const lastKnownEntry = lastKnownEntries.get(app);
    const last = before.get(key);
    // An empty name is the `app/` folder key that Consul's web UI creates. It is not an app.
    if (app === '' || (consulEntry && !lastKnownEntry && (!last || last.value === consulEntry.value)))
      continue;
    const lastKnown: KnownAppState | undefined = lastKnownEntry && parseLastKnown(lastKnownEntry.value);
    const source = chooseRecordSource(app, {
      inConsul: consulEntry?.value,
      known: lastKnown,
      remembered: last?.value,
    });
    if (source === 'inConsul' && consulEntry) continue;
    overruled.add(consulEntry);
    if (source === undefined) continue;
    const authoritative =
      source === 'known' && lastKnownEntry && lastKnown && 'record' in lastKnown
        ? { ...lastKnownEntry, key, value: lastKnown.record }
        : last;
    if (!authoritative) continue;
    const index = consulEntry?.modifyIndex ?? 0;
    result.apps.push(authoritative);
    result.disputes.push({ app, known: authoritative.value, inConsul: consulEntry?.value ?? null, index });
    const isPublished =
      source === 'known' && lastKnown && 'record' in lastKnown && lastKnown.instead === index;
    if (!isPublished)
      result.unpublished.push({
        app,
        known: authoritative.value,
        index,
        lastKnownIndex: lastKnownEntry?.modifyIndex ?? 0,
      });
  }
  result.apps = apps.filter((entry) => !overruled.has(entry)).concat(result.apps);
  if (result.disputes.length > 0) {
    result.apps.sort((a, b) => (a.key < b.key ? -1 : 1));
    result.disputes.sort((a, b) => (a.app < b.app ? -1 : 1));
  }
  return result;
}

/** Returns the writes that publish an app's state. They fail if Consul has changed meanwhile. */
function publishWrites({ app, index, lastKnownIndex }: UnpublishedRecord, known: KnownAppState): KvOp[] {
  const key = `${APP_PREFIX}${app}`;
  return [
    index === 0 ? { op: 'check-not-exists', key } : { op: 'check-index', key, index },
    { op: 'cas', key: `${LAST_KNOWN_PREFIX}${app}`, value: formatLastKnown(known), index: lastKnownIndex },
  ];
}

/** The delay before a failed write to Consul is retried. */
const RETRY_DELAY_MS = 5_000;

/**
 * Returns a function that turns each successive state of Consul into the state that this node uses.
 * Anything that only this node knows is written to Consul, so that all nodes reach the same result,
 * including those that were offline during the app's last deploy.
 * @param remembered the state that this node used when it last ran
 */
export function createRecordGate(
  deps: { kv: Pick<Kv, 'get' | 'transaction'>; logger: Logger; signal: AbortSignal },
  remembered: ViewSources | undefined,
  retryDelayMs = RETRY_DELAY_MS,
): (inConsul: ViewSources) => ViewSources {
  const { kv, logger, signal } = deps;
  let last = remembered;

  const pendingWrites = createWatched<readonly (() => Promise<void>)[]>([]);

  async function publishRecord(unpublished: UnpublishedRecord): Promise<void> {
    if (await publishLastKnown(kv, unpublished, signal))
      logger.error(
        { app: unpublished.app },
        'Using the last known record of the app because its record in Consul is missing or outdated. ' +
          'Run `covey cluster records` to resolve the conflict.',
      );
  }

  async function restoreMaintenance(inConsul: MaintenanceState, known: MaintenanceState): Promise<void> {
    const apps = await writeMaintenanceBack(kv, inConsul, known, signal);
    if (apps.length > 0)
      logger.error({ apps }, 'Restored the maintenance state of apps because Consul had lost it');
  }

  /** Retries the write until it succeeds or the signal aborts. Never rejects. */
  async function retryUntilWritten(write: () => Promise<void>): Promise<void> {
    if (signal.aborted) return;
    const shouldRetry = ({ message }: Error): boolean => {
      logger.warn(`Cannot write the cached state back to Consul, will retry: ${message}`);
      return true;
    };
    // It only rejects when the peer shuts down.
    await retry(write, { intervalMs: retryDelayMs, shouldRetry }, signal).catch(() => undefined);
  }
  void (async () => {
    for await (const all of pendingWrites.changes(signal))
      for (const writes of all) await retryUntilWritten(writes);
  })();

  return ({ known = [], ...inConsul }) => {
    const { apps, disputes, unpublished } = reconcile({ apps: inConsul.apps, known }, last?.apps);
    const writes = unpublished.map((each) => () => publishRecord(each));
    const newer = hasLostMaintenanceChange(inConsul, last) ? last : undefined;
    if (newer) writes.push(() => restoreMaintenance(inConsul, newer));
    const { maintenance, mark } = newer ?? inConsul;
    last = { ...inConsul, apps, maintenance, mark };
    if (writes.length > 0) pendingWrites.set(writes);
    return { ...last, disputes, isUntold: unpublished.length > 0 };
  };
}

/**
 * Publishes an authoritative record to all nodes, or a tombstone for a deleted stray key. Returns
 * whether a record was published. If the write is rejected, another node or an operation has
 * written first, and the watch delivers that change.
 */
async function publishLastKnown(
  kv: Pick<Kv, 'get' | 'transaction'>,
  unpublished: UnpublishedRecord,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { known: record, index: instead } = unpublished;
  const isStray = instead === 0 && (await isStrayKey(kv, unpublished, signal));
  const known = isStray ? { destroyed: 0 } : { record, instead };
  const { ok } = await kv.transaction(publishWrites(unpublished, known), signal);
  return ok && !isStray;
}

/** Returns whether a key never was an app, so that deleting it removes it for good. */
async function isStrayKey(
  kv: Pick<Kv, 'get'>,
  { app, known }: UnpublishedRecord,
  signal = new AbortController().signal,
): Promise<boolean> {
  if ('record' in readApp(app, known, 0) || known.includes('repo_url')) return false;
  return (await kv.get(`${RELEASES_PREFIX}${app}`, { signal, consistent: true })) === undefined;
}

/** Consul's limit of 64 operations per transaction, minus one for the marker. */
const MAX_KEYS_PER_TRANSACTION = 63;

/**
 * Writes the maintenance state that Consul has lost back to it, and returns the affected apps.
 * Writes nothing if the state has changed meanwhile. The watch then delivers that change, which
 * triggers another attempt. The same happens if the keys do not fit into one transaction.
 */
async function writeMaintenanceBack(
  kv: Pick<Kv, 'transaction'>,
  inConsul: MaintenanceState,
  cached: MaintenanceState,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const missing = cached.maintenance.filter((key) => !inConsul.maintenance.includes(key));
  const ended = inConsul.maintenance.filter((key) => !cached.maintenance.includes(key));
  const all: KvOp[] = [
    ...missing.map((key) => ({ op: 'set', key, value: '{}' }) as const),
    ...ended.map((key) => ({ op: 'delete', key }) as const),
  ];
  const ops = all.slice(0, MAX_KEYS_PER_TRANSACTION);
  const apps = ops.map(({ key }) => key.slice(MAINTENANCE_PREFIX.length));
  const value = maintenanceMarkAfterRestore(ops.length < all.length ? inConsul : cached, apps);
  const index = inConsul.mark?.modifyIndex ?? 0;
  const { ok } = await kv.transaction([{ op: 'cas', key: MAINTENANCE_MARK, value, index }, ...ops], signal);
  return ok ? apps : [];
}

/**
 * Wraps the KV store so that reads return the authoritative records instead of Consul's. Use it for
 * all decisions that depend on records.
 * @param remembered returns the records that this node uses. A watch may notice a restored backup
 * up to 30 s late, and no decision may be based on the backup meanwhile. A read therefore first
 * publishes any newer record that this node has.
 * @param maintained the same for the maintenance state
 */
export function withLastKnownRecords(
  kv: Kv,
  remembered: () => ViewSources['apps'] = () => [],
  cachedMaintenance: () => MaintenanceState | undefined = () => undefined,
): Kv {
  const readAuthoritative = async (
    read: () => Promise<ConsulEntries<KvEntry>>,
    before: ViewSources['apps'],
    signal?: AbortSignal,
  ): Promise<KvEntry[]> => {
    const inConsul = await read();
    const { unpublished } = reconcile<Entry>(inConsul, before);
    for (const each of unpublished) await publishLastKnown(kv, each, signal);
    // Read again: a rejected write was outdated, because an operation has written meanwhile.
    return reconcile(unpublished.length === 0 ? inConsul : await read()).apps;
  };
  const restoreMaintenance = async (signal: AbortSignal | undefined): Promise<void> => {
    for (let known = cachedMaintenance(); known; known = cachedMaintenance()) {
      const inConsul = maintenanceStateOf(await kv.list(MAINTENANCE_PREFIX, { signal, consistent: true }));
      if (!hasLostMaintenanceChange(inConsul, known)) return;
      await writeMaintenanceBack(kv, inConsul, known, signal);
    }
  };
  // Read `covey/known/` first, because a record's commit deletes that key in the same transaction.
  return {
    ...kv,
    get: async (key, options) => {
      if (key.startsWith(MAINTENANCE_PREFIX)) await restoreMaintenance(options?.signal);
      if (!key.startsWith(APP_PREFIX)) return kv.get(key, options);
      const read = async () => {
        const known = await kv.get(`${LAST_KNOWN_PREFIX}${key.slice(APP_PREFIX.length)}`, options);
        const consulEntry = await kv.get(key, options);
        return { known: known ? [known] : [], apps: consulEntry ? [consulEntry] : [] };
      };
      const before = remembered().filter((entry) => entry.key === key);
      return (await readAuthoritative(read, before, options?.signal))[0];
    },
    list: async (prefix, options) => {
      if (prefix !== APP_PREFIX) return kv.list(prefix, options);
      return readAuthoritative(() => listEntries(kv, options), remembered(), options?.signal);
    },
  };
}

async function listEntries(
  kv: Pick<Kv, 'list'>,
  options: Parameters<Kv['list']>[1],
): Promise<ConsulEntries<KvEntry>> {
  const known = await kv.list(LAST_KNOWN_PREFIX, options);
  return { known, apps: await kv.list(APP_PREFIX, options) };
}

/**
 * Asks Consul's leader for the current record conflicts. The node's view would not do, because a
 * watch may notice a restored backup up to 30 s late.
 * @param deps `kv` is `consulKv` wrapped by `withLastKnownRecords`
 */
export async function readRecordConflicts(
  deps: { kv: Pick<Kv, 'list'>; consulKv: Pick<Kv, 'list'> },
  signal: AbortSignal,
): Promise<RecordConflict[]> {
  const options = { signal, consistent: true };
  // This read publishes the newer records that only this node has.
  await deps.kv.list(APP_PREFIX, options);
  return reconcile(await listEntries(deps.consulKv, options)).disputes;
}

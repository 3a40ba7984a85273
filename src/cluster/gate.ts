import { z } from 'zod';
import { operationDraft, parseOperations } from '../app/history.ts';
import {
  APP_PREFIX,
  JOURNAL_PREFIX,
  KNOWN_PREFIX,
  MAINTENANCE_MARK,
  MAINTENANCE_PREFIX,
  OPERATIONS_PREFIX,
  RELEASES_PREFIX,
} from '../app/keys.ts';
import { formatKnown, judge, type Known, lastRevision, parseKnown } from '../app/known.ts';
import { isForgotten, type Maintained, maintainedOf, markOfReturn } from '../app/maintained.ts';
import type { Kv, KvEntry, KvOp } from '../consul/kv.ts';
import { asCoveyError } from '../lib/errors.ts';
import { readJson } from '../lib/json.ts';
import type { Logger } from '../lib/logger.ts';
import { sleep } from '../lib/sleep.ts';
import { createWatched } from '../lib/watched.ts';
import { type Dispute, readApp, type Sources } from './view.ts';

type Entry = Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>;

/** What Consul says of all apps: the records, and what is known besides. */
interface Said<E extends Entry = Entry> {
  apps: readonly E[];
  known: readonly E[];
}

interface Reconciled<E extends Entry = Entry> {
  /** The records that count, as entries of `app/…`, by their keys. */
  apps: E[];
  disputes: Dispute[];
  /** What has to be written for all nodes to know it too. */
  untold: Untold[];
}

/** A record that counts, and that Consul does not say yet, nor what is known besides. */
interface Untold extends Pick<Dispute, 'app' | 'known' | 'index'> {
  /** Consul's index of what is known besides; 0: nothing is. */
  beside: number;
}

/**
 * The one gate between what Consul says of apps and what this node goes by. Where Consul forgot
 * something, or got it back from an older backup, what serves stays.
 * @param remembered the records that this node went by until now
 */
function reconcile<E extends Entry>({ apps, known }: Said<E>, remembered: readonly E[] = []): Reconciled<E> {
  const said = new Map(apps.map((entry) => [entry.key, entry]));
  const besides = new Map(known.map((entry) => [entry.key.slice(KNOWN_PREFIX.length), entry]));
  const before = new Map(remembered.map((entry) => [entry.key, entry]));
  const keys = new Set([
    ...said.keys(),
    ...before.keys(),
    ...[...besides.keys()].map((app) => APP_PREFIX + app),
  ]);
  const result: Reconciled<E> = { apps: [], disputes: [], untold: [] };
  for (const key of keys) {
    const app = key.slice(APP_PREFIX.length);
    const own = said.get(key);
    const beside = besides.get(app);
    const last = before.get(key);
    // The folder itself, as Consul's web page makes it, is no app.
    if (app === '' || (own && !beside && (!last || last.value === own.value))) {
      if (own) result.apps.push(own);
      continue;
    }
    const about: Known | undefined = beside && parseKnown(beside.value);
    const by = judge(app, { said: own?.value, known: about, remembered: last?.value });
    if (by === undefined) continue;
    if (by === 'said' && own) {
      result.apps.push(own);
      continue;
    }
    const found =
      by === 'known' && beside && about && 'record' in about ? { ...beside, key, value: about.record } : last;
    if (!found) continue;
    const index = own?.modifyIndex ?? 0;
    result.apps.push(found);
    result.disputes.push({ app, known: found.value, said: own?.value ?? null, index });
    const isTold = by === 'known' && about && 'record' in about && about.instead === index;
    if (!isTold) result.untold.push({ app, known: found.value, index, beside: beside?.modifyIndex ?? 0 });
  }
  if (result.disputes.length > 0) {
    result.apps.sort((a, b) => (a.key < b.key ? -1 : 1));
    result.disputes.sort((a, b) => (a.app < b.app ? -1 : 1));
  }
  return result;
}

/** Tells what is known of the app; it fails where Consul says something else by now. */
function telling({ app, index, beside }: Untold, known: Known): KvOp[] {
  const key = `${APP_PREFIX}${app}`;
  return [
    index === 0 ? { op: 'check-not-exists', key } : { op: 'check-index', key, index },
    { op: 'cas', key: `${KNOWN_PREFIX}${app}`, value: formatKnown(known), index: beside },
  ];
}

/** From one try to tell the others to the next, in milliseconds. */
const RETRY = 5_000;

/**
 * Makes of what Consul says what this node goes by, one after the other. What only this node knows
 * it writes into Consul, so that all come to the same, also who was away when the app was deployed
 * last.
 * @param remembered what it went by when it last ran
 */
export function createGate(
  deps: { kv: Pick<Kv, 'get' | 'transaction'>; logger: Logger; signal: AbortSignal },
  remembered: Sources | undefined,
  retry = RETRY,
): (said: Sources) => Sources {
  const { kv, logger, signal } = deps;
  let last = remembered;

  const toTell = createWatched<readonly (() => Promise<void>)[]>([]);

  async function tellRecord(untold: Untold): Promise<void> {
    if (await tell(kv, untold, signal))
      logger.error(
        { app: untold.app },
        'Using the last known record of the app because its record in Consul is missing or outdated. ' +
          'Run `covey records` to resolve the conflict.',
      );
  }

  async function tellMaintained(said: Maintained, known: Maintained): Promise<void> {
    const apps = await writeMaintainedBack(kv, said, known, signal);
    if (apps.length > 0)
      logger.error({ apps }, 'Restored the maintenance state of apps because Consul had lost it');
  }

  /** Never fails. */
  async function untilHeard(telling: () => Promise<void>): Promise<void> {
    while (!signal.aborted) {
      try {
        return await telling();
      } catch (thrown) {
        if (signal.aborted) return;
        logger.warn(
          `Cannot write the cached state back to Consul, will retry: ${asCoveyError(thrown).message}`,
        );
        await sleep(retry, signal);
      }
    }
  }
  void (async () => {
    for await (const all of toTell.changes(signal)) for (const telling of all) await untilHeard(telling);
  })();

  return ({ known = [], ...said }) => {
    const { apps, disputes, untold } = reconcile({ apps: said.apps, known }, last?.apps);
    const telling = untold.map((each) => () => tellRecord(each));
    const newer = isForgotten(said, last) ? last : undefined;
    if (newer) telling.push(() => tellMaintained(said, newer));
    const { maintenance, mark } = newer ?? said;
    last = { ...said, apps, maintenance, mark };
    if (telling.length > 0) toTell.set(telling);
    return { ...last, disputes, isUntold: untold.length > 0 };
  };
}

/**
 * Has all nodes know of a record that counts, or that its app was destroyed. Whether it is the
 * former. What is not written another node or an operation has written: that comes as a change.
 */
async function tell(
  kv: Pick<Kv, 'get' | 'transaction'>,
  untold: Untold,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { known: record, index: instead } = untold;
  const destroyed = instead === 0 ? await destroyedUnmarked(kv, untold, signal) : undefined;
  const known = destroyed === undefined ? { record, instead } : { destroyed };
  const { ok } = await kv.transaction(telling(untold, known), signal);
  return ok && destroyed === undefined;
}

/**
 * The last revision of an app that a peer of version 0.1.0 has destroyed since. That leaves no mark
 * but the journal, and once all is done the history. Returns 0 for a stray key that never was an
 * app, so that deleting the key removes it for good.
 */
async function destroyedUnmarked(
  kv: Pick<Kv, 'get'>,
  { app, known }: Untold,
  signal = new AbortController().signal,
): Promise<number | undefined> {
  const last = readApp(app, known, 0);
  if (!('record' in last)) {
    const releases = await kv.get(`${RELEASES_PREFIX}${app}`, { signal, consistent: true });
    return releases === undefined && !known.includes('repo_url') ? 0 : undefined;
  }
  const revision = lastRevision(last.record);
  const key = `${OPERATIONS_PREFIX}${app}`;
  const journal = await kv.get(`${JOURNAL_PREFIX}${app}`, { signal, consistent: true });
  const { committed, draft } = (journal && readJson(journal.value, about)) ?? {};
  // After the journal: it is written as soon as that has gone.
  const history = await kv.get(key, { signal, consistent: true });
  const ended = history && pastOf(key, history.value).findLast(({ outcome }) => outcome === 'done');
  const isDestroy = (one: { operation: string; begun: number } | undefined) =>
    one?.operation === 'destroy' && one.begun > revision;
  return (committed && isDestroy(draft)) || isDestroy(ended) ? revision : undefined;
}

/** What the journal of an operation says of the whole of it; its steps are for who ends it. */
const about = z.object({ committed: z.boolean(), draft: operationDraft.optional() });

function pastOf(key: string, history: string): ReturnType<typeof parseOperations> {
  try {
    return parseOperations(key, history);
  } catch {
    return []; // what can't be read says nothing
  }
}

/** Consul's limit of a transaction, less the mark. */
const MOST = 63;

/**
 * Writes what Consul has forgotten of maintenance back, unless it has changed meanwhile: that comes
 * as a change, as does the rest of what is too much at once. The apps whose state it had forgotten.
 */
async function writeMaintainedBack(
  kv: Pick<Kv, 'transaction'>,
  said: Maintained,
  known: Maintained,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const missing = known.maintenance.filter((key) => !said.maintenance.includes(key));
  const ended = said.maintenance.filter((key) => !known.maintenance.includes(key));
  const all: KvOp[] = [
    ...missing.map((key) => ({ op: 'set', key, value: '{}' }) as const),
    ...ended.map((key) => ({ op: 'delete', key }) as const),
  ];
  const ops = all.slice(0, MOST);
  const apps = ops.map(({ key }) => key.slice(MAINTENANCE_PREFIX.length));
  const value = markOfReturn(ops.length < all.length ? said : known, apps);
  const index = said.mark?.modifyIndex ?? 0;
  const { ok } = await kv.transaction([{ op: 'cas', key: MAINTENANCE_MARK, value, index }, ...ops], signal);
  return ok ? apps : [];
}

/**
 * Consul's store, with the records that count in the place of those that it has: for all who decide
 * by them.
 * @param remembered the records that this node goes by. Who follows Consul hears of a restored
 * backup up to half a minute later, and nothing may be decided by it meanwhile: so what this node
 * knows better is told first.
 * @param maintained the same of maintenance
 */
export function withKnown(
  kv: Kv,
  remembered: () => Sources['apps'] = () => [],
  maintained: () => Maintained | undefined = () => undefined,
): Kv {
  const counting = async (
    read: () => Promise<Said<KvEntry>>,
    before: Sources['apps'],
    signal?: AbortSignal,
  ): Promise<KvEntry[]> => {
    const said = await read();
    const { untold } = reconcile<Entry>(said, before);
    for (const each of untold) await tell(kv, each, signal);
    // One that is refused was wrong: an operation has written meanwhile.
    return reconcile(untold.length === 0 ? said : await read()).apps;
  };
  const tellMaintained = async (signal: AbortSignal | undefined): Promise<void> => {
    for (let known = maintained(); known; known = maintained()) {
      const said = maintainedOf(await kv.list(MAINTENANCE_PREFIX, { signal, consistent: true }));
      if (!isForgotten(said, known)) return;
      await writeMaintainedBack(kv, said, known, signal);
    }
  };
  // What is known besides is read first: who writes a record removes that by the same transaction.
  return {
    ...kv,
    get: async (key, options) => {
      if (key.startsWith(MAINTENANCE_PREFIX)) await tellMaintained(options?.signal);
      if (!key.startsWith(APP_PREFIX)) return kv.get(key, options);
      const read = async () => {
        const known = await kv.get(`${KNOWN_PREFIX}${key.slice(APP_PREFIX.length)}`, options);
        const own = await kv.get(key, options);
        return { known: known ? [known] : [], apps: own ? [own] : [] };
      };
      const before = remembered().filter((entry) => entry.key === key);
      return (await counting(read, before, options?.signal))[0];
    },
    list: async (prefix, options) => {
      if (prefix !== APP_PREFIX) return kv.list(prefix, options);
      const read = async () => {
        const known = await kv.list(KNOWN_PREFIX, options);
        return { known, apps: await kv.list(prefix, options) };
      };
      return counting(read, remembered(), options?.signal);
    },
  };
}

import { FOLLOW_DISABLED, formatFollow, parseFollow } from '../../../app/follow.ts';
import { clearPending, formatOperations, type PastOperation, parseHistory } from '../../../app/history.ts';
import { holdKey } from '../../../app/hold.ts';
import {
  APP_PREFIX,
  BACKUP_PREFIX,
  BACKUP_VERIFICATION_PREFIX,
  FAILOVER_TEST_PREFIX,
  FOLLOW_PREFIX,
  OPERATIONS_PREFIX,
  PUSHED_PREFIX,
  RELEASES_PREFIX,
} from '../../../app/keys.ts';
import { nextRevision } from '../../../app/last-known.ts';
import { pushedNamesOfRenamed } from '../../../app/pushed.ts';
import { type AppRecord, formatRecord } from '../../../app/record.ts';
import { formatReleases, type PastRelease } from '../../../app/releases.ts';
import {
  failoverTestOfRenamed,
  followOfRenamed,
  type NameChange,
  previewOfRenamed,
} from '../../../app/rename.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import type { Kv, KvOp } from '../../../consul/kv.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { formerOwnerWrite } from '../../../engine/operations/ownership.ts';
import { unlessInvalid } from '../../../lib/errors.ts';

export interface RenameCommit {
  rename: NameChange;
  old: AppRecord;
  /** The list of releases under the new name. */
  releases: readonly PastRelease[];
  /** The app's previews, whose locks the operation holds. */
  previews: readonly ExistingRecord[];
  /** The rename's entry in the history, which the app takes with it. */
  entry: Pick<PastOperation, 'id' | 'by' | 'begun' | 'coordinator'>;
}

/**
 * Returns the writes that move the app's keys, other than its record, to the new name. Call it
 * directly before the commit, because some of the keys change without the app's lock.
 */
export async function renameCommitWrites(
  { kv, appKeyPrefixes }: { kv: Pick<Kv, 'get'> } & Pick<EngineContext, 'appKeyPrefixes'>,
  { rename, old, releases, previews, entry }: RenameCommit,
  signal: AbortSignal,
): Promise<KvOp[]> {
  const { from, to } = rename;
  const read = async (key: string) => (await kv.get(key, { signal, consistent: true }))?.value;
  const move = async (source: string, key: string): Promise<KvOp[]> => {
    const value = await read(source);
    // The app must not inherit a value from an earlier app with the new name.
    if (value === undefined) return [{ op: 'delete', key }];
    return [
      { op: 'set', key, value: renamedValue(rename, source, value) },
      { op: 'delete', key: source },
    ];
  };
  const historyKey = `${OPERATIONS_PREFIX}${from}`;
  const [history, backups, ...moves] = await Promise.all([
    read(historyKey),
    read(`${BACKUP_PREFIX}${from}`),
    ...[...appKeyPrefixes(), BACKUP_PREFIX, BACKUP_VERIFICATION_PREFIX].map((prefix) =>
      move(`${prefix}${from}`, `${prefix}${to}`),
    ),
    ...Object.entries(pushedNamesOfRenamed(rename, old.repo_url)).map(([source, target]) =>
      move(`${PUSHED_PREFIX}${source}`, `${PUSHED_PREFIX}${target}`),
    ),
  ]);
  const now = Date.now();
  const past = history === undefined ? undefined : unlessInvalid(() => parseHistory(historyKey, history));
  const renamed: PastOperation = {
    ...entry,
    operation: 'rename',
    ended: now,
    outcome: 'done',
    pending: false,
    output: `Renamed from ${from}.`,
  };
  // The next write applies the limits, and moves the oldest entry to a page.
  const operations = [...(past?.operations ?? []).map(clearPending), renamed];
  const reservation = formerOwnerWrite(from, old);
  return [
    ...moves.flat(),
    { op: 'set', key: `${RELEASES_PREFIX}${to}`, value: formatReleases(releases) },
    { op: 'delete', key: `${RELEASES_PREFIX}${from}` },
    { op: 'set', key: `${OPERATIONS_PREFIX}${to}`, value: formatOperations(operations, past?.pages) },
    { op: 'delete', key: historyKey },
    { op: 'delete', key: holdKey(to) },
    // Backups stay in the store under the old name, so no other tenant may take that name.
    backups === undefined ? { op: 'delete', key: reservation.key } : reservation,
    ...previews.map(({ name, record, index }): KvOp => {
      const next = { ...previewOfRenamed(rename, record), revision: nextRevision(now, record) };
      return { op: 'cas', key: `${APP_PREFIX}${name}`, index, value: formatRecord(next) };
    }),
  ];
}

/** Returns a key's value for the new name. Most values contain no name, and stay as they are. */
function renamedValue(rename: NameChange, key: string, value: string): string {
  if (key.startsWith(FAILOVER_TEST_PREFIX)) return failoverTestOfRenamed(rename, value);
  if (!key.startsWith(FOLLOW_PREFIX) || value === FOLLOW_DISABLED) return value;
  const follow = unlessInvalid(() => parseFollow(rename.from, value));
  return follow ? formatFollow(followOfRenamed(rename, follow)) : value;
}

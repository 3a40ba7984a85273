import { CoveyError } from '../lib/errors.ts';

/**
 * A parsed name in the snapshots directory: `<volume>@<date>` or `<volume>@<date>@<mark>`.
 *
 * Buttervolume marks a snapshot that it has sent with the destination host (a "sent marker"). A
 * name with a third part is never treated as the newest snapshot. covey uses the third part for
 * safety snapshots (kind `aside`), such as the state before a restore or the diverged data of an
 * old master. Their mark starts with `+`, which a host name never does.
 */
export interface SnapshotName {
  name: string;
  volume: string;
  /** The date, interpreted as UTC, in microseconds since the epoch. Null if it cannot be parsed. */
  at: number | null;
  kind: 'plain' | 'sent' | 'aside' | 'part' | 'undated';
  /** The host of a sent marker, or the label (without `+`) of a safety snapshot or a part. */
  mark: string | null;
}

const DATE = /^(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)\.(\d{1,6})$/;

/** Labels the data that an old master still had after another node took over from its replica. */
export const DIVERGED_LABEL = 'diverged';

export const BEFORE_RESTORE_LABEL = 'before-restore';

/** Labels the writes that a rollback has discarded. */
export const BEFORE_ROLLBACK_LABEL = 'before-rollback';

export const BEFORE_MIGRATE_LABEL = 'before-migrate';

/** Labels a volume before `covey cp` replaced files. These snapshots expire. */
export const BEFORE_COPY_LABEL = 'before-copy';

/**
 * Labels a volume before a failed deploy whose undo has left the data as it is, or what a move has
 * left on the old master. These expire too.
 */
export const BEFORE_DEPLOY_LABEL = 'before-deploy';

/** Labels the data that the undo of a move has brought back from the new master. These expire too. */
export const RETURNED_LABEL = 'returned';

/** Labels the data that a volume had when it was removed or another node's data replaced it. */
export const REMOVED_LABEL = 'removed';

/** Returns the name under which a plain snapshot is saved as the last state of a removed volume. */
export const removedSnapshotNameOf = (plain: string): string => `${plain}@+${REMOVED_LABEL}`;

/** Labels the data that was downloaded from a backup. */
export const FROM_BACKUP_LABEL = 'from-backup';

/** Labels the data that was written to a volume before an undo reverted or removed the volume. */
export const UNDONE_LABEL = 'undone';

/** Like `UNDONE_LABEL`, if a service may have confirmed that data to a client or another system. */
export const DISCARDED_LABEL = 'discarded';

/** Labels a replica that differed from the master's snapshot, or whose files the master could not read. */
export const MISMATCH_LABEL = 'mismatch';

const ONLY_COPY_LABELS = [
  REMOVED_LABEL,
  UNDONE_LABEL,
  DISCARDED_LABEL,
  BEFORE_ROLLBACK_LABEL,
  MISMATCH_LABEL,
];

/** Whether the label marks an unrequested safety snapshot whose data a user may miss. */
export const isOnlyCopy = ({ kind, mark }: Pick<SnapshotName, 'kind' | 'mark'>): boolean =>
  kind === 'aside' && ONLY_COPY_LABELS.includes(mark ?? '');

/**
 * Starts the label of a part of an initial copy (see transfer/parts.ts). Parts are never restored.
 */
export const PART_LABEL_PREFIX = 'part-';

/**
 * Parses any name. Returns null if it is not a snapshot name: it has no `@` or no volume, is
 * hidden, or contains a control character.
 */
export function parseSnapshotName(name: string): SnapshotName | null {
  if (hasControlCharacter(name)) return null;
  const [volume = '', date, ...rest] = name.split('@');
  if (date === undefined || volume === '' || volume.startsWith('.')) return null;
  const at = parseSnapshotStamp(date);
  const third = rest.length === 0 ? null : rest.join('@');
  if (third?.startsWith('+')) {
    const mark = third.slice(1);
    const kind = at === null ? 'undated' : mark.startsWith(PART_LABEL_PREFIX) ? 'part' : 'aside';
    return { name, volume, at, kind, mark };
  }
  if (at === null) return { name, volume, at, kind: 'undated', mark: third };
  return { name, volume, at, kind: third === null ? 'plain' : 'sent', mark: third };
}

/**
 * Returns the name of a snapshot created at `at` (microseconds since the epoch), with a UTC date.
 */
export function formatSnapshotName(volume: string, at: number, label?: string): string {
  return `${volume}@${formatSnapshotStamp(at)}${label === undefined ? '' : `@+${label}`}`;
}

/** Returns the plain snapshot with the latest date, or null if there is none. */
export function newestSnapshotOf<T extends SnapshotName>(names: Iterable<T>): T | null {
  let newest: T | null = null;
  for (const name of names) {
    if (name.kind === 'plain' && (newest === null || bySnapshotDate(newest, name) < 0)) newest = name;
  }
  return newest;
}

const mayBeLast = ({ kind, mark }: SnapshotName) =>
  kind === 'plain' || (kind === 'aside' && mark === REMOVED_LABEL);

/**
 * Returns the last state of a removed volume: its newest snapshot that is plain or labeled
 * `removed`.
 */
export function lastVolumeStateOf<T extends SnapshotName>(names: readonly T[]): T | null {
  return names.filter(mayBeLast).toSorted(bySnapshotDate).at(-1) ?? null;
}

/**
 * Returns the snapshots after which a new one with this label must sort, regardless of the clock.
 */
export function precedingSnapshotsOf<T extends SnapshotName>(
  names: readonly T[],
  label: string | undefined,
): T[] {
  const isPlainOrRemoved = label === undefined || label === REMOVED_LABEL;
  return names.filter((name) => (isPlainOrRemoved ? mayBeLast(name) : name.mark === label));
}

/** Sorts snapshots oldest first. Undated snapshots come before all others. */
export function bySnapshotDate(a: SnapshotName, b: SnapshotName): number {
  return (a.at ?? -1) - (b.at ?? -1) || (a.name < b.name ? -1 : a.name > b.name ? 1 : 0);
}

/**
 * Converts `YYYY-MM-DDTHH:MM:SS.ffffff` to microseconds since the epoch. Returns null if invalid.
 */
export function parseSnapshotStamp(stamp: string): number | null {
  const match = DATE.exec(stamp);
  if (!match) return null;
  const [, year, month, day, hour, minute, second, fraction = ''] = match;
  const seconds = `${year}-${month}-${day}T${hour}:${minute}:${second}`;
  const ms = Date.parse(`${seconds}.000Z`);
  // Date.parse carries 30 February over to March, and 24:00 to the next day.
  if (Number.isNaN(ms) || !new Date(ms).toISOString().startsWith(seconds)) return null;
  return ms * 1000 + Number(fraction.padEnd(6, '0'));
}

/** The inverse of `parseSnapshotStamp`, for whole microseconds in the years 0 to 9999. */
export function formatSnapshotStamp(at: number): string {
  const ms = Math.floor(at / 1000);
  const micros = at - ms * 1000;
  return `${new Date(ms).toISOString().slice(0, -1)}${String(micros).padStart(3, '0')}`;
}

/** Checks that a name is usable for a volume's directory and snapshots. Errors: `invalid`. */
export function assertVolumeName(name: string): void {
  const problem =
    name === ''
      ? 'it is empty'
      : name.includes('@')
        ? 'it contains "@"'
        : name.includes('/')
          ? 'it contains "/"'
          : name.startsWith('.')
            ? 'it starts with a dot'
            : hasControlCharacter(name)
              ? 'it contains a control character'
              : Buffer.byteLength(name) > 180
                ? 'it is longer than 180 bytes'
                : null;
  if (problem !== null)
    throw new CoveyError('invalid', `The volume name ${JSON.stringify(name)} is invalid: ${problem}.`);
}

/** Checks the label of a safety snapshot. Errors: `invalid`. */
export function assertSnapshotLabel(label: string): void {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,39}$/.test(label)) return;
  throw new CoveyError('invalid', `The snapshot label ${JSON.stringify(label)} is invalid.`, {
    hint: 'Use 1 to 40 letters, digits, ".", "_" or "-", starting with a letter or digit.',
  });
}

/**
 * Parses an untrusted snapshot name, and checks that it stays in the directory. Errors: `invalid`.
 */
export function assertSnapshotName(name: string): SnapshotName {
  const parsed = parseSnapshotName(name);
  if (!parsed)
    throw new CoveyError(
      'invalid',
      `${JSON.stringify(name)} is not a snapshot name of the form VOLUME@DATE.`,
      { hint: 'Run `covey snapshot list APP` to list the snapshots of an app.' },
    );
  assertVolumeName(parsed.volume);
  if (name.includes('/') || hasControlCharacter(name) || Buffer.byteLength(name) > 255) {
    throw new CoveyError(
      'invalid',
      `The snapshot name ${JSON.stringify(name)} contains a slash or a control character, or is longer than 255 bytes.`,
    );
  }
  return parsed;
}

function hasControlCharacter(text: string): boolean {
  return /\p{Cc}/u.test(text);
}

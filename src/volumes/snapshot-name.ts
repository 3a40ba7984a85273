import { CoveyError } from '../lib/errors.ts';

/**
 * A name in the folder of snapshots: `<volume>@<date>`, or `<volume>@<date>@<mark>`.
 *
 * Buttervolume marks what it has sent with the host it went to, and whoever looks for the newest
 * snapshot passes over a name with a third part. We use the same place for snapshots that are put
 * aside (the state before a restore, the diverged data of an old master): their mark starts with
 * `+`, which no host name does.
 */
export interface SnapshotName {
  name: string;
  volume: string;
  /** Microseconds since the epoch, the date read as UTC; null if it cannot be read. */
  at: number | null;
  kind: 'plain' | 'sent' | 'aside' | 'part' | 'undated';
  /** The host of a sent marker, the label (without `+`) of one put aside or of a part. */
  mark: string | null;
}

const DATE = /^(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)\.(\d{1,6})$/;

/** The label of what a node held of an app when another had taken over from its replica. */
export const DIVERGED = 'diverged';

export const BEFORE_RESTORE = 'before-restore';

export const BEFORE_MIGRATE = 'before-migrate';

/** What a volume held when Docker removed it, or another node's data took its place. */
export const REMOVED = 'removed';

/** What a volume held in a backup that was brought back. */
export const FROM_BACKUP = 'from-backup';

/** The label of what a volume had got by the time when that was undone which it had begun with. */
export const UNDONE = 'undone';

/** Whether it was put aside though nobody asked for that, and may be missed: by the label. */
export const isOnlyCopy = ({ kind, mark }: Pick<SnapshotName, 'kind' | 'mark'>): boolean =>
  kind === 'aside' && (mark === REMOVED || mark === UNDONE);

/** Begins the label of a part of a first copy (see transfer/parts.ts), which nobody restores. */
export const PART = 'part-';

/** Reads any name; null for what is no snapshot's (no `@` or volume, hidden, control character). */
export function parseSnapshotName(name: string): SnapshotName | null {
  if (hasControlCharacter(name)) return null;
  const [volume = '', date, ...rest] = name.split('@');
  if (date === undefined || volume === '' || volume.startsWith('.')) return null;
  const at = parseStamp(date);
  const third = rest.length === 0 ? null : rest.join('@');
  if (third?.startsWith('+')) {
    const mark = third.slice(1);
    const kind = at === null ? 'undated' : mark.startsWith(PART) ? 'part' : 'aside';
    return { name, volume, at, kind, mark };
  }
  if (at === null) return { name, volume, at, kind: 'undated', mark: third };
  return { name, volume, at, kind: third === null ? 'plain' : 'sent', mark: third };
}

/** The name of a snapshot taken at `at` (microseconds since the epoch), written in UTC. */
export function formatSnapshotName(volume: string, at: number, label?: string): string {
  return `${volume}@${formatStamp(at)}${label === undefined ? '' : `@+${label}`}`;
}

/** The plain snapshot with the latest date; null if there is none. */
export function newestOf<T extends SnapshotName>(names: Iterable<T>): T | null {
  let newest: T | null = null;
  for (const name of names) {
    if (name.kind === 'plain' && (newest === null || bySnapshotDate(newest, name) < 0)) newest = name;
  }
  return newest;
}

const mayBeLast = ({ kind, mark }: SnapshotName) =>
  kind === 'plain' || (kind === 'aside' && mark === REMOVED);

/** What a removed volume held last: its newest plain snapshot, or the one made at its removal. */
export function lastOf<T extends SnapshotName>(names: readonly T[]): T | null {
  return names.filter(mayBeLast).toSorted(bySnapshotDate).at(-1) ?? null;
}

/** Snapshots that the next one has to be later than by name, whatever the clock says. */
export function precedingOf<T extends SnapshotName>(names: readonly T[], label: string | undefined): T[] {
  const isPlainOrRemoved = label === undefined || label === REMOVED;
  return names.filter((name) => (isPlainOrRemoved ? mayBeLast(name) : name.mark === label));
}

/** Oldest first; what has no readable date comes before all else. */
export function bySnapshotDate(a: SnapshotName, b: SnapshotName): number {
  return (a.at ?? -1) - (b.at ?? -1) || (a.name < b.name ? -1 : a.name > b.name ? 1 : 0);
}

/** Microseconds since the epoch of `YYYY-MM-DDTHH:MM:SS.ffffff`, or null if that is no date. */
export function parseStamp(stamp: string): number | null {
  const match = DATE.exec(stamp);
  if (!match) return null;
  const [, year, month, day, hour, minute, second, fraction = ''] = match;
  const seconds = `${year}-${month}-${day}T${hour}:${minute}:${second}`;
  const ms = Date.parse(`${seconds}.000Z`);
  // Date.parse carries 30 February over to March, and 24:00 to the next day.
  if (Number.isNaN(ms) || !new Date(ms).toISOString().startsWith(seconds)) return null;
  return ms * 1000 + Number(fraction.padEnd(6, '0'));
}

/** The inverse of `parseStamp`, for whole microseconds in the years 0 to 9999. */
export function formatStamp(at: number): string {
  const ms = Math.floor(at / 1000);
  const micros = at - ms * 1000;
  return `${new Date(ms).toISOString().slice(0, -1)}${String(micros).padStart(3, '0')}`;
}

/** Accepts names for a volume's folder and its snapshots. Errors: `invalid`, with the rule. */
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

/** A label of a snapshot put aside. Errors: `invalid`. */
export function assertLabel(label: string): void {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,39}$/.test(label)) return;
  throw new CoveyError('invalid', `The snapshot label ${JSON.stringify(label)} is invalid.`, {
    hint: 'Use 1 to 40 letters, digits, ".", "_" or "-", starting with a letter or digit.',
  });
}

/** Accepts a snapshot's name from outside, if it stays inside the folder. Errors: `invalid`. */
export function assertSnapshotName(name: string): SnapshotName {
  const parsed = parseSnapshotName(name);
  if (!parsed)
    throw new CoveyError(
      'invalid',
      `${JSON.stringify(name)} is not a snapshot name of the form VOLUME@DATE.`,
      { hint: 'Run `covey snapshots APP` to list the snapshots of an app.' },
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

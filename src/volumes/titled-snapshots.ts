// A snapshot with a user's title or lifetime has both in its label, `manual[-TITLE][.END]`. Each node that
// has a copy therefore knows them without any other state, also after a rename or the loss of Consul.
import { MINUTE_MS } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import type { SnapshotName } from './snapshot-name.ts';

export interface SnapshotTitle {
  /** Empty if the snapshot only has a lifetime. */
  title: string;
  /** In Unix milliseconds. 0 if the snapshot stays until it is deleted. */
  until: number;
}

const TITLE = /^[a-z0-9]([a-z0-9-]{0,28}[a-z0-9])?$/;
const LABEL = /^manual(?:-([a-z0-9-]+))?(?:\.(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d))?$/;

/** The end has four digits for its year. */
const LAST_END = Date.UTC(9999, 0);

/** The end is rounded up to a minute. Errors: `invalid`. */
export function titleLabelOf({ title, until }: SnapshotTitle): string {
  if (title !== '' && !TITLE.test(title))
    throw new CoveyError(
      'invalid',
      `${JSON.stringify(title.slice(0, 100))} is not a valid name for a snapshot.`,
      {
        hint: 'Use at most 30 lower-case letters, digits and hyphens, without a hyphen at either end.',
      },
    );
  const minute = new Date(Math.min(LAST_END, Math.ceil(until / MINUTE_MS) * MINUTE_MS));
  const end = until === 0 ? '' : `.${minute.toISOString().slice(0, 16).replace(/[-:]/g, '')}`;
  return `manual${title && `-${title}`}${end}`;
}

/** Returns undefined for a snapshot without a title and a lifetime. */
export function titleOf({ kind, mark }: Pick<SnapshotName, 'kind' | 'mark'>): SnapshotTitle | undefined {
  const [label, title = '', year, month, day, hour, minute] = LABEL.exec(mark ?? '') ?? [];
  if (kind !== 'aside' || label === undefined) return undefined;
  return { title, until: Date.parse(`${year}-${month}-${day}T${hour}:${minute}Z`) || 0 };
}

import { z } from 'zod';
import { formatDuration, parseInterval } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { backupExtension } from './backup.ts';
import { cronExtension, updateExtension } from './cron.ts';
import { followExtension, followingOf } from './following.ts';
import { told } from './told.ts';

/** In milliseconds. A master that is cut off has stopped the app by then (src/lease/bounds.ts). */
export const SHORTEST_AFTER = 10_000;

const DEFAULT_AFTER = '10s';

/** As `x-covey: { takeover: … }` of the compose file says it, and as the record keeps it. */
export const takeoverSchema = z.looseObject({
  /** How long the master has to be gone. */
  after: z.string().superRefine(told(readAfter)),
  max_age: z.string().superRefine(told(readAge)),
});

export type Takeover = z.output<typeof takeoverSchema>;

/** When a slave takes over, in milliseconds; undefined where it never does by itself. */
export function takeoverBounds(record: {
  takeover?: Takeover | null | undefined;
}): { after: number; maxAge: number } | undefined {
  const { takeover } = record;
  return takeover ? { after: readAfter(takeover.after), maxAge: readAge(takeover.max_age) } : undefined;
}

const extension = z.strictObject({
  takeover: z
    .strictObject({
      after: z.string().default(DEFAULT_AFTER).superRefine(told(readAfter)),
      'max-age': z
        .string({ error: 'must be the maximum age of the replicas, such as "1h"' })
        .superRefine(told(readAge)),
    })
    .nullish(),
  shared: z.array(z.string()).nullish(),
  /** What runs by the clock: see `cronOf`. */
  cron: cronExtension.nullish(),
  /** When newer images are taken. */
  update: updateExtension.nullish(),
  /** Whether what is pushed is deployed: see `followingOf`. */
  follow: followExtension.optional(),
  /** How the app is backed up: see `backupOf`. */
  backup: backupExtension.nullish(),
  /** The service in whose container the scripts of a tenant run: see `scriptService`. */
  scripts: z.string().nullish(),
});

/** Short names of the volumes that `x-covey` lets others write to; none where it is invalid. */
export function sharedOf(given: unknown): string[] {
  return extension.safeParse(given).data?.shared ?? [];
}

/** What is to be done by itself, by the clock or at a push; nothing where it is invalid. */
export function declaredByItself(given: unknown) {
  const { cron, update, follow } = extension.safeParse(given).data ?? {};
  return { cron: cron ?? {}, update: update ?? null, follow: followingOf(follow) };
}

/** How it is to be backed up; undefined where it does not say, or is invalid. */
export function declaredBackup(given: unknown): z.output<typeof backupExtension> | undefined {
  return extension.safeParse(given).data?.backup ?? undefined;
}

/** What `x-covey` of a compose file asks for, or what is wrong with it, one line each. */
export function takeoverOf(given: unknown): { takeover: Takeover | null; problems: string[] } {
  if (given === undefined || given === null) return { takeover: null, problems: [] };
  const parsed = extension.safeParse(given);
  if (!parsed.success) {
    const problems = parsed.error.issues.map(
      ({ path, message }) => `x-covey: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}`,
    );
    return { takeover: null, problems };
  }
  const { takeover } = parsed.data;
  return {
    takeover: takeover ? { after: takeover.after, max_age: takeover['max-age'] } : null,
    problems: [],
  };
}

function readAfter(text: string): number {
  const after = parseInterval(text);
  if (after >= SHORTEST_AFTER) return after;
  throw new CoveyError(
    'invalid',
    `The delay ${text} is too short: use at least ${formatDuration(SHORTEST_AFTER)}.`,
  );
}

function readAge(text: string): number {
  const age = parseInterval(text);
  if (age > 0) return age;
  throw new CoveyError(
    'invalid',
    '"off" is not a valid age: to disable automatic failover, remove `takeover`.',
  );
}

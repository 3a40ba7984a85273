import { z } from 'zod';
import { formatDuration, parseInterval } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { backupExtension } from './backup.ts';
import { cronExtension, updateExtension } from './cron.ts';
import { followExtension, parseFollowOptions } from './following.ts';
import { refineWith } from './refine.ts';

/** A master that is cut off from the cluster has stopped the app within this time. */
export const MIN_FAILOVER_DELAY_MS = 10_000;

const DEFAULT_AFTER = '10s';

/** `x-covey.takeover` from the compose file, as stored in the record. */
export const takeoverSchema = z.looseObject({
  /** How long the master must be unreachable before the slave takes over. */
  after: z.string().superRefine(refineWith(parseDelay)),
  max_age: z.string().superRefine(refineWith(parseMaxAge)),
});

export type Takeover = z.output<typeof takeoverSchema>;

/**
 * Returns the delay and the maximum replica age for automatic failover, in milliseconds. Returns
 * undefined if the app has no automatic failover.
 */
export function failoverLimits(record: {
  takeover?: Takeover | null | undefined;
}): { after: number; maxAge: number } | undefined {
  const { takeover } = record;
  return takeover ? { after: parseDelay(takeover.after), maxAge: parseMaxAge(takeover.max_age) } : undefined;
}

const extension = z.strictObject({
  takeover: z
    .strictObject({
      after: z.string().default(DEFAULT_AFTER).superRefine(refineWith(parseDelay)),
      'max-age': z
        .string({ error: 'must be the maximum age of the replicas, such as "1h"' })
        .superRefine(refineWith(parseMaxAge)),
    })
    .nullish(),
  shared: z.array(z.string()).nullish(),
  /** The cron jobs. See `parseCronJobs`. */
  cron: cronExtension.nullish(),
  /** The schedule for image updates. */
  update: updateExtension.nullish(),
  /** Whether new commits are deployed automatically. See `parseFollowOptions`. */
  follow: followExtension.optional(),
  /** The backup settings. See `parseBackupSettings`. */
  backup: backupExtension.nullish(),
  /** The service in whose container a tenant's scripts run. See `findScriptService`. */
  scripts: z.string().nullish(),
});

/**
 * Returns the short names of the volumes in `x-covey.shared`, which other apps may also write to.
 * Returns an empty list if `x-covey` is invalid.
 */
export function declaredSharedVolumes(xCovey: unknown): string[] {
  return extension.safeParse(xCovey).data?.shared ?? [];
}

/**
 * Returns the cron jobs, the update schedule and the follow options. All of them are empty if
 * `x-covey` is invalid.
 */
export function declaredAutomation(xCovey: unknown) {
  const { cron, update, follow } = extension.safeParse(xCovey).data ?? {};
  return { cron: cron ?? {}, update: update ?? null, follow: parseFollowOptions(follow) };
}

/** Returns `x-covey.backup`, or undefined if it is missing or `x-covey` is invalid. */
export function declaredBackup(xCovey: unknown): z.output<typeof backupExtension> | undefined {
  return extension.safeParse(xCovey).data?.backup ?? undefined;
}

/** Validates all of `x-covey`. Returns its failover settings, or one line for each problem. */
export function parseTakeover(xCovey: unknown): { takeover: Takeover | null; problems: string[] } {
  if (xCovey === undefined || xCovey === null) return { takeover: null, problems: [] };
  const parsed = extension.safeParse(xCovey);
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

function parseDelay(text: string): number {
  const after = parseInterval(text);
  if (after >= MIN_FAILOVER_DELAY_MS) return after;
  throw new CoveyError(
    'invalid',
    `The delay ${text} is too short: use at least ${formatDuration(MIN_FAILOVER_DELAY_MS)}.`,
  );
}

function parseMaxAge(text: string): number {
  const age = parseInterval(text);
  if (age > 0) return age;
  throw new CoveyError(
    'invalid',
    '"off" is not a valid age: to disable automatic failover, remove `takeover`.',
  );
}

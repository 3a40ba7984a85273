import { z } from 'zod';
import { formatDuration, parseInterval, parseRetention } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { commandExtension, resolveCommand } from './cron.ts';
import { refineWith } from './refine.ts';

const commandSchema = z.looseObject({ service: z.string(), command: z.array(z.string()) });

/** An app's backup settings as stored in its record. Missing settings use the cluster's values. */
export const backupSchema = z.looseObject({
  /** The interval between backups, or `off` for manual backups only. */
  every: z.string().superRefine(refineWith(parseBackupInterval)).nullish(),
  /** The retention pattern, in the same format as for snapshots. */
  keep: z.string().superRefine(refineWith(parseRetention)).nullish(),
  /** Exclusions. Each is the full name of a volume, optionally followed by `/` and a path in it. */
  exclude: z.array(z.string()).nullish(),
  /** Runs in a container of the app before the snapshots are taken. */
  before: commandSchema.nullish(),
  /** Cleans up after `before`. It also runs if the backup fails. */
  after: commandSchema.nullish(),
});

export type AppBackupSettings = z.output<typeof backupSchema>;

/** The lower limit exists because all apps share the node's bandwidth and the backup store. */
const MIN_INTERVAL_MS = 10 * 60_000;

const command = z.strictObject({ service: z.string().optional(), command: commandExtension });

/** The schema of `x-covey.backup` in the compose file. */
export const backupExtension = z.strictObject({
  every: backupSchema.shape.every.describe('The interval between backups, or "off".'),
  keep: backupSchema.shape.keep.describe('The retention pattern, such as "1d:1w:4w".'),
  exclude: z.array(z.string()).nullish().describe('Volumes, or paths in them, to omit from backups.'),
  before: command.nullish().describe('A command that runs before the snapshots are taken.'),
  after: command.nullish().describe('A command that cleans up after `before`.'),
});

/** A relative path. restic treats `*`, `?` and `**` in it as wildcards. */
const PATH = /^[^/\\\p{Cc}]+(\/[^/\\\p{Cc}]+)*$/u;

/** Returns the backup settings that a compose file declares, and one line for each problem. */
export function parseBackupSettings(
  declared: z.output<typeof backupExtension> | undefined,
  services: readonly string[],
  volumes: readonly { short: string; full: string; replicated: boolean }[],
): { backup: AppBackupSettings | null; problems: string[] } {
  if (declared === undefined) return { backup: null, problems: [] };
  const { every, keep, exclude, before, after } = declared;
  const problems: string[] = [];
  const exclusions = (exclude ?? []).flatMap((each) => {
    const [short = '', ...path] = each.split('/');
    const volume = volumes.find((one) => one.short === short);
    const isPath =
      path.length === 0 || (PATH.test(path.join('/')) && !path.some((part) => /^\.+$/.test(part)));
    if (volume === undefined)
      problems.push(`x-covey: backup.exclude: ${each}: the compose file has no non-external volume ${short}`);
    else if (!isPath)
      problems.push(
        `x-covey: backup.exclude: ${each} is not a valid path in a volume (example: ${short}/cache/tmp)`,
      );
    return volume ? [[volume.full, ...path].join('/')] : [];
  });
  const commandOf = (name: string, hook: typeof before) =>
    hook && resolveCommand(`backup.${name}`, hook, services, problems);
  const commands = { before: commandOf('before', before), after: commandOf('after', after) };
  if (after && !before) problems.push('x-covey: backup.after: requires a `before` command');
  if (before && !volumes.some(({ full, replicated }) => replicated && !exclusions.includes(full)))
    problems.push(
      'x-covey: backup.before: the backups include no volume of the app, so the files that the command writes would not be backed up',
    );
  return {
    backup: {
      ...(every && { every }),
      ...(keep && { keep }),
      ...(exclusions.length > 0 && { exclude: exclusions }),
      ...(commands.before && { before: commands.before }),
      ...(commands.after && { after: commands.after }),
    },
    problems,
  };
}

interface RecordFields {
  volumes: readonly string[];
  backup?: AppBackupSettings | null | undefined;
}

/** Returns the full names of the volumes that the app's backups include. */
export const volumesBackedUp = ({ volumes, backup }: RecordFields): string[] =>
  volumes.filter((volume) => !backup?.exclude?.includes(volume));

/** Returns the paths excluded from those volumes. Each starts with its volume's full name. */
export const excludedBackupPaths = ({ backup }: Pick<RecordFields, 'backup'>): string[] =>
  (backup?.exclude ?? []).filter((each) => each.includes('/'));

/**
 * Returns the interval between an app's scheduled backups in milliseconds, or 0 if it has only
 * manual backups.
 * @param every the cluster's interval; 0 disables scheduled backups for all apps
 */
export function backupIntervalMs({ backup }: Pick<RecordFields, 'backup'>, every: number): number {
  return every === 0 || !backup?.every ? every : parseInterval(backup.every);
}

function parseBackupInterval(text: string): number {
  const every = parseInterval(text);
  if (every === 0 || every >= MIN_INTERVAL_MS) return every;
  throw new CoveyError(
    'invalid',
    `The interval ${text} is too short: use at least ${formatDuration(MIN_INTERVAL_MS)}, or "off".`,
  );
}

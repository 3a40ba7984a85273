import { z } from 'zod';
import { formatDuration, parseInterval, parseRetention } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { commandExtension, wordsOf } from './cron.ts';
import { told } from './told.ts';

const commandSchema = z.looseObject({ service: z.string(), command: z.array(z.string()) });

/** How an app wants to be backed up, as the record keeps it. What it lacks goes by the cluster. */
export const backupSchema = z.looseObject({
  /** Between two backups, as an interval; `off`: only by hand. */
  every: z.string().superRefine(told(readEvery)).nullish(),
  /** Which backups stay, as a pattern like that of snapshots. */
  keep: z.string().superRefine(told(parseRetention)).nullish(),
  /** What is left out: the full name of a volume, or with `/` a path in it. */
  exclude: z.array(z.string()).nullish(),
  /** Runs in a container of the app before the snapshots are made. */
  before: commandSchema.nullish(),
  /** Ends what `before` began, also where the backup fails. */
  after: commandSchema.nullish(),
});

export type BackupWishes = z.output<typeof backupSchema>;

/** In milliseconds: an app's backups share the node's line and the store with those of others. */
const SHORTEST = 10 * 60_000;

const command = z.strictObject({ service: z.string().optional(), command: commandExtension });

/** As `x-covey: { backup: … }` of the compose file says it. */
export const backupExtension = z.strictObject({
  every: z.string().superRefine(told(readEvery)).nullish(),
  keep: z.string().superRefine(told(parseRetention)).nullish(),
  exclude: z.array(z.string()).nullish(),
  before: command.nullish(),
  after: command.nullish(),
});

/** By restic's rules `*`, `?` and `**` stand for others. */
const PATH = /^[^/\\\p{Cc}]+(\/[^/\\\p{Cc}]+)*$/u;

/** What a compose file says of its backups, and what is wrong with it, one line each. */
export function backupOf(
  declared: z.output<typeof backupExtension> | undefined,
  services: readonly string[],
  volumes: readonly { short: string; full: string; replicated: boolean }[],
): { backup: BackupWishes | null; problems: string[] } {
  if (declared === undefined) return { backup: null, problems: [] };
  const { every, keep, exclude, before, after } = declared;
  const problems: string[] = [];
  const found = (exclude ?? []).flatMap((each) => {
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
  const commandOf = (name: string, given: typeof before) => {
    if (!given) return undefined;
    const service = given.service ?? services[0] ?? '';
    if (given.service === undefined && services.length > 1)
      problems.push(
        `x-covey: backup.${name}: \`service\` is required and must be one of ${services.join(', ')}`,
      );
    if (given.service !== undefined && !services.includes(service))
      problems.push(`x-covey: backup.${name}: the compose file has no service ${service}`);
    return { service, command: wordsOf(given.command) };
  };
  const commands = { before: commandOf('before', before), after: commandOf('after', after) };
  if (after && !before) problems.push('x-covey: backup.after: requires a `before` command');
  if (before && !volumes.some(({ full, replicated }) => replicated && !found.includes(full)))
    problems.push(
      'x-covey: backup.before: the backups include no volume of the app, so the files that the command writes would not be backed up',
    );
  return {
    backup: {
      ...(every && { every }),
      ...(keep && { keep }),
      ...(found.length > 0 && { exclude: found }),
      ...(commands.before && { before: commands.before }),
      ...(commands.after && { after: commands.after }),
    },
    problems,
  };
}

interface Recorded {
  volumes: readonly string[];
  backup?: BackupWishes | null | undefined;
}

/** Full names of the volumes that go into the backups of an app. */
export const volumesBackedUp = ({ volumes, backup }: Recorded): string[] =>
  volumes.filter((volume) => !backup?.exclude?.includes(volume));

/** What is left out of these: each with the full name of its volume. */
export const pathsLeftOut = ({ backup }: Pick<Recorded, 'backup'>): string[] =>
  (backup?.exclude ?? []).filter((each) => each.includes('/'));

/**
 * Between two backups of an app by the clock, in milliseconds; 0: only by hand.
 * @param every the same of the cluster, whose 0 counts for all apps
 */
export function backupEvery({ backup }: Pick<Recorded, 'backup'>, every: number): number {
  return every === 0 || !backup?.every ? every : parseInterval(backup.every);
}

function readEvery(text: string): number {
  const every = parseInterval(text);
  if (every === 0 || every >= SHORTEST) return every;
  throw new CoveyError(
    'invalid',
    `The interval ${text} is too short: use at least ${formatDuration(SHORTEST)}, or "off".`,
  );
}

import { Cron } from 'croner';
import { z } from 'zod';
import { parseInterval } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { refineWith } from './refine.ts';

/** A cron job as stored in the record. */
export const cronSchema = z.looseObject({
  name: z.string(),
  schedule: z.string(),
  /** The IANA name of the schedule's time zone. */
  timezone: z.string(),
  service: z.string(),
  command: z.array(z.string()),
});

export type CronJob = z.output<typeof cronSchema>;

/** The limit per app. All jobs that are due start at the same time. */
const MAX_JOBS = 20;

const COMMAND_ERROR = 'must be a shell command or a list of arguments';

const scheduleFields = {
  schedule: z
    .string({ error: 'must be a cron expression, such as "*/15 * * * *"' })
    .superRefine(refineWith(assertSchedule))
    .describe('A cron expression with five fields, such as "*/15 * * * *".'),
  timezone: z
    .string()
    .superRefine(refineWith(assertTimezone))
    .default('UTC')
    .describe('The IANA time zone of the schedule.'),
};

/** The schedule for image updates: `x-covey.update` in the compose file, and its stored form. */
export const updateExtension = z.strictObject({
  ...scheduleFields,
  'min-age': z
    .string({ error: 'must be an interval, such as "3d"' })
    .superRefine(refineWith(parseInterval))
    .optional()
    .describe('The time for which a newer image waits before it is deployed, such as "3d".'),
  rehearse: z.boolean().optional().describe('Whether each update is rehearsed first.'),
});
export const updateSchema = z.looseObject({
  schedule: z.string(),
  timezone: z.string(),
  min_age: z.string().optional(),
  rehearse: z.boolean().optional(),
});

/** Converts `x-covey.update` to its stored form. */
export const updateOf = ({ 'min-age': minAge, ...others }: z.output<typeof updateExtension>) => ({
  ...others,
  ...(minAge && { min_age: minAge }),
});

/** A command to run in a container: a line for its `sh`, or a list of arguments. */
export const commandExtension = z.union(
  [z.string().min(1, { error: COMMAND_ERROR }), z.array(z.string()).min(1, { error: COMMAND_ERROR })],
  { error: COMMAND_ERROR },
);

/** Returns the service and the arguments of the command at `path` in `x-covey`, and adds its problems. */
export function resolveCommand(
  path: string,
  { service: chosen, command }: { service?: string | undefined; command: z.output<typeof commandExtension> },
  services: readonly string[],
  problems: string[],
): { service: string; command: string[] } {
  if (chosen === undefined && services.length > 1)
    problems.push(`x-covey: ${path}: \`service\` is required and must be one of ${services.join(', ')}`);
  if (chosen !== undefined && !services.includes(chosen))
    problems.push(`x-covey: ${path}: the compose file has no service ${chosen}`);
  const argv = typeof command === 'string' ? ['sh', '-c', command] : command;
  return { service: chosen ?? services[0] ?? '', command: argv };
}

/** The schema of `x-covey.cron` in the compose file, which maps names to jobs. */
export const cronExtension = z.record(
  z.string(),
  z.strictObject({
    ...scheduleFields,
    service: z.string().optional().describe('The service whose container runs the command.'),
    command: commandExtension.describe('A shell command, or a list of arguments.'),
  }),
);

/** Returns the cron jobs that a compose file declares, and one line for each problem. */
export function parseCronJobs(
  declared: z.output<typeof cronExtension>,
  services: readonly string[],
): { cron: CronJob[]; problems: string[] } {
  const problems: string[] = [];
  if (Object.keys(declared).length > MAX_JOBS)
    problems.push(`x-covey: cron: an app can have at most ${MAX_JOBS} cron jobs`);
  const cron = Object.entries(declared).map(([name, { service, command, ...times }]) => {
    if (!/^[\w.-]{1,40}$/.test(name))
      problems.push(
        `x-covey: cron.${name}: the name must consist of at most 40 letters, digits, ".", "_" and "-"`,
      );
    return { name, ...times, ...resolveCommand(`cron.${name}`, { service, command }, services, problems) };
  });
  return { cron, problems };
}

/** Returns the time of the next run after `from`. Both are unix milliseconds. */
export function nextRun(
  { schedule, timezone }: Pick<CronJob, 'schedule' | 'timezone'>,
  from: number,
): number {
  return createCron(schedule, timezone).nextRun(new Date(from))?.getTime() ?? Number.POSITIVE_INFINITY;
}

const createCron = (schedule: string, timezone?: string) =>
  new Cron(schedule, { mode: '5-part', paused: true, ...(timezone && { timezone }) });

/** @throws CoveyError `invalid` */
export function assertSchedule(text: string): void {
  let next: Date | null;
  try {
    next = createCron(text).nextRun();
  } catch (cause) {
    const message = `"${text}" is not a valid cron expression: use five fields (minute, hour, day, month, weekday), such as "30 3 * * 1-5".`;
    throw new CoveyError('invalid', message, { cause });
  }
  if (next === null) throw new CoveyError('invalid', `The schedule "${text}" never matches a date.`);
}

/** @throws CoveyError `invalid` */
export function assertTimezone(text: string): void {
  try {
    new Intl.DateTimeFormat('en', { timeZone: text });
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      `"${text}" is not a valid time zone: use a name such as "Europe/Paris".`,
      { cause },
    );
  }
}

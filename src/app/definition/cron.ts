import { Cron } from 'croner';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { told } from './told.ts';

/** A command that runs by the clock, as the record keeps it. */
export const cronSchema = z.looseObject({
  name: z.string(),
  schedule: z.string(),
  /** IANA's name of the time zone that the schedule means. */
  timezone: z.string(),
  service: z.string(),
  command: z.array(z.string()),
});

export type CronCommand = z.output<typeof cronSchema>;

/** Of an app: all that are due begin at once. */
const MOST = 20;

const COMMAND = 'must be a shell command or a list of arguments';

const when = {
  schedule: z
    .string({ error: 'must be a cron expression, such as "*/15 * * * *"' })
    .superRefine(told(readSchedule)),
  timezone: z.string().superRefine(told(readTimezone)).default('UTC'),
};

/** As `x-covey: { update: … }` says when an app takes newer images, and as the record keeps it. */
export const updateExtension = z.strictObject(when);
export const updateSchema = z.looseObject({ schedule: z.string(), timezone: z.string() });

/** What runs in a container: a line for its `sh`, or words. */
export const commandExtension = z.union(
  [z.string().min(1, { error: COMMAND }), z.array(z.string()).min(1, { error: COMMAND })],
  { error: COMMAND },
);

export const wordsOf = (command: z.output<typeof commandExtension>): string[] =>
  typeof command === 'string' ? ['sh', '-c', command] : command;

/** As `x-covey: { cron: { NAME: … } }` of the compose file says it. */
export const cronExtension = z.record(
  z.string(),
  z.strictObject({
    ...when,
    service: z.string().optional(),
    command: commandExtension,
  }),
);

/** The commands of a compose file, and what is wrong with them, one line each. */
export function cronOf(
  declared: z.output<typeof cronExtension>,
  services: readonly string[],
): { cron: CronCommand[]; problems: string[] } {
  const problems: string[] = [];
  if (Object.keys(declared).length > MOST)
    problems.push(`x-covey: cron: an app can have at most ${MOST} cron jobs`);
  const cron = Object.entries(declared).map(([name, { service: chosen, command, ...times }]) => {
    const service = chosen ?? services[0] ?? '';
    if (!/^[\w.-]{1,40}$/.test(name))
      problems.push(
        `x-covey: cron.${name}: the name must consist of at most 40 letters, digits, ".", "_" and "-"`,
      );
    if (chosen === undefined && services.length > 1)
      problems.push(
        `x-covey: cron.${name}: \`service\` is required and must be one of ${services.join(', ')}`,
      );
    if (chosen !== undefined && !services.includes(chosen))
      problems.push(`x-covey: cron.${name}: the compose file has no service ${chosen}`);
    return { name, ...times, service, command: wordsOf(command) };
  });
  return { cron, problems };
}

/** When it runs next after `from`, both in unix milliseconds. */
export function nextRun({ schedule, timezone }: z.output<typeof updateSchema>, from: number): number {
  return clock(schedule, timezone).nextRun(new Date(from))?.getTime() ?? Number.POSITIVE_INFINITY;
}

const clock = (schedule: string, timezone?: string) =>
  new Cron(schedule, { mode: '5-part', paused: true, ...(timezone && { timezone }) });

function readSchedule(text: string): void {
  let next: Date | null;
  try {
    next = clock(text).nextRun();
  } catch (cause) {
    const message = `"${text}" is not a valid cron expression: use five fields (minute, hour, day, month, weekday), such as "30 3 * * 1-5".`;
    throw new CoveyError('invalid', message, { cause });
  }
  if (next === null) throw new CoveyError('invalid', `The schedule "${text}" never matches a date.`);
}

function readTimezone(text: string): void {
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

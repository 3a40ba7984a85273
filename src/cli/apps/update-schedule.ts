import { randomUUID } from 'node:crypto';
import { type Command, Option } from 'commander';
import { CoveyError } from '../../lib/errors.ts';
import { updateScheduleText } from '../../lib/update-schedule-text.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { runConfiguration } from '../configure.ts';
import { print, sanitizeLine } from '../output.ts';
import type { CliSession } from '../session.ts';

interface UpdateScheduleOptions {
  schedule?: string;
  zone?: string;
  minAge?: string;
  rehearseFirst?: string;
  asDeclared?: boolean;
  requestId?: string;
}

const scheduleOptions = (): Option[] => [
  new Option('--schedule <cron>', 'update on this schedule, such as "30 3 * * 1", or `off`'),
  new Option(
    '--zone <name>',
    "set the time zone of `--schedule`, such as Europe/Berlin (default: this machine's)",
  ),
  new Option(
    '--min-age <time>',
    'let scheduled updates wait until an image is this old, such as 3d, or `off`',
  ),
  new Option('--rehearse-first <state>', 'rehearse each scheduled update').choices(['on', 'off']),
  new Option('--as-declared', 'use only the `x-covey.update` settings from the compose file'),
];

/** Adds the options that change the schedule to `covey app update`. */
export function addUpdateScheduleFlags(command: Command): Command {
  for (const option of scheduleOptions()) command.addOption(option.conflicts(['rehearse', 'keep']));
  return command;
}

export const changesUpdateSchedule = (options: UpdateScheduleOptions): boolean =>
  scheduleOptions().some((option) => option.attributeName() in options);

export async function scheduleUpdates(
  name: string,
  options: UpdateScheduleOptions,
  command: Command,
): Promise<void> {
  const { schedule, minAge, rehearseFirst: rehearse, asDeclared } = options;
  // The peer reads an empty value as "unchanged", which would hide an unset variable in a script.
  if ([schedule, options.zone, minAge].includes(''))
    throw new CoveyError('invalid', '`--schedule`, `--zone` and `--min-age` must not be empty.');
  const setsTimes = schedule !== undefined && schedule !== 'off';
  const zone = options.zone ?? (setsTimes ? Intl.DateTimeFormat().resolvedOptions().timeZone : '');
  const requestId = options.requestId || randomUUID();
  const fields = { schedule, zone, minAge, rehearse, asDeclared, requestId };
  await runConfiguration(command, name, clusterMethods.ScheduleUpdates, () => fields, printSchedule);
}

async function printSchedule({ connection, signal }: CliSession, app: string): Promise<void> {
  const updates = (await connection.call(clusterMethods.App, { app }, { signal })).app?.updates;
  print(updates ? `Updates run ${sanitizeLine(updateScheduleText(updates))}.` : 'Scheduled updates are off.');
}

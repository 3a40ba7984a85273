import { clusterMethods } from '../../rpc/proto.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { type ImportContext, importSourceOf } from './context.ts';
import type { Downtime } from './transfer/cutover.ts';
import { secondsText } from './transfer/progress.ts';

export interface ImportResult {
  app: string;
  /** Absent for a rehearsal, and if an earlier command has finished the import. */
  downtime?: Downtime;
  sentBytes: number;
  /** False if the data was copied from a running app. */
  isConsistent: boolean;
  /** The old containers that were killed because they did not stop in time. */
  killed: readonly string[];
  restartCommand: string;
}

const URL_TIMEOUT_MS = 5_000;

/** Prints the outcome of an import, and the next steps. */
export async function reportImport(context: ImportContext, result: ImportResult): Promise<void> {
  const { session, flags } = context;
  const { app, downtime, sentBytes, isConsistent, killed, restartCommand } = result;
  const { urls } = await session.connection
    .call(clusterMethods.Settings, { app }, { signal: AbortSignal.timeout(URL_TIMEOUT_MS) })
    // The import has succeeded, so this must not fail the command.
    .catch(() => ({ urls: undefined }));
  const rehearsal = flags.rehearse ?? false;
  if (session.json) {
    const imported = {
      app,
      source: importSourceOf(context),
      rehearsal,
      consistent: isConsistent,
      urls: urls ?? [],
      sentBytes,
      downtime: downtime ?? null,
      killed,
      restartCommand: rehearsal ? null : restartCommand,
    };
    printJson({ imported });
    return;
  }
  const addresses =
    urls?.length === 0
      ? [`${app} has no domain. Add one with \`covey domain add ${app} HOST\`.`]
      : (urls ?? []);
  const lines = rehearsal ? rehearsalLines(context, result) : importLines(context, result);
  for (const line of ['', ...lines, ...addresses]) print(sanitizeLine(line));
}

function importLines(
  { host }: ImportContext,
  { app, downtime, killed, restartCommand }: ImportResult,
): string[] {
  const headline = downtime
    ? `Imported ${app}. It was down for ${secondsText(downtime.downtimeMs)}: stop ${secondsText(downtime.stopMs)}, copy ${secondsText(downtime.copyMs)}, start ${secondsText(downtime.startMs)}.`
    : `${app} has already been imported.`;
  return [
    headline,
    ...killed.map(
      (name) =>
        `The container ${name} did not stop in time and was killed. Check the app's log for a recovery.`,
    ),
    `Point the app's DNS records at the cluster's nodes. Clients that still reach ${host.name} get no response.`,
    'The old containers are stopped and their restart policies are off. Nothing was deleted. Disable any systemd unit or cron job that starts them.',
    `To go back, run \`covey stop ${app}\` and then \`${restartCommand}\`. Writes made in the cluster are not copied back.`,
  ];
}

function rehearsalLines({ host }: ImportContext, { app, isConsistent }: ImportResult): string[] {
  return [
    `${app} is a copy of the app, which still runs on ${host.name}.`,
    ...(isConsistent ? [] : [INCONSISTENT_COPY]),
    `Remove the copy with \`covey app destroy ${app}\`. For the real import, omit \`--rehearse\` and the flags that were meant for the copy.`,
  ];
}

export const INCONSISTENT_COPY =
  'The data was copied while the original was running, so a database in the copy may be corrupt. `--pause` makes a consistent copy. A real import is always consistent.';

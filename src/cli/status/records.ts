import { Argument, Command } from 'commander';
import type { DisputedRecord__Output as DisputedRecord } from '../../generated/covey/v1/DisputedRecord.ts';
import type { RecordSummary__Output as RecordSummary } from '../../generated/covey/v1/RecordSummary.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { type AppLookup, resolveAppName } from '../names/resolve.ts';
import { assertCanConfirm, type ConfirmationOptions, shouldProceed } from '../operate.ts';
import { PLAN_HELP, YES_HELP } from '../options.ts';
import { formatDeployTime, formatTable, print, printJson, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';

type Resolution = 'restore' | 'accept';

const help = `
A conflict occurs if Consul loses records or is restored from an older backup.
The nodes use the last known records until you resolve it:

- \`restore\` writes the last known records back to Consul and changes nothing
  else. A deploy also restores the app's record first.
- \`accept\` applies the records in Consul, which can delete data. Each app runs
  on the node that its record names, with the data on that node, and is removed
  from the node that ran it before. covey rejects this if the named node has
  neither a volume nor a snapshot of it. If Consul has no record of an app,
  covey stops managing the app and leaves its containers and data in place.

Examples:
  covey cluster records
  covey cluster records restore
  covey cluster records accept shop --plan`;

export function recordsCommand(): Command {
  return new Command('records')
    .description("show and resolve conflicts in Consul's app records")
    .addArgument(new Argument('[action]', 'how to resolve the conflicts').choices(['restore', 'accept']))
    .argument('[app...]', 'full or short names of the apps (default: all apps with a conflict)')
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP)
    .addHelpText('after', help)
    .action(
      async (
        resolution: Resolution | undefined,
        typed: string[],
        options: ConfirmationOptions,
        command: Command,
      ) => {
        const { plan = false, yes = false } = options;
        if (resolution !== undefined) assertCanConfirm({ plan, yes });
        await withPeer(command, async (session) => {
          const { connection, signal, json } = session;
          const conflicts = await connection.call(clusterMethods.Records, {}, { signal });
          const lookup: AppLookup = { include: async () => conflicts.records.map(({ app }) => app) };
          const apps = await Promise.all(typed.map((name) => resolveAppName(name, session, lookup)));
          const selected = conflicts.records.filter(({ app }) => apps.length === 0 || apps.includes(app));
          if (resolution === undefined) {
            if (json) printJson(conflicts);
            else print(conflictsTable(conflicts.records));
            if (conflicts.records.length > 0) process.exitCode = EXIT_PROBLEMS;
            return;
          }
          // Send the names that the user typed, so that the peer reports any app without a conflict.
          const names = apps.length === 0 ? selected.map(({ app }) => app) : apps;
          const isPlan = plan || !yes || names.length === 0;
          if (isPlan && json) printJson({ way: resolution, records: selected });
          else if (isPlan)
            print(
              [
                conflictsTable(selected),
                ...selected.map((each) => sanitizeLine(describeResolution(resolution, each))),
              ].join('\n'),
            );
          const question =
            resolution === 'restore'
              ? 'Write the last known records back to Consul?'
              : 'Accept the records in Consul?';
          if (names.length === 0 || !(await shouldProceed(options, question, session))) return;
          const resolved = await connection.call(
            clusterMethods.SettleRecords,
            { apps: names, accept: resolution === 'accept' },
            { signal },
          );
          if (json) printJson(resolved);
          else
            for (const { app } of resolved.records)
              print(`${sanitizeLine(app)}: ${resolution === 'restore' ? 'record restored' : 'accepted'}`);
        });
      },
    );
}

function conflictsTable(all: readonly DisputedRecord[]): string {
  const rows = all.map(({ app, known: lastKnown, consul }) => [
    app,
    summaryText(lastKnown),
    summaryText(consul),
  ]);
  return formatTable(['APP', 'COUNTS', 'IN CONSUL'], rows, 'No record conflicts.');
}

function summaryText(summary: RecordSummary | null): string {
  if (summary === null) return 'no record';
  const { master, slave, commit, deployDate } = summary;
  const placement = slave === '' ? master : `${master}, replica ${slave}`;
  return [placement, commit.slice(0, 8), formatDeployTime(deployDate)]
    .filter((part) => part !== '')
    .join(', ');
}

export function describeResolution(resolution: Resolution, record: DisputedRecord): string {
  const { app, known: lastKnown, consul, volumes, volumesProblem } = record;
  if (resolution === 'restore')
    return `${app}: The last known record will be written to Consul. The app keeps running unchanged.`;
  if (consul === null)
    return `${app}: covey will stop managing the app and serving its sites. Its containers and data stay in place.`;
  if (lastKnown === null || lastKnown.master === consul.master)
    return `${app}: The older record will apply, including its sites. ${consul.master} will run its own copy of that release.`;
  const { master } = consul;
  if (volumesProblem !== '')
    return `${app}: Cannot check which of its data is on ${master}: ${volumesProblem}`;
  const absent = volumes.filter(({ live }) => !live);
  const missing = absent.filter(({ newest }) => newest === '');
  if (missing.length > 0)
    return `${app}: Cannot accept the record, because ${master} has neither the live data nor a snapshot of ${volumeList(missing)}. To move the data there, run \`covey cluster records restore ${app}\`, then \`covey move ${app} --to ${master} --same-commit\`.`;
  const removalNote = `${lastKnown.master} will remove its copy of the app, and data that is not replicated will be lost.`;
  if (absent.length === 0)
    return `${app}: The app will run on ${master} with the data on that node. ${removalNote}`;
  const volumeFlags =
    absent.length === volumes.length ? '' : absent.map((each) => ` --volume ${each.volume}`).join('');
  const snapshotNames = absent.map(({ newest }) => newest).join(', ');
  return `${app}: The app will be down until you run \`covey snapshot restore ${app}${volumeFlags}\`, because ${master} has only snapshots of ${volumeList(absent)} (${snapshotNames}). ${removalNote}`;
}

const volumeList = (volumes: DisputedRecord['volumes']) =>
  `${volumes.length === 1 ? 'volume' : 'volumes'} ${volumes.map(({ volume }) => volume).join(', ')}`;

import { Command, Option } from 'commander';
import { shellQuote } from '../../lib/shell-quote.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { appsInBackups, findDeployedApp, resolveAppName } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP, collectRepeatedOption } from '../options.ts';
import { formatUtcTime, print, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';
import {
  addSiteAccessFlags,
  printSiteLogin,
  readSiteAccess,
  type SiteAccessFlags,
} from '../up/site-access.ts';
import { expandSnapshotTitles } from '../volumes/snapshot-titles.ts';
import { printPreview } from './preview-summary.ts';

const help = `
Starts a copy of the app with the data, the code and the variables of that time,
from its snapshots or a backup. The copy is private, has no outbound network,
and is removed after a day. The app itself keeps running and is not changed.

Use the copy like any app: in the browser, or with \`covey exec\`, \`covey cp\`,
\`covey port-forward\` and \`covey logs\`.

Examples:
  covey app open shop --at 2h
  covey app open shop --at 2026-03-01T09:15 --for 7d --password
  covey app open shop --snapshot before-upgrade`;

interface Options extends SiteAccessFlags {
  at?: string;
  snapshot?: string[];
  fromBackup?: boolean;
  for?: string;
  master?: string;
}

export function openCommand(): Command {
  const command = new Command('open')
    .description('start a private copy of an app as it was at an earlier time')
    .argument('<app>', `${APP_HELP}; it may be a destroyed app with a backup`)
    .option('--at <time>', 'use the newest data at or before this time (UTC by default) or age, such as 2h')
    .addOption(
      new Option(
        '--snapshot <name>',
        'use the snapshots with this name, or one from `covey snapshot list` (repeatable)',
      )
        .argParser(collectRepeatedOption)
        .conflicts(['at', 'fromBackup']),
    )
    .option('--from-backup', 'use a backup, even if a snapshot is closer to the time')
    .option('--for <time>', 'remove the copy after this time, such as 2h or 7d (default: 1d)')
    .option('--master <node>', 'run a copy from a backup on this node (default: the node that uploaded it)');
  return addSiteAccessFlags(command)
    .addHelpText('after', help)
    .action((typed: string, options: Options) =>
      withPeer(command, async (session) => {
        const app = await resolveAppName(typed, session, { fallback: appsInBackups });
        const hasAccessFlag = options.signIn || options.password || options.askPassword;
        const login = hasAccessFlag
          ? await readSiteAccess(options, session.signal)
          : { access: '', password: '' };
        const snapshots = await expandSnapshotTitles(session, app, options.snapshot);
        const { at, fromBackup, master, for: lifetime } = options;
        const request = { app, at, snapshots, fromBackup, master, lifetime, ...login };
        const name =
          (await runOperationOnPeer(session, clusterMethods.OpenMoment, request)).outcome?.app ?? '';
        const { trial, urls, protections } = await findDeployedApp(name, session);
        if (!session.json)
          print(
            sanitizeLine(
              await session.shorten(
                `${name} shows ${app} as it was at ${formatUtcTime(trial?.moment ?? 0)}.`,
              ),
            ),
          );
        const access = protections.find(({ site }) => site === '*')?.method ?? '';
        if (urls.length > 0) printSiteLogin({ access, password: login.password }, options, session);
        if (urls.length > 0 && access === 'sign-in' && !session.json)
          print(
            `If you have no covey user, \`covey domain protect ${shellQuote(name)}\` sets a password instead.`,
          );
        await printPreview(name, session);
      }),
    );
}

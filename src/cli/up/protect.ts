import { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP, PLAN_HELP, WAIT_HELP } from '../options.ts';
import { print } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import {
  addSiteAccessFlags,
  printSiteLogin,
  type RequestedSiteAccess,
  readSiteAccess,
  type SiteAccessFlags,
} from './site-access.ts';

const protectHelp = `
Without a site, protects all sites of the app, including those added later.
Without a flag, generates a password. Running the command again replaces the
password and ends all sessions. No container is restarted.

Examples:
  covey domain protect shop
  covey domain protect shop staging.example.com --sign-in
  covey domain protect shop shop.example.com/admin --ask-password`;

const unprotectHelp = `
Examples:
  covey domain unprotect shop
  covey domain unprotect shop staging.example.com`;

interface Options extends SiteAccessFlags {
  plan?: boolean;
  wait?: boolean;
}

function siteCommand(name: string): Command {
  return new Command(name)
    .argument('<app>', APP_HELP)
    .argument('[site]', 'one site, as HOST[/PATH] (default: all sites of the app)')
    .option('--plan', PLAN_HELP)
    .option('--wait', WAIT_HELP);
}

export function protectCommand(): Command {
  return addSiteAccessFlags(siteCommand('protect'))
    .description("require a password or covey's sign-in for an app's sites")
    .addHelpText('after', protectHelp)
    .action(async (name: string, site: string | undefined, options: Options, command: Command) => {
      await withPeer(command, async (session) => {
        const app = await resolveAppName(name, session);
        const requested = await readSiteAccess(options, session.signal);
        await changeAccess(session, { app, site, requested }, options);
        if (options.plan) return;
        printSiteLogin(requested, options, session);
        if (!session.json) print('The protection covers sites only, not the ports that the app publishes.');
      });
    });
}

export function unprotectCommand(): Command {
  return siteCommand('unprotect')
    .description("make an app's protected sites public")
    .addHelpText('after', unprotectHelp)
    .action(async (name: string, site: string | undefined, options: Options, command: Command) => {
      await withPeer(command, async (session) => {
        const app = await resolveAppName(name, session);
        await changeAccess(session, { app, site, requested: { access: 'public', password: '' } }, options);
      });
    });
}

async function changeAccess(
  session: CliSession,
  { app, site = '', requested }: { app: string; site: string | undefined; requested: RequestedSiteAccess },
  { plan = false, wait = false }: Options,
): Promise<void> {
  await runOperationOnPeer(session, clusterMethods.Protect, {
    app,
    site,
    ...requested,
    wait,
    planOnly: plan,
  });
}

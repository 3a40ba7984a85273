import { Command } from 'commander';
import { parseClientAddresses } from '../../app/client-addresses.ts';
import { parseProtectedPort, parseProtectedSite } from '../../app/protection.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { listApps, resolveAppName } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP, collectRepeatedOption, PLAN_HELP, WAIT_HELP } from '../options.ts';
import { print, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import {
  addSiteAccessFlags,
  printSiteLogin,
  protectionsText,
  type RequestedSiteAccess,
  readSiteAccess,
  type SiteAccessFlags,
} from './site-access.ts';

const protectHelp = `
Without a site, protects all sites of the app, including those added later.
Without a flag, generates a password. With only \`--from\`, rejects all other
clients. Running the command again replaces the addresses and the password, and
ends all sessions. No container is restarted.

Examples:
  covey domain protect shop
  covey domain protect shop staging.example.com --sign-in
  covey domain protect shop shop.example.com/admin --ask-password
  covey domain protect wiki --from 100.64.0.0/10
  covey domain protect wiki --from office --sign-in
  covey domain protect shop 5432 --from office`;

const unprotectHelp = `
Without a site, makes all sites public. A port stays protected unless named.

Examples:
  covey domain unprotect shop
  covey domain unprotect shop staging.example.com
  covey domain unprotect shop 5432`;

interface Options extends SiteAccessFlags {
  from?: string[];
  plan?: boolean;
  wait?: boolean;
}

/** `site` may be a port number. */
interface AccessChange extends RequestedSiteAccess {
  app: string;
  site: string;
  from?: string[];
}

const ONLY_ADDRESSES: RequestedSiteAccess = { access: 'addresses', password: '' };

function siteCommand(name: string): Command {
  return new Command(name)
    .argument('<app>', APP_HELP)
    .argument('[site]', 'one site as HOST[/PATH], or a TCP port (default: all sites of the app)')
    .option('--plan', PLAN_HELP)
    .option('--wait', WAIT_HELP);
}

export function protectCommand(): Command {
  return addSiteAccessFlags(siteCommand('protect'))
    .option(
      '--from <address>',
      'admit this address, network (CIDR) or address list without a password (repeatable)',
      collectRepeatedOption,
    )
    .description("restrict an app's sites or ports to some addresses, a password or covey's sign-in")
    .addHelpText('after', protectHelp)
    .action(async (name: string, typed: string | undefined, options: Options, command: Command) => {
      const site = typed ?? '';
      const from = parseClientAddresses(options.from ?? []);
      const hasLogin =
        from.length === 0 || Boolean(options.signIn || options.password || options.askPassword);
      const isPort = parseProtectedPort(site) !== undefined;
      if (site !== '' && !isPort) parseProtectedSite(site);
      if (isPort && hasLogin)
        command.error('error: a port needs `--from`, and cannot have a password or the sign-in');
      await withPeer(command, async (session) => {
        const app = await resolveAppName(name, session);
        const requested = hasLogin ? await readSiteAccess(options, session.signal) : ONLY_ADDRESSES;
        await changeAccess(session, { app, site, from, ...requested }, options);
        if (options.plan) return;
        if (from.length > 0 && !session.json)
          print(
            hasLogin
              ? `Clients other than ${from.join(', ')} must sign in:`
              : `Only these clients are admitted: ${from.join(', ')}`,
          );
        if (hasLogin) printSiteLogin(requested, options, session);
        if (session.json) return;
        print(
          isPort
            ? 'Connections that are already open are not closed.'
            : 'The protection covers sites only, not the ports that the app publishes.',
        );
      });
    });
}

export function unprotectCommand(): Command {
  return siteCommand('unprotect')
    .description("make an app's protected sites, or one of its ports, public")
    .addHelpText('after', unprotectHelp)
    .action(async (name: string, site: string | undefined, options: Options, command: Command) => {
      await withPeer(command, async (session) => {
        const app = await resolveAppName(name, session);
        await changeAccess(session, { app, site: site ?? '', access: 'public', password: '' }, options);
        if (site !== undefined || options.plan || session.json) return;
        const { protections = [] } = (await listApps(session)).find((each) => each.name === app) ?? {};
        if (protections.length > 0) print(`Still protected: ${sanitizeLine(protectionsText(protections))}`);
      });
    });
}

async function changeAccess(
  session: CliSession,
  change: AccessChange,
  { plan = false, wait = false }: Options,
): Promise<void> {
  await runOperationOnPeer(session, clusterMethods.Protect, { ...change, wait, planOnly: plan });
}

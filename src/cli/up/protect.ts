import { Command, Option } from 'commander';
import { parseClientAddresses } from '../../app/client-addresses.ts';
import { parseProtectedPort, parseProtectedSite } from '../../app/protection.ts';
import { EVERY_SITE } from '../../render/protection.ts';
import { assertProtectSupported } from '../../rpc/peer-support.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { addConfigureFlags, runConfiguration } from '../configure.ts';
import { listApps, resolveAppName } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP, collectRepeatedOption } from '../options.ts';
import { print, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import {
  addSiteAccessFlags,
  printSiteLogin,
  protectionsText,
  readSiteAccess,
  type SiteAccessFlags,
} from './site-access.ts';

const protectHelp = `
Without a site, protects all sites of the app, including those added later.
A path alone applies to all of its hosts. Without a flag, generates a password.

A restriction adds to the existing ones: a client must satisfy the other part of
the site's rule, and the rules of wider sites. New addresses replace the rule's
addresses. A new password or \`--sign-in\` replaces its credentials, and ends its
sessions. No container is restarted.

Examples:
  covey domain protect shop
  covey domain protect shop staging.example.com --sign-in
  covey domain protect shop /admin --ask-password
  covey domain protect wiki --from 100.64.0.0/10
  covey domain protect wiki --from office --sign-in --both
  covey domain protect wiki --from office --sign-in --either
  covey domain protect shop 5432 --from office`;

const unprotectHelp = `
Without a site, makes all sites public. A port stays protected unless named.
With a site, removes its rule, and the rules of wider sites still apply.

Examples:
  covey domain unprotect shop
  covey domain unprotect shop staging.example.com
  covey domain unprotect shop /webhook --public
  covey domain unprotect shop 5432`;

interface ProtectOptions extends SiteAccessFlags {
  plan?: boolean;
  wait?: boolean;
  from?: string[];
  both?: boolean;
  either?: boolean;
  exception?: boolean;
  replace?: boolean;
  keepLogin?: boolean;
  inherit?: boolean;
}

const LOGIN_OPTIONS = ['signIn', 'password', 'askPassword'];

function siteCommand(name: string): Command {
  return addConfigureFlags(new Command(name))
    .argument('<app>', APP_HELP)
    .argument('[site]', 'HOST[/PATH], /PATH on all hosts, or a TCP port (default: all sites of the app)');
}

export function protectCommand(): Command {
  return addSiteAccessFlags(siteCommand('protect'))
    .option(
      '--from <address>',
      'admit this address, network (CIDR) or address list (repeatable)',
      collectRepeatedOption,
    )
    .addOption(
      new Option('--both', 'require a listed address and the password or sign-in').conflicts('either'),
    )
    .option(
      '--either',
      'admit the listed addresses without the password or sign-in, and other clients with it',
    )
    .option('--exception', 'apply only this rule to the site, instead of the wider ones too')
    .option('--no-exception', 'apply the wider rules to the site too')
    .option('--replace', "drop the parts of the site's rule that this command does not name")
    .addOption(
      new Option('--keep-login', "keep the rule's password or sign-in, and its sessions").conflicts(
        LOGIN_OPTIONS,
      ),
    )
    .addOption(
      new Option(
        '--inherit',
        "remove the site's rule or public exception, so that the wider rules apply",
      ).conflicts([...LOGIN_OPTIONS, ...['from', 'both', 'either', 'exception', 'replace', 'keepLogin']]),
    )
    .description("restrict an app's sites or ports to some addresses, a password or covey's sign-in")
    .addHelpText('after', protectHelp)
    .action(async (name: string, typed: string | undefined, options: ProtectOptions, command: Command) => {
      const site = typed ?? '';
      const from = parseClientAddresses(options.from ?? []);
      const access = accessWithoutNewLogin(options);
      const isPort = parseProtectedPort(site) !== undefined;
      if (site !== '' && !isPort) parseProtectedSite(site);
      const { both, either, exception, replace = false } = options;
      if (isPort && (access !== 'addresses' || both || either || exception))
        command.error('error: a port needs `--from`, and cannot have a password or the sign-in');
      if (options.inherit && ['', EVERY_SITE].includes(site))
        command.error('error: `--inherit` needs a host or a path, because no rule is wider than all sites');
      await withPeer(command, async (session) => {
        const app = await resolveAppName(name, session);
        const requested = access ? { access, password: '' } : await readSiteAccess(options, session.signal);
        const fields = {
          ...((both || either) && { requiresBoth: Boolean(both) }),
          ...(exception !== undefined && { exception }),
        };
        const change = { app, site, from, replace, ...fields, ...requested };
        const { plan: planOnly = false, wait = false } = options;
        await assertProtectSupported(session, change);
        await runOperationOnPeer(session, clusterMethods.Protect, { ...change, wait, planOnly });
        if (planOnly) return;
        // The password is shown only once, so no further call may precede it.
        if (access === undefined) printSiteLogin(requested, options, session);
        if (session.json) return;
        if (isPort) print(`Only these clients are admitted: ${from.join(', ')}`);
        else await printRules(session, app, 'Protected');
        print(
          isPort
            ? 'Connections that are already open are not closed.'
            : 'The protection covers sites only, not the ports that the app publishes.',
        );
      });
    });
}

/** Returns the access of a command that sets no password and no sign-in, or undefined for one that does. */
function accessWithoutNewLogin(options: ProtectOptions): string | undefined {
  if (options.signIn || options.password || options.askPassword) return undefined;
  if (options.inherit) return 'inherit';
  if (options.keepLogin) return 'unchanged';
  if (options.from?.length) return 'addresses';
  return options.both || options.either || options.exception === false ? 'unchanged' : undefined;
}

export function unprotectCommand(): Command {
  return siteCommand('unprotect')
    .option('--public', 'open the site to everyone although a wider rule covers it, as for a webhook')
    .description("make an app's protected sites, or one of its ports, public")
    .addHelpText('after', unprotectHelp)
    .action((name: string, site: string | undefined, options: { public?: boolean }, command: Command) =>
      runConfiguration(
        command,
        name,
        clusterMethods.Protect,
        async (session, app) => {
          const change = { site: site ?? '', access: 'public', ...(options.public && { exception: true }) };
          await assertProtectSupported(session, { ...change, app });
          return change;
        },
        (session, app) => printRules(session, app, 'Still protected'),
      ),
    );
}

/** Prints the rules that the app has now, because a command combines with the existing ones. */
async function printRules(session: CliSession, app: string, heading: string): Promise<void> {
  const { protections = [] } = (await listApps(session)).find((each) => each.name === app) ?? {};
  if (protections.length > 0) print(`${heading}: ${sanitizeLine(protectionsText(protections))}`);
}

import { Command } from 'commander';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import type { SiteProtection__Output as SiteProtection } from '../../generated/covey/v1/SiteProtection.ts';
import { rulesForPath, siteRulesOf, splitProtectedSite } from '../../render/protection.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { listApps, loadAppSettings, resolveAppName } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import { formatTable, print, printJson, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';
import { addUpOperationFlags, runSettingsChange } from './change.ts';
import { domainCheckCommand } from './domain-check.ts';
import { DOMAIN_SYNTAX } from './flags.ts';
import { protectCommand, unprotectCommand } from './protect.ts';
import { addLabelFlags, type LabelFlags, labelChangesOf } from './proxy-labels.ts';
import { accessText, protectionsText } from './site-access.ts';

const help = `
Adding or removing a domain deploys the app's running commit. It creates a
release, so \`covey rollback --code-only\` undoes it. A new domain inherits the
rules of its service. A port that a removed domain had replaced stays closed.

Examples:
  covey domain add shop www.example.com
  covey domain protect shop staging.example.com
  covey domain list shop
  covey domain check www.example.com`;

const addHelp = `
Deploys the app's running commit with the new domains. covey infers the service
and the port if there is only one candidate. A domain replaces an earlier one
with the same host and path.

Examples:
  covey domain add shop www.example.com
  covey domain add shop shop.example.com/api=api:3000 '*.shop.example.com'`;

const removeHelp = `
Deploys the app's running commit without these domains.

Example:
  covey domain remove shop www.example.com`;

const baseHelp = `
A new app without a domain gets NAME.BASE. Point a wildcard DNS record at the
nodes. A change does not affect existing apps.

Examples:
  covey domain base
  covey domain base apps.example.com
  covey domain base --remove`;

export function domainCommand(): Command {
  return new Command('domain')
    .description('add, check and protect domains, and list their certificates')
    .addHelpText('after', help)
    .addCommand(addCommand())
    .addCommand(removeCommand())
    .addCommand(listCommand())
    .addCommand(domainCheckCommand())
    .addCommand(protectCommand())
    .addCommand(unprotectCommand())
    .addCommand(baseCommand());
}

function addCommand(): Command {
  return addUpOperationFlags(addLabelFlags(new Command('add')))
    .description('serve an app at more domains')
    .argument('<app>', APP_HELP)
    .argument('<domains...>', `domains, each as ${DOMAIN_SYNTAX}`)
    .addHelpText('after', addHelp)
    .action(async (app: string, addDomains: string[], flags: LabelFlags, command: Command) => {
      await runSettingsChange(command, app, () => ({ addDomains, ...labelChangesOf(flags) }));
    });
}

function removeCommand(): Command {
  return addUpOperationFlags(new Command('remove'))
    .description('stop serving an app at some of its domains')
    .argument('<app>', APP_HELP)
    .argument('<domains...>', 'domains, each as HOST[/PATH]')
    .addHelpText('after', removeHelp)
    .action(async (app: string, removeDomains: string[], _: object, command: Command) => {
      await runSettingsChange(command, app, () => ({ removeDomains }));
    });
}

function listCommand(): Command {
  return new Command('list')
    .description("list an app's domains")
    .argument('[app]', OPTIONAL_APP_HELP)
    .addHelpText('after', '\nExample:\n  covey domain list shop')
    .action(async (typed: string | undefined, _: object, command: Command) => {
      const name = await appOrDefault(typed, command);
      await withPeer(command, async (session) => {
        const app = await resolveAppName(name, session);
        const settings = await loadAppSettings(app, session);
        const listed = (await listApps(session)).find((each) => each.name === app);
        // The reply has no URLs for an app without settings.
        const urls = settings.hasSettings ? settings.urls : (listed?.urls ?? []);
        const reply = { ...settings, urls, protections: listed?.protections ?? [] };
        if (session.json) printJson(reply);
        else print(domainListText(reply));
      });
    });
}

/** Lists the stored domains, and then the sites that only the compose file declares. */
export function domainListText({
  app,
  domains,
  urls,
  protections = [],
}: Pick<SettingsReply, 'app' | 'domains' | 'urls'> & { protections?: readonly SiteProtection[] }): string {
  const stored = domains.map((domain) => domain.split('='));
  const addressOf = (url: string) => url.replace(/^\w+:\/\//, '').replace(/\/?\*?$/, '');
  const declared = urls.filter((url) => !stored.some(([address]) => address === addressOf(url)));
  const rows = [
    ...stored.map(([address, upstream = 'inferred']) => [`https://${address}`, upstream, 'settings']),
    ...declared.map((url) => [url, '-', 'compose file']),
  ];
  const empty = `${app} has no domains. Add one with \`covey domain add ${app} HOST\`.`;
  const columns = ['URL', 'UPSTREAM', 'FROM'];
  if (protections.length === 0) return formatTable(columns, rows, empty);
  const withAccess = rows.map((row) => [...row, siteAccessText(addressOf(row[0] ?? ''), protections)]);
  const table = formatTable([...columns, 'ACCESS'], withAccess, empty);
  return `${table}\n\nProtected: ${sanitizeLine(protectionsText(protections))}`;
}

/** Returns who may open `HOST[:PORT][/PATH]`. */
function siteAccessText(address: string, protections: readonly SiteProtection[]): string {
  const { host, path } = splitProtectedSite(address);
  const rules = rulesForPath(siteRulesOf(protections), host.replace(/:\d+$/, ''), path);
  return rules.map(accessText).join(', and ') || 'public';
}

function baseCommand(): Command {
  return new Command('base')
    .description("show or change the cluster's base domain")
    .argument('[domain]', 'new base domain, such as apps.example.com')
    .option('--remove', 'remove the base domain')
    .addHelpText('after', baseHelp)
    .action(async (set: string | undefined, { remove = false }: { remove?: boolean }, command: Command) => {
      if (set !== undefined && remove)
        command.error('error: a domain and `--remove` cannot be used together');
      await callAndPrint(command, clusterMethods.BaseDomain, { set: set ?? '', remove }, ({ domain }) => {
        if (domain === '') return 'The cluster has no base domain.';
        const base = sanitizeLine(domain);
        if (set === undefined) return base;
        return `New apps without a domain now get NAME.${base}. Point *.${base} at the nodes.`;
      });
    });
}

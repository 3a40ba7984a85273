import { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { APP_HELP } from '../options.ts';
import { sanitizeLine } from '../output.ts';
import { addSettingChangeFlags, addUpOperationFlags, runSettingsChange } from './change.ts';
import { domainCheckCommand } from './domain-check.ts';
import { domainListCommand } from './domain-list.ts';
import { addLabelFlags, DOMAIN_SYNTAX } from './flags.ts';
import { protectCommand, unprotectCommand } from './protect.ts';
import { type LabelFlags, labelChangesOf } from './proxy-labels.ts';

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
    .addCommand(domainListCommand())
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
  return addSettingChangeFlags(new Command('remove'))
    .description('stop serving an app at some of its domains')
    .argument('<app>', APP_HELP)
    .argument('<domains...>', 'domains, each as HOST[/PATH]')
    .addHelpText('after', removeHelp)
    .action(async (app: string, removeDomains: string[], _: object, command: Command) => {
      await runSettingsChange(command, app, () => ({ removeDomains }));
    });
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

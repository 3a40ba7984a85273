import { Command, Option } from 'commander';
import { collectRepeatedOption } from '../../options.ts';
import type { FirewallOptions } from './run.ts';

const help = `
The rules allow SSH, the sites, the API and the apps' ports for everyone, and
all ports for the other nodes. Once applied, they follow the nodes, the apps and
the SSH port. A node uses ufw if ufw is enabled, and nftables otherwise.

Examples:
  covey cluster firewall
  covey cluster firewall --apply --allow 9100 --allow 10.1.0.0/16
  covey cluster firewall --remove root@server2`;

export function firewallCommand(): Command {
  return new Command('firewall')
    .description("print, apply or remove the nodes' firewall rules")
    .argument('[machines...]', 'SSH destinations of nodes, such as root@server1 (default: all nodes)')
    .option('--apply', 'apply the rules and keep them current, also after a reboot')
    .addOption(new Option('--remove', 'remove the rules').conflicts(['apply', 'allow', 'disallow']))
    .option(
      '--allow <exception>',
      'also open a port, such as 9100 or 60000-61000/udp, or all ports to an address or network (repeatable)',
      collectRepeatedOption,
    )
    .option('--disallow <exception>', 'remove an earlier `--allow` (repeatable)', collectRepeatedOption)
    .addOption(
      new Option('--format <format>', 'print the rules for this firewall')
        .choices(['nftables', 'ufw'])
        .conflicts(['apply', 'remove']),
    )
    .option('--force', 'continue even if this closes ports that are in use')
    .addHelpText('after', help)
    .action(async (targets: string[], options: FirewallOptions, command: Command) => {
      const { runFirewallCommand } = await import('./run.ts');
      await runFirewallCommand(targets, options, command);
    });
}

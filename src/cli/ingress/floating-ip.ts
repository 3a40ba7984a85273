import { Command } from 'commander';
import type { FloatingIpReply__Output as FloatingIpReply } from '../../generated/covey/v1/FloatingIpReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { sanitizeLine } from '../output.ts';
import { readCredentials } from '../secrets/credentials.ts';
import { interruptible } from '../session.ts';
import { PROVIDER_CALL_OPTIONS, withFindings } from './common.ts';

const setHelp = `
The command replaces all settings. The nodes must share a network, unless
a hook assigns the address at a cloud provider. With \`--hook\`, the command reads
the hook's credentials from standard input as NAME=VALUE lines.

Examples:
  covey cluster floating-ip set 192.0.2.10 2001:db8::10
  covey cluster floating-ip set 192.0.2.10 --hook /etc/covey/floating-ip-hook < cloud.env`;

export function floatingIpCommand(): Command {
  return new Command('floating-ip')
    .description('keep a floating IP on one serving node')
    .addHelpText(
      'after',
      '\nExamples:\n  covey cluster floating-ip set 192.0.2.10\n  covey cluster floating-ip show',
    )
    .addCommand(setCommand())
    .addCommand(showCommand())
    .addCommand(removeCommand());
}

function setCommand(): Command {
  return new Command('set')
    .description('configure the floating IP')
    .argument('<addresses...>', 'up to 4 IPv4 or IPv6 addresses, which move together')
    .option('--interface <name>', 'add the addresses to this interface (default: the one in their subnet)')
    .option('--hook <path>', 'run this program on the new holder; it must exist on every node')
    .addHelpText('after', setHelp)
    .action(
      async (
        addresses: string[],
        { interface: device, hook }: { interface?: string; hook?: string },
        command: Command,
      ) => {
        const credentials = hook ? await interruptible((signal) => readCredentials('API_TOKEN', signal)) : {};
        const request = { addresses, device, hook, credentials };
        await callAndPrint(
          command,
          clusterMethods.SetFloatingIp,
          request,
          floatingIpText,
          PROVIDER_CALL_OPTIONS,
        );
      },
    );
}

function showCommand(): Command {
  return new Command('show')
    .description('show the floating IP and its holder')
    .addHelpText('after', '\nExample:\n  covey cluster floating-ip show')
    .action((_: object, command: Command) =>
      callAndPrint(command, clusterMethods.FloatingIp, {}, floatingIpText),
    );
}

function removeCommand(): Command {
  return new Command('remove')
    .description('remove the floating IP from the nodes')
    .addHelpText(
      'after',
      '\nClients can no longer reach the address afterwards.\n\nExample:\n  covey cluster floating-ip remove',
    )
    .action((_: object, command: Command) =>
      callAndPrint(command, clusterMethods.SetFloatingIp, { remove: true }, floatingIpText),
    );
}

function floatingIpText(reply: FloatingIpReply): string {
  const { addresses, device, hook, holder, standby } = reply;
  if (addresses.length === 0) return withFindings('The cluster has no floating IP.', reply);
  const lines = [
    `Floating IP: ${addresses.join(', ')}${device && ` on ${device}`}${hook && `, assigned by ${hook}`}`,
    `Holder: ${holder || 'none'}`,
    `Standby: ${standby.join(', ') || 'none'}`,
  ];
  return withFindings(lines.map(sanitizeLine).join('\n'), reply);
}

import { Command } from 'commander';
import type { DnsReply__Output as DnsReply } from '../../generated/covey/v1/DnsReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { collectRepeatedOption, parsePositiveIntegerOption } from '../options.ts';
import { formatTable, sanitizeLine } from '../output.ts';
import { readCredentials } from '../secrets/credentials.ts';
import { interruptible } from '../session.ts';
import { PROVIDER_CALL_OPTIONS, withFindings } from './common.ts';

interface SetOptions {
  provider?: string;
  server?: string;
  hook?: string;
  name?: string[];
  removeName?: string[];
  ttl?: number;
  adopt?: boolean;
}

const ZONE_HELP = 'zone at the DNS provider, such as example.com';

const help = `
Examples:
  covey cluster dns set example.com --provider cloudflare --name '*.apps.example.com' < dns.env
  covey cluster dns show`;

const setHelp = `
covey keeps the A and AAAA records of each name equal to the addresses of the
serving nodes. It also uses the zone for the certificates of wildcards, and of
hosts that the CA cannot reach. Settings that you omit are unchanged.

With \`--provider\`, the command reads the credentials from standard input as
NAME=VALUE lines. It tests them, and stores them encrypted.

- rfc2136: \`TSIG_KEY\`, \`TSIG_SECRET\` and optionally \`TSIG_ALGORITHM\`
- A Lexicon provider: its options in upper case, such as \`AUTH_TOKEN\`
- hook: any variables that the program needs

Examples:
  covey cluster dns set example.com --provider cloudflare --name '*.apps.example.com' < dns.env
  covey cluster dns set example.com --provider rfc2136 --server ns1.example.com --ttl 10 < tsig.env
  covey cluster dns set example.com --name www.example.com --adopt`;

const removeHelp = `
The A and AAAA records stay as they are. The credentials are deleted, so covey
can no longer renew the certificates of wildcards and private hosts in the zone.

Example:
  covey cluster dns remove example.com`;

export function dnsCommand(): Command {
  return new Command('dns')
    .description('keep DNS records pointed at the serving nodes')
    .addHelpText('after', help)
    .addCommand(setCommand())
    .addCommand(showCommand())
    .addCommand(removeCommand());
}

function setCommand(): Command {
  return new Command('set')
    .description("configure a zone's provider and names")
    .argument('<zone>', ZONE_HELP)
    .option('--provider <name>', 'use rfc2136, hook, or a Lexicon provider such as cloudflare or route53')
    .option('--server <host[:port]>', 'send RFC 2136 updates to this primary server')
    .option('--hook <path>', 'run this program, which must exist on every node')
    .option('--name <name>', 'manage this full name or wildcard (repeatable)', collectRepeatedOption)
    .option(
      '--remove-name <name>',
      'stop managing this name, and leave its records (repeatable)',
      collectRepeatedOption,
    )
    .option(
      '--ttl <seconds>',
      'set the TTL of the records, up to 3600 (default for a new zone: 60)',
      parsePositiveIntegerOption,
    )
    .option('--adopt', 'replace the existing A and AAAA records of the names')
    .addHelpText('after', setHelp)
    .action(async (zone: string, options: SetOptions, command: Command) => {
      const { name: addNames, removeName: removeNames, ...settings } = options;
      const example = options.provider === 'rfc2136' ? 'TSIG_KEY' : 'AUTH_TOKEN';
      const credentials = options.provider
        ? await interruptible((signal) => readCredentials(example, signal))
        : {};
      const request = { ...settings, zone, addNames, removeNames, credentials };
      await callAndPrint(command, clusterMethods.SetDns, request, dnsText, PROVIDER_CALL_OPTIONS);
    });
}

function showCommand(): Command {
  return new Command('show')
    .description('show the zones and the published nodes')
    .addHelpText('after', '\nExample:\n  covey cluster dns show')
    .action((_: object, command: Command) => callAndPrint(command, clusterMethods.Dns, {}, dnsText));
}

function removeCommand(): Command {
  return new Command('remove')
    .description('stop managing a zone')
    .argument('<zone>', ZONE_HELP)
    .addHelpText('after', removeHelp)
    .action(async (zone: string, _: object, command: Command) => {
      const text = (reply: DnsReply): string =>
        withFindings(
          `covey no longer manages ${sanitizeLine(zone)}. Its A and AAAA records are unchanged.`,
          reply,
        );
      await callAndPrint(command, clusterMethods.SetDns, { zone, remove: true }, text, PROVIDER_CALL_OPTIONS);
    });
}

function dnsText(reply: DnsReply): string {
  const zones = reply.zones.map(({ zone, provider, server, hook, names, ttl, writer, published, error }) => {
    const heading = sanitizeLine(`${zone}: ${`${provider} ${server || hook}`.trim()}, TTL ${ttl} s`);
    if (names.length === 0)
      return `${heading}\nThe zone is used only for certificates. To manage records, add \`--name\`.`;
    const rows = reply.nodes.map(({ name, addresses, health, reason, drained }) => [
      name,
      addresses.join(', ') || '-',
      published.some(({ node }) => node === name) ? 'yes' : 'no',
      `${drained ? 'drained, ' : ''}${health}${reason && `: ${reason}`}`,
    ]);
    return [
      heading,
      sanitizeLine(`Names: ${names.join(', ')}`),
      sanitizeLine(`Writer: ${writer || 'none yet'}${error && ' (retrying)'}`),
      formatTable(['NODE', 'ADDRESSES', 'IN DNS', 'STATE'], rows, 'The nodes have not been checked yet.'),
    ].join('\n');
  });
  return withFindings(
    zones.join('\n\n') || 'No DNS zone is configured. Run `covey cluster dns set ZONE` to add one.',
    reply,
  );
}

import { Command } from 'commander';
import type { Token__Output as Token } from '../../generated/covey/v1/Token.ts';
import type { TokensReply__Output as TokensReply } from '../../generated/covey/v1/TokensReply.ts';
import { parseInterval } from '../../lib/durations.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTable, formatUtcTime, sanitizeLine } from '../output.ts';

const help = `
A token authenticates a program or a person as a user, without a certificate.
Anyone who has the token has that user's permissions.

Example:
  covey token add agency --note CI --for 90d > token`;

export function tokenCommand(): Command {
  const command = new Command('token').description('manage access tokens').addHelpText('after', help);
  command
    .command('add')
    .description('create a token and print it once to standard output')
    .addHelpText('after', '\nExample:\n  covey token add agency --note CI --for 90d > token')
    .argument('<user>', 'user that the token authenticates as')
    .option('--note <text>', "describe the token's purpose")
    .option('--for <time>', 'expire the token after this time, such as 12h or 90d (default: never)')
    .action(async (user: string, options: { note?: string; for?: string }, subcommand: Command) => {
      const seconds = options.for === undefined ? 0 : parseInterval(options.for) / 1_000;
      await callAndPrint(
        subcommand,
        clusterMethods.MakeToken,
        { user, note: options.note ?? '', seconds },
        (reply) => {
          // The notice goes to standard error, so that the token alone can be piped.
          if (reply.token) process.stderr.write(`${sanitizeLine(createdText(reply.token))}\n`);
          return reply.text;
        },
      );
    });
  command
    .command('list')
    .description('list tokens, without their secret values')
    .addHelpText('after', '\nExample:\n  covey token list agency')
    .argument('[user]', 'user whose tokens to list (default: all users)')
    .action(async (user = '', _: object, subcommand: Command) => {
      await callAndPrint(subcommand, clusterMethods.Tokens, { user }, tokensText);
    });
  command
    .command('remove')
    .description('revoke a token on all nodes immediately')
    .addHelpText('after', '\nExample:\n  covey token remove 3f2a90c1d477')
    .argument('<id>', 'ID of the token, as listed by `covey token list`')
    .action(async (id: string, _: object, subcommand: Command) => {
      const text = `Revoked token ${id}.`;
      await callAndPrint(subcommand, clusterMethods.RemoveToken, { id }, () => text);
    });
  return command;
}

function createdText({ id, user, until }: Token): string {
  const validity = until === 0 ? 'valid until it is revoked' : `valid until ${formatUtcTime(until)}`;
  return `covey: Created token ${id} for ${user}, ${validity}. It will not be shown again.`;
}

function tokensText({ tokens }: TokensReply): string {
  const rows = tokens.map((each) => [
    each.id,
    each.error === '' ? each.user : 'unreadable',
    each.note || '-',
    each.by || '-',
    formatUtcTime(each.since),
    untilText(each.until),
  ]);
  return formatTable(['TOKEN', 'USER', 'NOTE', 'BY', 'SINCE', 'UNTIL'], rows, 'No tokens.');
}

const untilText = (until: number): string =>
  until > 0 && until <= Date.now() ? `expired ${formatUtcTime(until)}` : formatUtcTime(until, 'no expiry');

import { Command } from 'commander';
import type { Token__Output as Token } from '../../generated/covey/v1/Token.ts';
import type { TokensReply__Output as TokensReply } from '../../generated/covey/v1/TokensReply.ts';
import { parseInterval } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { resolveAppName } from '../names/resolve.ts';
import { formatTable, formatUtcTime, print, printJson, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';

const help = `
A token authenticates a program or a person as a user, without a certificate.
Anyone who has the token has that user's permissions, unless the token is
limited to deploying one app.

Example:
  covey user token add agency --note CI --for 90d > token`;

const addHelp = `
With \`--deploy\`, the token can run \`covey up\`, \`covey app push\` and
\`covey app deploy\` for one existing app. It cannot destroy, restore, exec, read
variables or change who has access. Deployed code can still read the app's data.
A deploy is refused if it adds access to the node that the running release
lacks, such as a host mount or privileged mode.

Examples:
  covey user token add anna --note laptop --for 90d > token
  covey user token add ci --deploy shop --for 90d > token`;

interface AddOptions {
  note?: string;
  for?: string;
  deploy?: string;
  allowHostAccess?: true;
}

export function tokenCommand(): Command {
  const command = new Command('token').description('manage access tokens').addHelpText('after', help);
  command
    .command('add')
    .description('create a token and print it once to standard output')
    .addHelpText('after', addHelp)
    .argument('<user>', 'user that the token authenticates as')
    .option('--deploy <app>', 'limit the token to deploying this app')
    .option('--allow-host-access', 'let a deploy token add access to the node, and so become root there')
    .option('--note <text>', "describe the token's purpose")
    .option('--for <time>', 'expire the token after this time, such as 12h or 90d (default: never)')
    .action(async (user: string, options: AddOptions, subcommand: Command) => {
      const seconds = options.for === undefined ? 0 : parseInterval(options.for) / 1_000;
      // An unset shell variable must not result in an unlimited token.
      if (options.deploy === '')
        throw new CoveyError('invalid', '`--deploy` needs the name of an app.', {
          hint: 'Run `covey app list` to list the apps.',
        });
      await withPeer(subcommand, async (session) => {
        const deployApp = await resolveAppName(options.deploy ?? '', session);
        const { note = '', allowHostAccess = false } = options;
        const request = { user, note, seconds, deployApp, allowHostAccess };
        const reply = await session.connection.call(clusterMethods.MakeToken, request, {
          signal: session.signal,
        });
        if (session.json) return printJson(reply);
        // The notices go to standard error, so that the token alone can be piped.
        for (const line of [...(reply.token ? [createdText(reply.token)] : []), ...reply.notices])
          process.stderr.write(`covey: ${sanitizeLine(line)}\n`);
        print(reply.text);
      });
    });
  command
    .command('list')
    .description('list tokens, without their secret values')
    .addHelpText('after', '\nExample:\n  covey user token list agency')
    .argument('[user]', 'user whose tokens to list (default: all users)')
    .action(async (user = '', _: object, subcommand: Command) => {
      await callAndPrint(subcommand, clusterMethods.Tokens, { user }, tokensText);
    });
  command
    .command('remove')
    .description('revoke a token on all nodes immediately')
    .addHelpText('after', '\nExample:\n  covey user token remove 3f2a90c1d477')
    .argument('<id>', 'ID of the token, as listed by `covey user token list`')
    .action(async (id: string, _: object, subcommand: Command) => {
      const text = `Revoked token ${id}.`;
      await callAndPrint(subcommand, clusterMethods.RemoveToken, { id }, () => text);
    });
  return command;
}

function createdText({ id, user, until, deployApp }: Token): string {
  const validity = until === 0 ? 'valid until it is revoked' : `valid until ${formatUtcTime(until)}`;
  const limit = deployApp === '' ? '' : ` It can only deploy ${deployApp}.`;
  return `Created token ${id} for ${user}, ${validity}.${limit} It will not be shown again.`;
}

function tokensText({ tokens }: TokensReply): string {
  const rows = tokens.map((each) => [
    each.id,
    each.error === '' ? userText(each) : 'unreadable',
    each.note || '-',
    each.by || '-',
    formatUtcTime(each.since),
    untilText(each.until),
  ]);
  return formatTable(['TOKEN', 'USER', 'NOTE', 'BY', 'SINCE', 'UNTIL'], rows, 'No tokens.');
}

function userText({ user, deployApp, appDestroyed, restricted }: Token): string {
  if (deployApp === '') return user;
  return `${user} (deploys ${deployApp}${appDestroyed ? ', destroyed' : restricted ? '' : ', may add host access'})`;
}

const untilText = (until: number): string =>
  until > 0 && until <= Date.now() ? `expired ${formatUtcTime(until)}` : formatUtcTime(until, 'no expiry');

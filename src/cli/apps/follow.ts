import { Command } from 'commander';
import type { FollowReply__Output as FollowReply } from '../../generated/covey/v1/FollowReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { readWarnings } from '../../warnings.ts';
import { ask } from '../ask.ts';
import { createWarningPrinter } from '../warning-text.ts';

const help = `
The app's master asks git every five minutes for the newest commit of the branch, and deploys it as covey deploy does.
With --webhook the git server says itself that there is one.

With --try each open merge request gets what covey try makes of its branch: a copy of the app, with its data. It goes when
the request is closed or merged, or its time is over. Requests from forks get none.

Examples:
  covey follow shop_master.ddb14 --not-between 08:00-18:00
  covey follow shop_master.ddb14 --webhook --try 7d`;

interface Options {
  notBetween?: string;
  zone?: string;
  webhook?: boolean;
  report?: string;
  reportOtherHost?: boolean;
  try?: string;
  off?: boolean;
  asDeclared?: boolean;
}

export function follow(): Command {
  return new Command('follow')
    .description('deploy what is pushed to the branch of an app, by itself')
    .argument('<app>', 'its name, as in covey apps')
    .option('--not-between <hours>', 'deploy nothing in these hours, such as 08:00-18:00; none lifts that')
    .option('--zone <name>', 'time zone of these hours, such as Europe/Berlin; else that of this machine')
    .option('--webhook', 'make an address and a secret for webhooks of the git server')
    .option('--report <url>', "tell the git server's API how each deploy goes; none ends that")
    .option('--report-other-host', 'accept a --report URL that is not on the host of the repository')
    .option('--try <time>', 'try out each open merge request for so long, such as 7d; none ends that')
    .option('--off', 'follow no more')
    .option('--as-declared', 'follow as x-covey: follow in the compose file says')
    .addHelpText('after', help)
    .action(async (app: string, options: Options, command: Command) => {
      const { notBetween = '', webhook = false, report = '', off = false, asDeclared = false } = options;
      const { try: trials = '', reportOtherHost = false } = options;
      const zone = options.zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone;
      const request = { app, off, notBetween, zone, webhook, report, reportOtherHost, asDeclared, trials };
      await ask(command, clusterMethods.Follow, request, off ? endText : beginText);
    });
}

const endText = ({ app, branch }: FollowReply): string => `${app} follows ${branch} no more.`;

function beginText(reply: FollowReply): string {
  const { app, branch, notBetween, url, secret, report, trials } = reply;
  const hours = notBetween === '' ? '' : `, but not in ${notBetween}`;
  const lines = [`${app} follows ${branch}: what is pushed is deployed by itself${hours}.`];
  if (report !== '') lines.push(`${report} is told how each deploy goes.`);
  if (trials !== '')
    lines.push(
      `Each merge request that a webhook tells of is tried out for ${trials}, with a copy of its data.`,
    );
  lines.push(...createWarningPrinter().list(readWarnings(reply)));
  if (url !== '')
    lines.push('', `Webhook  ${url}`, `Secret   ${secret}`, '', 'The secret is not shown again.');
  return lines.join('\n');
}

import { Argument, Command } from 'commander';
import type { FollowReply__Output as FollowReply } from '../../generated/covey/v1/FollowReply.ts';
import { readWarnings } from '../../lib/warnings.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { APP_HELP } from '../options.ts';
import { createWarningPrinter } from '../warning-text.ts';

const help = `
The app's master polls the git server every five minutes and deploys the newest
commit of the branch. With \`--webhook\`, the git server notifies covey of each
push.

With \`--preview\`, each merge request that the webhook reports gets a preview
with a copy of the app's data, as with \`covey app preview\`. covey removes the
preview when it expires or when the request is closed or merged. Merge requests
from forks get no preview.

Examples:
  covey app follow on shop
  covey app follow on shop --not-between 08:00-18:00
  covey app follow on shop --webhook --preview 7d
  covey app follow off shop`;

interface Options {
  notBetween?: string;
  zone?: string;
  webhook?: boolean;
  report?: string;
  reportOtherHost?: boolean;
  preview?: string;
  asDeclared?: boolean;
}

export function followCommand(): Command {
  return new Command('follow')
    .description("deploy new commits of an app's branch automatically")
    .addArgument(new Argument('<state>', 'whether to deploy new commits').choices(['on', 'off']))
    .argument('<app>', APP_HELP)
    .option(
      '--not-between <hours>',
      'postpone deploys during these hours, such as 08:00-18:00; `none` removes the restriction',
    )
    .option(
      '--zone <name>',
      "set the time zone of `--not-between`, such as Europe/Berlin (default: this machine's)",
    )
    .option('--webhook', 'create a webhook URL and secret for the git server')
    .option(
      '--report <url>',
      'report each deploy as a commit status to this git server API; `none` disables reporting',
    )
    .option('--report-other-host', "accept a `--report` URL on a host other than the repository's")
    .option(
      '--preview <time>',
      'create a preview with this lifetime, such as 7d, for each merge request; `none` disables previews',
    )
    .option('--as-declared', 'use the `x-covey.follow` settings from the compose file')
    .addHelpText('after', help)
    .action(async (state: 'on' | 'off', app: string, options: Options, command: Command) => {
      const off = state === 'off';
      const { notBetween = '', webhook = false, report = '', asDeclared = false } = options;
      const { preview: previewLifetime = '', reportOtherHost = false } = options;
      const zone = options.zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone;
      const request = {
        app,
        off,
        notBetween,
        zone,
        webhook,
        report,
        reportOtherHost,
        asDeclared,
        trials: previewLifetime,
      };
      await callAndPrint(command, clusterMethods.Follow, request, off ? disabledText : enabledText, {
        isMessage: true,
      });
    });
}

const disabledText = ({ app, branch }: FollowReply): string =>
  `${app} no longer deploys new commits of branch ${branch} automatically.`;

function enabledText(reply: FollowReply): string {
  const { app, branch, notBetween, url, secret, report, trials } = reply;
  const hours = notBetween === '' ? '' : `, except during ${notBetween}`;
  const lines = [`${app} deploys new commits of branch ${branch} automatically${hours}.`];
  if (report !== '') lines.push(`Each deploy is reported to ${report} as a commit status.`);
  if (trials !== '')
    lines.push(
      `Each merge request that the webhook reports gets a preview for ${trials}, with a copy of the app's data.`,
    );
  lines.push(...createWarningPrinter().list(readWarnings(reply)));
  if (url !== '')
    lines.push('', `Webhook  ${url}`, `Secret   ${secret}`, '', 'The secret will not be shown again.');
  return lines.join('\n');
}

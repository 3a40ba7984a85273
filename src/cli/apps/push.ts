import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { PushStart } from '../../generated/covey/v1/PushStart.ts';
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { problemText } from '../../lib/problem.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callPush, type PushResult } from '../../rpc/push-call.ts';
import { runOperationCommand } from '../operate.ts';
import { openOption, replicaOption, WAIT_HELP } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import type { CliSession } from '../session.ts';
import { inspectLocalCheckout, type LocalCheckout } from './checkout.ts';
import { ignoredFilesWarning } from './ignored-files.ts';

interface Options {
  master?: string;
  slave?: string;
  name?: string;
  branch?: string;
  force?: boolean;
  wait?: boolean;
  open?: string[];
}

/** The maximum number of uncommitted files that the warning lists. */
const MAX_LISTED_FILES = 5;

const help = `
Sends the branch's commits to the cluster, which stores them, and deploys the
newest one. Uncommitted changes are not deployed. If you specify \`--master\`
without \`--replica\`, the app has no replica afterwards, unless covey rebuilds
one.

Examples:
  covey app push --master node1 --replica node2
  covey app push`;

/** `covey app push`: sends the commits to the cluster, then deploys from the cluster's copy. */
export function pushCommand(): Command {
  return new Command('push')
    .description('deploy the local git repository, without a git server')
    .option(
      '--master <node>',
      'run the app on this node; required for a new app (default: its current master and replica)',
    )
    .addOption(replicaOption('--replica <node>', 'replicate the volumes to this node'))
    .option(
      '--name <name>',
      "set the app's name (default: the name from the last push, or the repository's directory name)",
    )
    .option('--branch <name>', 'push this branch (default: the current branch)')
    .option('--force', 'overwrite previously pushed commits that the branch does not contain')
    .addOption(openOption())
    .option('--wait', WAIT_HELP)
    .addHelpText('after', help)
    .action(async ({ name, branch, force = false, ...options }: Options, command: Command) => {
      await runOperationCommand(
        command,
        clusterMethods.Deploy,
        async (session) => {
          const checkout = await inspectLocalCheckout(process.cwd(), { name, branch }, session.signal);
          if (checkout.subdirectory !== '') warn(subdirectoryWarning(checkout), session);
          if (checkout.ignored.length > 0) warn(problemText(ignoredFilesWarning(checkout.ignored)), session);
          warnAboutUncommitted(checkout, session);
          const source = { repo: `covey:${checkout.name}`, branch: checkout.branch };
          const { master, slave } = options;
          const start = { ...source, commit: checkout.commit, force, master, slave };
          printPushResult(await sendCommits(checkout, start, session), session);
          await checkout.saveName();
          return { ...source, ...options, requestId: randomUUID() };
        },
        {},
      );
    });
}

/** Sends the commits of the branch that the cluster does not have yet. */
function sendCommits(checkout: LocalCheckout, start: PushStart, session: CliSession): Promise<PushResult> {
  return callPush(session, start, async function* ({ commit, known: hasHistory }) {
    if (commit !== '' && !start.force && !(await checkout.contains(commit)))
      throw divergedError(commit, checkout);
    if (hasHistory && commit === checkout.commit) return;
    yield* checkout.pack(hasHistory && (await checkout.contains(commit)) ? commit : '');
  });
}

const divergedError = (commit: string, { name, branch }: LocalCheckout) =>
  new CoveyError(
    'refused',
    `Cannot push ${name}: the cluster has commit ${commit}, which the local branch ${branch} does not contain.`,
    {
      hint: 'Merge that commit first, or overwrite it with `--force`. If this is a different app, choose another name with `--name NAME`.',
    },
  );

function subdirectoryWarning({ root, subdirectory, composeFiles }: LocalCheckout): string {
  const source = composeFiles.length > 0 ? `with ${composeFiles.join(' and ')}` : 'which has no compose file';
  return `covey deploys the root of the repository, ${root}, ${source}, not the subdirectory ${subdirectory}. To deploy a compose file from the subdirectory, list it under \`include\` in a compose.yaml in the root.`;
}

function warnAboutUncommitted({ uncommitted }: LocalCheckout, session: CliSession): void {
  if (uncommitted.length === 0) return;
  const more =
    uncommitted.length > MAX_LISTED_FILES ? ` and ${uncommitted.length - MAX_LISTED_FILES} more` : '';
  warn(
    `Uncommitted changes are not deployed: ${uncommitted.slice(0, MAX_LISTED_FILES).join(', ')}${more}`,
    session,
  );
}

function printPushResult({ app, nodes, lacking, bytes }: PushResult, session: CliSession): void {
  if (session.json) printJson({ pushed: { app, nodes, lacking, bytes } });
  else print(`Pushed ${formatSize(bytes)}. The commits are stored on ${nodes.join(', ')}.`);
  if (lacking.length > 0) warn(`${lacking.join(', ')} will fetch the commits later.`, session);
}

function warn(warning: string, { json }: CliSession): void {
  if (json) printJson({ warning });
  else print(`warning: ${sanitizeLine(warning)}`);
}

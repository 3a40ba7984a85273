import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { DeployRequest } from '../../generated/covey/v1/DeployRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { openOption, PLAN_HELP, REQUEST_ID_HELP, replicaOption, WAIT_HELP } from '../options.ts';

const help = `
A failed deploy is undone. If \`--master\` differs from the current master, the
app moves there with its replicated volumes. If you specify \`--master\` without
\`--replica\`, the app has no replica afterwards, unless covey rebuilds one.

A failover (takeover) with \`--from-replica\` loses the writes since the last
replication.

Examples:
  covey app deploy https://git.example.com/shop master --master node1 --replica node2
  covey app deploy https://git.example.com/shop master
  covey app deploy https://git.example.com/shop master --master node2 --from-replica`;

/**
 * `covey app deploy`. A failover from the replicas shows the age of the data and asks for confirmation.
 */
export function deployCommand(): Command {
  return new Command('deploy')
    .description('deploy or redeploy an app from a git server')
    .argument('<repo>', 'URL of the git repository; the nodes must be able to reach it')
    .argument('<branch>', 'branch or tag to deploy')
    .option(
      '--master <node>',
      'run the app on this node; required for a new app (default: its current master and replica)',
    )
    .addOption(replicaOption('--replica <node>', 'replicate the volumes to this node'))
    .option('--same-commit', 'deploy the running commit instead of the newest commit of the branch')
    .option('--update', "run the release's update.sh before starting the app")
    .addOption(openOption())
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP)
    .option(
      '--from-replica',
      "fail over from a lost master: start the app on `--master` from that node's replicas",
    )
    .option(
      '--yes',
      'skip the confirmation of `--from-replica`, unprotected writes and a database conversion',
    )
    .addHelpText('after', help)
    .action(
      async (
        repo: string,
        branch: string,
        options: DeployRequest & ConfirmationOptions,
        command: Command,
      ) => {
        const { master, fromReplica, requestId } = options;
        const request = { ...options, repo, branch, requestId: requestId || randomUUID() };
        const question = fromReplica ? `Fail over to the data on ${master}?` : undefined;
        await runOperationCommand(command, clusterMethods.Deploy, request, { ...options, question });
      },
    );
}

import { Command } from 'commander';
import type { LeaveReply__Output as LeaveReply } from '../../generated/covey/v1/LeaveReply.ts';
import { HOUR_MS } from '../../lib/durations.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTitledList, sanitizeLine } from '../output.ts';

/** The peer first waits while other nodes fetch the node's snapshots, which may take hours. */
const LEAVE_TIMEOUT_MS = 24 * HOUR_MS;

const help = `
The node must not be the master or replica of any app, so first run
\`covey node drain NODE --replicas\`. You can run this command on any node.

If the node has the only copy of retained snapshots, the command waits until
covey has copied them to another node.

The node's Consul agent leaves the cluster, stays stopped, and no longer counts
toward the majority. Its other containers keep running with their last routes.
Remove the node from DNS, then run \`docker compose down\` in /opt/covey on the
node. After \`docker compose up -d\`, it rejoins as an empty node.

Example:
  covey node drain node4 --replicas --yes && covey node leave node4`;

function leftText({ node, remainingSnapshots }: LeaveReply): string {
  const left = `${sanitizeLine(node)} has left the cluster. Run \`docker compose down\` in /opt/covey on that node.`;
  if (remainingSnapshots.length === 0) return left;
  const title =
    'Its disk has the only copy of these safety snapshots. Save them before you erase the machine:';
  return `${left}\n${formatTitledList(title, remainingSnapshots)}`;
}

export function leaveCommand(): Command {
  return new Command('leave')
    .description('remove a live node from the cluster')
    .argument('<node>', 'node to remove')
    .option('--abandon-snapshots', 'leave even if the node has the only copy of retained snapshots')
    .addHelpText('after', help)
    .action(async (node: string, options: { abandonSnapshots?: boolean }, command: Command) => {
      await callAndPrint(command, clusterMethods.Leave, { node, ...options }, leftText, {
        deadline: LEAVE_TIMEOUT_MS,
      });
    });
}

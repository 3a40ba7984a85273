import { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';

/** The peer responds only after its own Consul, or that of every node, has seen the removal. */
const REMOVE_TIMEOUT_MS = 30_000;

const help = `
The node must be down and must not be the master or replica of any app. First
fail over its apps with \`covey failover now\`, or remove them with
\`covey app destroy --lost\`. Assign another replica to the apps that replicated
to it. Make sure that the machine stays off, or it will rejoin as an empty node.

After \`covey node leave\`, this command removes the node's name from the member
list of every node. If some nodes are unreachable, the error names them. Run the
command again when they are back.

Example:
  covey node remove node4`;

export function removeCommand(): Command {
  return new Command('remove')
    .description('remove a permanently lost node from the cluster')
    .argument('<node>', 'node to remove')
    .addHelpText('after', help)
    .action(async (node: string, _: object, command: Command) => {
      const text = `Removed ${node} from the cluster.`;
      await callAndPrint(command, clusterMethods.RemoveNode, { node }, () => text, {
        deadline: REMOVE_TIMEOUT_MS,
      });
    });
}

import { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';

const cordonHelp = `
The node keeps its apps, its replicas and its traffic. Apps still fail over to
it, and a command that names the node still uses it. To move the apps away, use
\`covey node drain\`.

Example:
  covey node cordon node3`;

const uncordonHelp = `
After a drain, this also returns the node to the DNS records that covey manages.
No app is moved back.

Example:
  covey node uncordon node3`;

export function cordonCommand(): Command {
  return new Command('cordon')
    .description('stop choosing a node for apps and replicas')
    .argument('<node>', 'node to cordon')
    .addHelpText('after', cordonHelp)
    .action(async (node: string, _: object, command: Command) => {
      await callAndPrint(command, clusterMethods.Cordon, { node, cordon: 'cordoned' }, ({ changed }) =>
        changed ? `${node} is cordoned. Its apps and replicas stay on it.` : `${node} is already cordoned.`,
      );
    });
}

export function uncordonCommand(): Command {
  return new Command('uncordon')
    .description('use a cordoned or drained node again')
    .argument('<node>', 'node to use again')
    .addHelpText('after', uncordonHelp)
    .action(async (node: string, _: object, command: Command) => {
      await callAndPrint(command, clusterMethods.Cordon, { node, cordon: 'none' }, ({ changed }) =>
        changed ? `${node} is no longer cordoned.` : `${node} is not cordoned.`,
      );
    });
}

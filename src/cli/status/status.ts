import { Command } from 'commander';
import type { StatusReply__Output as StatusReply } from '../../generated/covey/v1/StatusReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { verificationsText } from '../backups/verification-text.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTable } from '../output.ts';
import { balancedNodeStateText, containerStateText } from './apps.ts';
import { noticesText, problemsText } from './problems.ts';

export function statusCommand(): Command {
  return new Command('status')
    .description("show the cluster's nodes, containers and problems")
    .addHelpText('after', '\nExample:\n  covey status')
    .action(async (_: object, command: Command) => {
      await callAndPrint(command, clusterMethods.Status, {}, statusText);
    });
}

export function statusText(reply: StatusReply): string {
  const nodes = reply.nodes.map((node) => [
    node.name,
    node.reachable ? 'up' : 'unreachable',
    node.reachable ? String(node.generation) : '-',
  ]);
  // The last report of an unreachable node is stale, so it is not shown.
  const reachableNodes = reply.nodes.filter(({ reachable }) => reachable);
  const hasOwnerColumn = Object.keys(reply.owners).length > 0;
  const containers = reachableNodes.flatMap((node) =>
    node.containers.map((container) => [
      node.name,
      container.app,
      ...(hasOwnerColumn ? [reply.owners[container.app] ?? '-'] : []),
      container.service,
      container.name,
      containerStateText(container),
    ]),
  );
  const quarantines = reachableNodes.flatMap((node) =>
    node.quarantines.map(({ app, part, error }) => [node.name, app, part, error]),
  );
  const balanced = reply.balanced.map((each) => [
    each.app,
    each.node,
    each.services.join(' '),
    balancedNodeStateText(each),
  ]);
  const parts = [
    formatTable(['NODE', 'PEER', 'GENERATION'], nodes, 'No nodes.'),
    formatTable(
      ['NODE', 'APP', ...(hasOwnerColumn ? ['OWNER'] : []), 'SERVICE', 'CONTAINER', 'STATE'],
      containers,
      'No containers.',
    ),
  ];
  if (balanced.length > 0) parts.push(formatTable(['APP', 'NODE', 'RUNS', 'STATE'], balanced, ''));
  if (reply.proofs.length > 0) parts.push(verificationsText(reply.proofs));
  if (quarantines.length > 0) parts.push(formatTable(['NODE', 'APP', 'REFUSED', 'ERROR'], quarantines, ''));
  const notices = noticesText(reply);
  if (notices !== undefined) parts.push(notices);
  parts.push(problemsText(reply));
  return parts.join('\n\n');
}

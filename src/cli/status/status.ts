import { Command } from 'commander';
import type { StatusReply__Output as StatusReply } from '../../generated/covey/v1/StatusReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { failoverTestsText } from '../apps/failover-test-text.ts';
import { verificationsText } from '../backups/verification-text.ts';
import { callAndPrint } from '../call-and-print.ts';
import { nodeTable } from '../nodes/nodes.ts';
import { formatTable } from '../output.ts';
import { balancedNodeStateText, containerStateText } from './apps.ts';
import { noticesText, problemsText } from './problems.ts';
import { MAX_LISTED_APPS, needsOperator, nodeLossText, risksText } from './risks.ts';

export function statusCommand(): Command {
  return new Command('status')
    .description("show the cluster's nodes, containers, data at risk and problems")
    .option('--if-lost <node>', 'show what would happen if this node were lost now')
    .option(
      '--all',
      `list every notice about a safety snapshot, and every app instead of the ${MAX_LISTED_APPS} least protected ones`,
    )
    .addHelpText('after', '\nExamples:\n  covey status\n  covey status --if-lost node1')
    .action(async ({ ifLost, all = false }: { ifLost?: string; all?: boolean }, command: Command) => {
      if (ifLost === undefined)
        return await callAndPrint(command, clusterMethods.Status, {}, (reply) => statusText(reply, all));
      if (ifLost === '')
        throw new CoveyError('invalid', '`--if-lost` needs the name of a node.', {
          hint: 'Run `covey node list` to list the nodes.',
        });
      await callAndPrint(
        command,
        clusterMethods.Status,
        { ifLost },
        (reply) => (reply.ifLost ? nodeLossText(reply.ifLost, all) : ''),
        {
          hasProblems: (reply) => !reply.ifLost || needsOperator(reply.ifLost),
        },
      );
    });
}

export function statusText(reply: StatusReply, showsAll = false): string {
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
    nodeTable(['NODE', 'PEER', 'GENERATION'], nodes, reply.nodes),
    formatTable(
      ['NODE', 'APP', ...(hasOwnerColumn ? ['OWNER'] : []), 'SERVICE', 'CONTAINER', 'STATE'],
      containers,
      'No containers.',
    ),
  ];
  if (balanced.length > 0) parts.push(formatTable(['APP', 'NODE', 'RUNS', 'STATE'], balanced, ''));
  if (reply.risks.length > 0) parts.push(risksText(reply.risks, showsAll));
  if (reply.failoverTests.length > 0) parts.push(failoverTestsText(reply.failoverTests));
  if (reply.proofs.length > 0) parts.push(verificationsText(reply.proofs));
  if (quarantines.length > 0) parts.push(formatTable(['NODE', 'APP', 'REFUSED', 'ERROR'], quarantines, ''));
  const notices = noticesText(reply, showsAll);
  const problems = problemsText(reply);
  // Scripts expect "All is well." in the last line.
  const ending = reply.problems.length > 0 ? [problems, notices] : [notices, problems];
  return [...parts, ...ending].filter((part) => part !== undefined).join('\n\n');
}

import { Command } from 'commander';
import type { Node__Output as Node } from '../../generated/covey/v1/Node.ts';
import type { NodeLoad__Output as NodeLoad } from '../../generated/covey/v1/NodeLoad.ts';
import type { NodesReply__Output as NodesReply } from '../../generated/covey/v1/NodesReply.ts';
import { formatSize } from '../../lib/bytes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTable } from '../output.ts';

const TITLES = ['NODE', 'ADDRESS', 'STATE', 'VERSION', 'MASTER OF', 'SLAVE OF', 'SERVICES OF'];

export function nodesCommand(): Command {
  return new Command('list')
    .description('list the nodes with their state, version and load')
    .addHelpText('after', '\nExample:\n  covey node list')
    .action(async (_: object, command: Command) => {
      await callAndPrint(command, clusterMethods.Nodes, {}, nodesText);
    });
}

function nodesText({ nodes: all }: NodesReply): string {
  const rows = all.map((node) => [
    node.name,
    node.address,
    node.state,
    versionText(node),
    String(node.masters),
    String(node.slaves),
    String(node.servicesOf),
    ...loadCells(node.load),
  ]);
  return nodeTable([...TITLES, 'LOAD', 'MEMORY FREE', 'DISK FREE'], rows, all);
}

/** Formats one row per node, and appends the columns ZONE and PLACEMENT if any node has a value. */
export function nodeTable(
  titles: string[],
  rows: string[][],
  nodes: readonly Pick<Node, 'zone' | 'witness' | 'cordon'>[],
): string {
  const columns = [
    { title: 'ZONE', cells: nodes.map(({ zone }) => zone) },
    { title: 'PLACEMENT', cells: nodes.map(({ witness, cordon }) => (witness ? 'witness' : cordon)) },
  ].filter(({ cells }) => cells.some(Boolean));
  return formatTable(
    [...titles, ...columns.map(({ title }) => title)],
    rows.map((row, at) => [...row, ...columns.map(({ cells }) => cells[at] || '-')]),
    'No nodes.',
  );
}

function versionText({ version, silent: isUnreachable }: Pick<Node, 'version' | 'silent'>): string {
  // The version is empty for tenants, who may not see it.
  return isUnreachable ? 'unreachable' : version || '-';
}

function loadCells(load: NodeLoad | null): string[] {
  if (!load) return ['-', '-', '-'];
  const freeOf = (free: number, all: number) => `${formatSize(free)} of ${formatSize(all)}`;
  return [
    `${load.load.toFixed(2)} of ${load.cpus}`,
    freeOf(load.memoryAvailableBytes, load.memoryBytes),
    freeOf(load.storeFreeBytes, load.storeBytes),
  ];
}

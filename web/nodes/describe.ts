import type { Finding__Output as Finding } from '../../src/generated/covey/v1/Finding.ts';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import type { StatusReply__Output as StatusReply } from '../../src/generated/covey/v1/StatusReply.ts';
import { isNodeReachable } from '../facts.ts';
import { t } from '../i18n.ts';

/** Returns the node's report on its operating system's updates, if it has anything to report. */
export const findOsUpdates = ({ nodes }: StatusReply, node: string): Finding | undefined =>
  nodes
    .find(({ name }) => name === node)
    ?.findings.find(({ check, state }) => check === 'os updates' && state !== 'ok');

export const nodeVersionOf = ({ version, commit }: Node): string =>
  commit ? `${version} (${commit})` : version;

/** Returns the distinct versions of covey that the nodes run. */
export const clusterVersionsOf = (nodes: readonly Node[]): string[] => [
  ...new Set(nodes.map(nodeVersionOf).filter(Boolean)),
];

export const nodeRolesOf = ({ voter, witness }: Node): string =>
  [voter && t('Voter'), witness && t('Witness')].filter(Boolean).join(', ');

/** Returns the total resources of the reachable nodes, or undefined if none has reported them. */
export function sumResources(nodes: readonly Node[]) {
  const loads = nodes.filter(isNodeReachable).flatMap(({ load }) => load ?? []);
  if (loads.length === 0) return undefined;
  const sum = (key: keyof (typeof loads)[number]) => loads.reduce((total, load) => total + load[key], 0);
  const usage = (used: number, total: number) => ({ used, total, fraction: total > 0 ? used / total : 0 });
  return {
    cpu: usage(sum('load'), sum('cpus')),
    memory: usage(sum('memoryBytes') - sum('memoryAvailableBytes'), sum('memoryBytes')),
    disk: usage(sum('storeBytes') - sum('storeFreeBytes'), sum('storeBytes')),
  };
}

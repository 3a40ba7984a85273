import type { Tenant } from '../../access/people.ts';
import { balancedServicesOn } from '../../app/definition/balanced.ts';
import type { NamedRecord } from '../../app/record.ts';
import type { Member } from '../../consul/members.ts';
import type { AppSize__Output as AppSize } from '../../generated/covey/v1/AppSize.ts';
import type { Node } from '../../generated/covey/v1/Node.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { type AppNeeds, candidatesOf, type NodeCandidate } from '../../placement/candidates.ts';
import { chooseSlave, type NodeChoice } from '../../placement/choose-nodes.ts';
import { companionsOf } from '../../placement/sharing.ts';
import { nodeReportOf } from '../node-reports.ts';
import { sharingAppsOf } from './sharing-apps.ts';

/** One reading of the cluster: Consul's members, `Memory.nodes()` and the readable records. */
export interface PlacementState {
  members: readonly Member[];
  nodes: readonly NodeStatus[];
  apps: readonly NamedRecord[];
}

/**
 * Returns the measured sizes by app name. The last report of a lost master applies until the new
 * master has measured the app.
 */
export function appSizes(nodes: readonly NodeStatus[]): Map<string, AppSize> {
  const reports = nodes
    .toSorted((a, b) => Number(a.reachable) - Number(b.reachable))
    .flatMap(({ sizes = [] }) => sizes);
  return new Map(
    reports.map(({ app = '', memoryBytes = 0, dataBytes = 0 }) => [
      app,
      { app, memoryBytes: Number(memoryBytes), dataBytes: Number(dataBytes) },
    ]),
  );
}

export function appNeeds(size: AppSize | undefined, owner: Tenant | undefined): AppNeeds {
  const { memoryBytes = 0, dataBytes = 0 } = size ?? {};
  return { memoryBytes, dataBytes, owner: owner?.name ?? '', allowedNodes: owner?.limits.nodes ?? [] };
}

/** Returns the rows of the `Nodes` call. */
export function nodeRows({ members, nodes, apps }: PlacementState): Node[] {
  const sizes = appSizes(nodes);
  const byMaster = Map.groupBy(apps, ({ record }) => record.master);
  const bySlave = Map.groupBy(apps, ({ record }) => record.slave);
  const balanced = apps.filter(({ record }) => record.balanced);
  return members.map(({ name, address, state, server }) => {
    const status = nodeReportOf(nodes, name) ?? {};
    const replicated = bySlave.get(name) ?? [];
    const arrived = new Set(status.volumes?.flatMap(({ volume, newest }) => (newest ? [volume] : [])));
    const incoming = replicated.filter(({ record }) => !record.volumes.some((each) => arrived.has(each)));
    return {
      name,
      address,
      state,
      version: status.version ?? '',
      commit: status.commit ?? '',
      masters: byMaster.get(name)?.length ?? 0,
      slaves: replicated.length,
      servicesOf: balanced.filter(({ record }) => balancedServicesOn(name, record).length > 0).length,
      silent: status.reachable !== true,
      load: status.load ?? null,
      witness: status.witness === true,
      voter: server && state !== 'left',
      zone: status.zone ?? '',
      cordon: status.cordon ?? '',
      architecture: status.architecture ?? '',
      unhealthy: (status.findings ?? []).some((finding) => finding.state === 'error' && !finding.app),
      incomingBytes: incoming.reduce((sum, app) => sum + (sizes.get(app.name)?.dataBytes ?? 0), 0),
    };
  });
}

/** Describes the nodes for the functions of src/placement. */
export function nodeCandidates(state: PlacementState): NodeCandidate[] {
  const sizes = appSizes(state.nodes);
  const apps = state.apps.map(({ name, record: { master, slave } }) => ({
    master,
    slave: slave ?? '',
    memoryBytes: sizes.get(name)?.memoryBytes ?? 0,
  }));
  return candidatesOf(nodeRows(state), apps);
}

/**
 * Chooses a node other than the current slave for a new replica of an app. The disk space of
 * replicas that are recorded but not copied yet is treated as used.
 */
export function chooseNewSlave(
  state: PlacementState,
  { name, record }: NamedRecord,
  owner: Tenant | undefined,
  blockedSlaves: readonly string[] = [],
): NodeChoice {
  const nodes = nodeCandidates(state).map((node) =>
    node.name === record.slave ? { ...node, exclusion: node.exclusion ?? 'is the current replica' } : node,
  );
  const companions = companionsOf(name, sharingAppsOf(state));
  return chooseSlave(record.master, nodes, {
    ...appNeeds(appSizes(state.nodes).get(name), owner),
    companions,
    blockedSlaves,
  });
}

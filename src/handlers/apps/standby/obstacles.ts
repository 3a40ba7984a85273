import { customNames, hasProjectPrefix } from '../../../app/claims.ts';
import type { HostNeeds } from '../../../app/definition/host-needs.ts';
import { projectOf } from '../../../app/identity.ts';
import { appModelOf } from '../../../app/model.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { takeoverNeedsOf } from '../../../app/takeover-needs.ts';
import {
  ADDRESS_POOL_HINT,
  findHostObstacles,
  findMissingResources,
  type HostObstacle,
} from '../../../engine/actions/host-ready.ts';
import { checkClaimConflicts } from '../../../engine/claims/conflicts.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { failoverClaimContext } from '../deploy/failover.ts';
import type { NodeReading } from './node-readings.ts';

/** An app that would fail over to this node. */
export interface StandbyApp extends NamedRecord {
  needs: HostNeeds;
}

export interface StandbyContext {
  node: string;
  /** All apps of the cluster. */
  apps: readonly NamedRecord[];
  /** The other apps that would fail over from the same master to this node. */
  arriving: readonly StandbyApp[];
  /** Returns whether the last check of one of those apps found an obstacle. */
  isBlocked(app: string): boolean;
}

/**
 * Returns the reasons for which this node would refuse the app's failover. It applies the checks that
 * admit a failover to the cluster as it would be after the loss of the app's master.
 */
export async function findStandbyObstacles(
  reading: NodeReading,
  app: StandbyApp,
  context: StandbyContext,
  signal: AbortSignal,
): Promise<HostObstacle[]> {
  const { name, record } = app;
  const others = context.apps.filter((other) => other.name !== name);
  const needs = takeoverNeedsOf(app.needs, record, others);
  const providersOf = ({ kind, name: network }: HostNeeds['external'][number]) =>
    kind === 'network' ? others.filter((other) => other.record.outside?.networks.includes(network)) : [];
  const arrives = (provider: NamedRecord) =>
    !context.isBlocked(provider.name) && context.arriving.some((each) => each.name === provider.name);
  const obstacles: HostObstacle[] = [];
  // Creating another app's network here, as the general check advises, would not connect the apps.
  for (const resource of needs.external) {
    const providers = providersOf(resource);
    const provider = providers[0]?.name;
    if (provider === undefined || providers.some(arrives)) continue;
    const required = [{ kind: 'network', name: resource.name } as const];
    if ((await findMissingResources(reading.engine, required, signal)).length > 0)
      obstacles.push({
        what: `network ${resource.name} belongs to ${provider}, which would not fail over with the app`,
        cure: `Give both apps the same master and replica, and make sure that ${provider} can fail over automatically.`,
      });
  }
  const ownNeeds = {
    ...needs,
    ports: [...needs.ports, ...(needs.hostNetworkPorts ?? [])],
    external: needs.external.filter((each) => providersOf(each).length === 0),
  };
  return [
    ...obstacles,
    ...(await findHostObstacles(reading, { name, project: projectOf(name) }, ownNeeds, signal)),
    ...(await subnetShortage(reading, app, context.arriving)),
    ...(await claimObstacles(reading, app, others, context)),
  ];
}

/** Each app of a lost master may find a subnet for its networks, although not all of them do. */
async function subnetShortage(
  { engine }: NodeReading,
  app: StandbyApp,
  arriving: readonly StandbyApp[],
): Promise<HostObstacle[]> {
  const allocated = ({ needs }: StandbyApp) =>
    needs.networks.flatMap((each) => (each.subnets ? [] : each.name));
  if (arriving.length === 0 || allocated(app).length === 0) return [];
  const existing = new Set(await engine.networks());
  if (allocated(app).every((name) => existing.has(name))) return [];
  const countOf = (apps: readonly StandbyApp[]) =>
    new Set(apps.flatMap(allocated).filter((name) => !existing.has(name))).size;
  const all = [app, ...arriving];
  // The networks of apps with settings share the subnets of the pools. Each other network takes a whole one.
  const whole = countOf(all.filter(({ record }) => !appModelOf(record).hasFixedAddresses));
  const free = await engine.freeSubnets();
  const parts = await engine.freeSubnets({ hasFixedRange: true });
  if (whole <= free && (countOf(all) - whole) * Math.max(1, free) <= parts * (free - whole)) return [];
  const what = `Docker has too few free subnets for the networks of all apps that would fail over from ${app.record.master}`;
  return [{ what, cure: ADDRESS_POOL_HINT }];
}

async function claimObstacles(
  { engine }: NodeReading,
  { name, record }: NamedRecord,
  others: readonly NamedRecord[],
  { node, arriving }: StandbyContext,
): Promise<HostObstacle[]> {
  const project = projectOf(name);
  const { containers } = customNames(project, record);
  const { networks = [], external = [] } = record.outside ?? {};
  // The comparison with all other apps is slow, and only these names can depend on the node.
  const hasCustomNetwork = networks.some((network) => !hasProjectPrefix(project, network));
  if (containers.length === 0 && external.length === 0 && !hasCustomNetwork) return [];
  const seen = (await engine.containers())
    .filter((each) => containers.includes(each.name) && each.project !== project)
    .map((each) => ({ kind: 'container' as const, value: each.name, project: each.project }));
  const afterFailover = (app: NamedRecord) => ({ ...app, record: { ...app.record, master: node } });
  const moved = new Set(arriving.map((each) => each.name));
  const placed = others.map((other) => (moved.has(other.name) ? afterFailover(other) : other));
  try {
    checkClaimConflicts(afterFailover({ name, record }), placed, seen, failoverClaimContext(record));
    return [];
  } catch (thrown) {
    const { code, message, hint = '' } = asCoveyError(thrown);
    if (code !== 'conflict' && code !== 'refused') throw thrown;
    return [{ what: message.replace(/\.$/, ''), cure: hint }];
  }
}

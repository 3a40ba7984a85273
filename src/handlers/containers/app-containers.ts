import { appNodesOf } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { Member } from '../../consul/members.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { assertMasterAlive } from '../../engine/operations/placement.ts';
import { CoveyError } from '../../lib/errors.ts';

/** Selects containers of an app. An empty `service` or `container` matches all. */
export interface ContainerSelector {
  app: string;
  service: string;
  container: string;
}

export function matchesContainerSelector(
  { service, container }: ContainerSelector,
  { service: ownService, name, temporaryOn }: Pick<Container, 'service' | 'name' | 'temporaryOn'>,
): boolean {
  // The container of `covey run` belongs to its caller, and has no log.
  if (temporaryOn !== undefined) return false;
  return (service === '' || ownService === service) && (container === '' || name === container);
}

/**
 * Returns the matching containers on this node, in any state, sorted by name.
 * @throws CoveyError `not-found`, with a hint that lists the existing services or containers
 */
export async function findAppContainers(
  { node, engine }: { node: string; engine: Pick<Engine, 'containers'> },
  selector: ContainerSelector,
  signal: AbortSignal,
): Promise<Container[]> {
  const { app, service, container } = selector;
  const listed = await engine.containers({ project: projectOf(app), signal });
  const all = listed.filter(({ temporaryOn }) => temporaryOn === undefined);
  if (all.length === 0) {
    throw new CoveyError('not-found', `${app} has no container on ${node}.`, {
      hint: `Run \`covey app show ${app}\` to see the app's state and problems.`,
    });
  }
  const services = [...new Set(all.map((one) => one.service))];
  if (service !== '' && !services.includes(service)) {
    throw new CoveyError('not-found', `${app} has no container for service ${service}.`, {
      hint: `Choose one of these services: ${services.join(', ')}.`,
    });
  }
  const found = all.filter((one) => matchesContainerSelector(selector, one));
  if (found.length > 0) return found;
  throw new CoveyError('not-found', `${app} has no container ${container} on ${node}.`, {
    hint: `Choose one of these containers: ${all.map(({ name }) => name).join(', ')}.`,
  });
}

/**
 * Returns the node whose containers a request targets: `requested`, or the app's master if that is
 * empty.
 * @throws CoveyError `refused` if the node runs no services of the app or is not alive
 */
export function resolveContainerNode(
  existing: ExistingRecord,
  requested: string,
  members: readonly Member[],
): string {
  const { name, record } = existing;
  const live = liveMemberNames(members);
  const node = requested === '' ? record.master : requested;
  const appNodes = appNodesOf(record);
  if (node === record.master) assertMasterAlive(existing, live);
  else if (!appNodes.includes(node)) {
    throw new CoveyError('refused', `${name} runs no services on ${node}.`, {
      hint: `Choose one of the app's nodes: ${appNodes.join(', ')}.`,
    });
  } else if (!live.includes(node)) {
    throw new CoveyError('refused', `${node}, which runs services of ${name}, is down or unreachable.`, {
      hint: `Choose another of the app's nodes: ${appNodes.join(', ')}. Run \`covey node list\` to see which are alive.`,
    });
  }
  return node;
}

// Compose recreates only the networks that it has created itself, and never moves a stopped container.

import { CoveyError } from '../../lib/errors.ts';
import {
  type DeclaredNetwork,
  declaredNetworksOf,
  NETWORK_DEFINITION_LABEL,
} from '../compose/plain-networks.ts';
import { readReleaseModel } from '../compose/release-settings.ts';
import type { Container, Engine } from '../engine.ts';
import { isLinkRelayOf } from '../links/names.ts';
import type { ProjectNetwork } from '../networks.ts';
import type { ReleaseWithModel } from './fixed-addresses.ts';

export type NetworkRemovalEngine = Pick<
  Engine,
  | 'containers'
  | 'containersByNetwork'
  | 'linkRelays'
  | 'projectNetworks'
  | 'stopContainer'
  | 'disconnect'
  | 'removeNetwork'
>;

interface OutdatedNetwork {
  name: string;
  /** Whether its definition has changed. Otherwise, compose has created it in place of covey. */
  isChanged: boolean;
  /** The project's containers on it, the names of its relays, and those of all others. */
  own: Container[];
  relays: string[];
  foreign: string[];
}

const isStopped = ({ state }: Container): boolean => state === 'created' || state === 'exited';

const hasOtherDefinition = ({ definition }: ProjectNetwork, { plain }: DeclaredNetwork): boolean =>
  definition !== undefined && definition !== plain?.labels[NETWORK_DEFINITION_LABEL];

async function findOutdatedNetworks(
  engine: NetworkRemovalEngine,
  { dir, project, model }: ReleaseWithModel,
  signal: AbortSignal,
): Promise<OutdatedNetwork[]> {
  const declared = declaredNetworksOf(model, project).filter(({ isExternal }) => !isExternal);
  if (declared.length === 0) return [];
  const { hasFixedAddresses } = await readReleaseModel(dir);
  const networks = await engine.projectNetworks(project, { signal });
  // Compose could not recreate a network that has a relay, so covey must create those.
  const hasRelays =
    networks.some(({ definition }) => definition === undefined) &&
    (await engine.linkRelays(project, { signal })).length > 0;
  const outdated = networks.flatMap((existing) => {
    const desired = declared.find(({ name }) => name === existing.name);
    if (desired === undefined) return [];
    const isChanged = hasOtherDefinition(existing, desired);
    const needsRange = hasFixedAddresses && desired.plain && existing.fixedRange === undefined;
    const needsOwner = hasRelays && desired.plain && existing.definition === undefined;
    return isChanged || needsRange || needsOwner ? [{ name: existing.name, isChanged }] : [];
  });
  if (outdated.length === 0) return [];
  const containers = await engine.containers({ project, signal });
  const members = await engine.containersByNetwork({ signal });
  return outdated.map(({ name, isChanged }) => {
    const others = (members.get(name) ?? []).filter(
      (member) => !containers.some((each) => each.name === member),
    );
    return {
      name,
      isChanged,
      own: containers.filter(({ endpoints }) => name in endpoints),
      relays: others.filter((member) => isLinkRelayOf(project, member)),
      foreign: others.filter((member) => !isLinkRelayOf(project, member)),
    };
  });
}

/** Returns the networks that get fixed addresses as soon as a deploy restarts all services. */
export async function findUpgradableNetworks(
  engine: NetworkRemovalEngine,
  release: ReleaseWithModel,
  signal: AbortSignal,
): Promise<string[]> {
  const outdated = await findOutdatedNetworks(engine, release, signal);
  return outdated
    .filter(({ isChanged, foreign }) => !isChanged && foreign.length === 0)
    .map(({ name }) => name);
}

/**
 * Removes the networks that differ from those that the release would create. Their containers must then be
 * recreated: see `findDetachedServices`. Only with `isNewRelease` does it stop a container, or detach one
 * just to get fixed addresses.
 * @throws CoveyError `failed` if a new release changes a network that another project uses
 */
export async function removeOutdatedNetworks(
  engine: NetworkRemovalEngine,
  release: ReleaseWithModel,
  { isNewRelease, signal }: { isNewRelease: boolean; signal: AbortSignal },
): Promise<void> {
  for (const { name, isChanged, own, relays, foreign } of await findOutdatedNetworks(
    engine,
    release,
    signal,
  )) {
    if (isNewRelease && isChanged && foreign.length > 0)
      throw new CoveyError(
        'failed',
        `Cannot change network ${name}, because other containers use it: ${foreign.join(', ')}.`,
        {
          hint: 'Disconnect them from the network, or give the changed network another key in the compose file.',
        },
      );
    const mayDetach = (container: Container) => isNewRelease || (isChanged && isStopped(container));
    if (foreign.length > 0 || !own.every(mayDetach)) continue;
    for (const container of own) {
      // update.sh may have started it.
      if (!isStopped(container)) await engine.stopContainer(container.id, { signal });
      await engine.disconnect(name, container.id, { signal });
    }
    for (const relay of relays) await engine.disconnect(name, relay, { signal });
    await engine.removeNetwork(name, { signal });
  }
}

/**
 * Returns the services with a stopped container that would not join one of their networks, or not under
 * their name. Compose drops the names when it recreates a network.
 */
export async function findDetachedServices(
  engine: Pick<Engine, 'containers'>,
  { project, model }: Pick<ReleaseWithModel, 'project' | 'model'>,
  signal: AbortSignal,
): Promise<string[]> {
  const declared = declaredNetworksOf(model, project);
  if (declared.length === 0) return [];
  const isDetached = ({ service, endpoints }: Container) =>
    declared.some(({ name, members }) => members.has(service) && !endpoints[name]?.aliases.includes(service));
  const containers = await engine.containers({ project, signal });
  const detached = containers.filter((each) => !each.oneOff && isStopped(each) && isDetached(each));
  return [...new Set(detached.map(({ service }) => service))];
}

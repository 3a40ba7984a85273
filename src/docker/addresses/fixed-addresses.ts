// Many programs resolve a name only once. A container therefore gets a fixed address on the app's own
// networks before its first start, and its replacement gets the same one.

import { posix } from 'node:path';
import { z } from 'zod';
import type { ProjectModel } from '../../app/compose/model.ts';
import { readIfExists, writeIfChanged } from '../../lib/files.ts';
import { isInNetworks } from '../../lib/ip-addresses.ts';
import { readJson } from '../../lib/json.ts';
import { findFreeAddress } from '../address-pools.ts';
import { type DeclaredNetwork, declaredNetworksOf } from '../compose/plain-networks.ts';
import type { Container, Engine } from '../engine.ts';
import { hidingLinkOf, withHiddenNames } from './hidden-names.ts';

export type AddressEngine = Pick<Engine, 'containers' | 'projectNetworks' | 'updateEndpoint'>;

/** A release directory with its pinned model, which is undefined if it has none. */
export interface ReleaseWithModel {
  dir: string;
  project: string;
  model: ProjectModel | undefined;
}

/** The file of a release that reserves addresses for services, also while these have no container. */
const RESERVATIONS_FILE = '.git/covey-addresses.json';

const reservationSchema = z.object({ service: z.string(), address: z.ipv4() });
type Reservation = z.output<typeof reservationSchema>;

interface FixedNetwork extends DeclaredNetwork {
  range: string;
}

interface Assignment {
  dir: string;
  networks: readonly FixedNetwork[];
  /** All containers of the project, and those that get addresses. */
  containers: readonly Container[];
  selected: readonly Container[];
  /** The containers that are removed before the selected ones start. */
  leaving: readonly Container[];
}

/** Gives stopped containers that are about to start the addresses of their services, if they have none. */
export async function assignFixedAddresses(
  engine: AddressEngine,
  release: ReleaseWithModel,
  starting: readonly Container[],
  signal: AbortSignal,
): Promise<void> {
  const { dir, project, model } = release;
  const needsAddress = (networks: readonly DeclaredNetwork[]) => (container: Container) =>
    ['created', 'exited'].includes(container.state) &&
    networks.some(({ name, plain }) => plain && isDynamicOn(name, container));
  // Requests may be held, so Docker is not queried if an earlier step has done the work.
  if (!starting.some(needsAddress(declaredNetworksOf(model, project)))) return;
  const networks = await fixedNetworksOf(engine, release, signal);
  const selected = starting.filter(needsAddress(networks));
  if (selected.length === 0) return;
  const containers = await engine.containers({ project, signal });
  await assign(engine, { dir, networks, containers, selected, leaving: [] });
}

/**
 * Reserves the addresses of the project's containers for the same services in a new release, and assigns
 * them to the containers that this release has created. The `overlapping` services of a start-first deploy
 * get a second address.
 */
export async function inheritFixedAddresses(
  engine: AddressEngine,
  release: ReleaseWithModel,
  { overlapping, signal }: { overlapping: readonly string[]; signal: AbortSignal },
): Promise<void> {
  const { dir, project } = release;
  const networks = await fixedNetworksOf(engine, release, signal);
  if (networks.length === 0) return;
  const containers = await engine.containers({ project, signal });
  const selected = containers.filter(
    ({ workingDir, state, oneOff }) => workingDir === dir && state === 'created' && !oneOff,
  );
  const replaced = selected.map(({ service }) => service).filter((service) => !overlapping.includes(service));
  const leaving = containers.filter(
    ({ service, workingDir }) => replaced.includes(service) && workingDir !== dir,
  );
  await assign(engine, { dir, networks, containers, selected, leaving });
}

/** Returns the links with which an existing container joins the proxies, and still resolves fixed addresses. */
export async function linksForProxyNetwork(
  engine: AddressEngine,
  release: ReleaseWithModel,
  container: Container,
  signal: AbortSignal,
): Promise<string[]> {
  const networks = await fixedNetworksOf(engine, release, signal);
  const containers = await engine.containers({ project: release.project, signal });
  return withHiddenNames(container.links, namesWithFixedAddress(container, { networks, containers }));
}

/** Whether `server` has a fixed address on each network on which `caller` resolves its service name. */
export const keepsAddressFor = (server: Container, caller: Container): boolean =>
  Object.entries(caller.endpoints).every(
    ([network, { links }]) => !isDynamicOn(network, server) || links.includes(hidingLinkOf(server.service)),
  );

const isDynamicOn = (network: string, { endpoints }: Container): boolean =>
  network in endpoints && endpoints[network]?.fixedAddress === undefined;

async function fixedNetworksOf(
  engine: AddressEngine,
  { project, model }: ReleaseWithModel,
  signal: AbortSignal,
): Promise<FixedNetwork[]> {
  const existing = await engine.projectNetworks(project, { signal });
  return declaredNetworksOf(model, project).flatMap((network) => {
    const range = existing.find(({ name }) => name === network.name)?.fixedRange;
    return range === undefined ? [] : [{ ...network, range }];
  });
}

async function assign(engine: AddressEngine, assignment: Assignment): Promise<void> {
  const { dir, networks, selected } = assignment;
  const reserved = await readReservations(assignment);
  const chosen = networks.flatMap((network) => chooseAddresses(network, reserved, assignment));
  const text = `${JSON.stringify(withoutDuplicates([...chosen, ...reserved]))}\n`;
  await writeIfChanged(posix.join(dir, RESERVATIONS_FILE), text);
  const update = async (container: Container) => {
    const names = namesWithFixedAddress(container, assignment);
    // The addresses come last, because a container that has them is not selected again.
    for (const [network, { links }] of Object.entries(container.endpoints))
      if (names.size > 0 && !networks.some(({ name }) => name === network))
        await engine.updateEndpoint(network, container.id, { links: withHiddenNames(links, names) });
    for (const { id, network, address } of chosen)
      if (id === container.id) await engine.updateEndpoint(network, id, { fixedAddress: address });
  };
  // An undo must not start while a container is still detached.
  const outcomes = await Promise.allSettled(selected.map(update));
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
}

function chooseAddresses(
  { name: network, range }: FixedNetwork,
  reserved: readonly Reservation[],
  { containers, selected, leaving }: Assignment,
) {
  const chosen: (Reservation & { id: string; network: string })[] = [];
  const staying = containers.filter((each) => !leaving.includes(each));
  for (const { id, service } of selected.filter((each) => isDynamicOn(network, each))) {
    const inUse = [
      ...staying.flatMap(({ endpoints }) => endpoints[network]?.fixedAddress ?? []),
      ...chosen.map(({ address }) => address),
    ];
    const own = reserved.filter((each) => each.service === service).map(({ address }) => address);
    const address =
      own.find((each) => isInNetworks(each, [range]) && !inUse.includes(each)) ??
      findFreeAddress(range, service, [...inUse, ...reserved.map((each) => each.address)]);
    // If the range is full, Docker selects an address, and `keepsAddressFor` is false.
    if (address !== undefined) chosen.push({ id, network, service, address });
  }
  return chosen;
}

/**
 * Returns the reservations, the most recent first. Those of an earlier release apply while one of its
 * containers exists, which may have resolved the addresses.
 */
async function readReservations({ dir, networks, containers }: Assignment): Promise<Reservation[]> {
  const found = containers.flatMap(({ service, endpoints }) =>
    Object.values(endpoints).flatMap(({ fixedAddress: address }) => (address ? [{ service, address }] : [])),
  );
  const earlier = containers
    .map(({ workingDir }) => workingDir)
    .filter((each) => posix.dirname(each) === posix.dirname(dir));
  for (const each of new Set([dir, ...earlier])) {
    const text = (await readIfExists(posix.join(each, RESERVATIONS_FILE))) ?? '[]';
    // A power failure may damage the file, but no program remembers an address after one.
    found.push(...(readJson(text, z.array(reservationSchema)) ?? []));
  }
  const ranges = networks.map(({ range }) => range);
  return withoutDuplicates(found.filter(({ address }) => isInNetworks(address, ranges)));
}

const withoutDuplicates = (reservations: readonly Reservation[]): Reservation[] =>
  reservations
    .filter(({ address }, index) => reservations.findIndex((each) => each.address === address) === index)
    .map(({ service, address }) => ({ service, address }));

/** Returns the names of the other services that share a network with fixed addresses with `caller`. */
function namesWithFixedAddress(
  caller: Container,
  { networks, containers }: Pick<Assignment, 'networks' | 'containers'>,
): Set<string> {
  const neighbors = containers.filter(({ service, oneOff }) => !oneOff && service !== caller.service);
  const namesOn = ({ members }: FixedNetwork) =>
    neighbors.flatMap(({ service, name }) => {
      const aliases = members.get(service);
      return aliases === undefined ? [] : [service, name, ...aliases];
    });
  return new Set(networks.filter(({ name }) => name in caller.endpoints).flatMap(namesOn));
}

// Any program may cache an address, so these rules use only the compose files and Docker's settings.
import { isDeepStrictEqual } from 'node:util';
import {
  dependencyEntriesOf,
  networkAttachmentsOf,
  type ReleaseModel,
} from '../../../app/changes/model-changes.ts';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { isOnProxyNetwork } from '../../../app/proxy-networks.ts';
import { replicaCountOf } from '../../../app/settings/routes/services.ts';
import { keepsAddressFor } from '../../../docker/addresses/fixed-addresses.ts';
import type { Container } from '../../../docker/engine.ts';

interface RunningApp {
  next: ReleaseModel;
  running: ReleaseModel;
  containersOf(service: string): readonly Container[];
}

/** Whether `caller` could be left with a wrong address if it keeps running while `server` is replaced. */
export function mayCallStaleAddress(caller: string, server: string, app: RunningApp): boolean {
  const { next, running, containersOf } = app;
  const service = next.model.services[server];
  if (service === undefined || !mayCall(caller, server, app)) return false;
  const [before, after] = [running, next].map(({ model }) => networkAttachmentsOf(model, server));
  const isReattached = commonNetworksOf(running.model, caller, server).some(
    (network) => !isDeepStrictEqual(before?.[network], after?.[network]),
  );
  if (isReattached || replicaCountOf(service) !== replicaCountOf(running.model.services[server] ?? {}))
    return true;
  const callers = containersOf(networkOwnerOf(running.model, caller));
  return containersOf(server).some((each) => !callers.every((other) => keepsAddressFor(each, other)));
}

/**
 * Whether `caller` depends on `server`, may forward its own clients' requests to it, or may call a `server`
 * that only other services can reach.
 */
export function isKnownCaller(caller: string, server: string, app: RunningApp): boolean {
  const { model } = app.next;
  const isRouted = (name: string) => isOnProxyNetwork(model, model.services[name] ?? {});
  return (
    mayCall(caller, server, app) &&
    (!isRouted(server) || isRouted(caller) || dependenciesOf(model, caller).includes(server))
  );
}

/** A running service may call each service on its networks, except those that depend on it. */
function mayCall(caller: string, server: string, { next, running, containersOf }: RunningApp): boolean {
  const required = new Set([server]);
  // The iterator also visits the entries that the loop adds.
  for (const name of required)
    for (const dependency of dependenciesOf(next.model, name)) required.add(dependency);
  return (
    !required.has(caller) &&
    containersOf(caller).some(({ state }) => state === 'running') &&
    commonNetworksOf(running.model, caller, server).length > 0
  );
}

const dependenciesOf = (model: ProjectModel, name: string): string[] =>
  dependencyEntriesOf(model.services[name] ?? {}).map(({ service }) => service);

/** Returns the service whose network namespace a service uses, which is usually the service itself. */
const networkOwnerOf = (model: ProjectModel, name: string): string =>
  /^service:(.+)$/.exec(model.services[name]?.network_mode ?? '')?.[1] ?? name;

function commonNetworksOf(model: ProjectModel, caller: string, server: string): string[] {
  const joined = networkAttachmentsOf(model, networkOwnerOf(model, caller));
  return Object.keys(networkAttachmentsOf(model, server)).filter((network) => Object.hasOwn(joined, network));
}

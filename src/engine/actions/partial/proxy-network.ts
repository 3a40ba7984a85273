// An unchanged service keeps running while it moves to its app's proxy network, if its open connections
// can finish on the former network. HAProxy sends the new ones to the new address.
import { isAppNetwork } from '../../../access/people.ts';
import {
  proxyNetworkChangeOf,
  type ReleaseModel,
  switchesProxyNetwork,
} from '../../../app/changes/model-changes.ts';
import type { ComparedService } from '../../../app/changes/service-change.ts';
import { routeTextsOf, servicesByAlias } from '../../../app/definition/service-routes.ts';
import { isOnClusterNetwork, isOnProxyNetwork } from '../../../app/proxy-networks.ts';
import { writtenUpstreamServices } from '../../../app/settings/routes/written-routes.ts';
import { readConnectionTables } from '../../../docker/addresses/former-networks.ts';
import type { Container, Engine } from '../../../docker/engine.ts';

interface RunningApp {
  next: ReleaseModel;
  running: ReleaseModel;
  containersOf(service: string): readonly Container[];
}

/** The containers decide, so that a deploy also completes a move that an earlier one has not made. */
function mustMove(name: string, { next: { model }, containersOf }: RunningApp): boolean {
  const service = model.services[name] ?? {};
  return (
    isOnProxyNetwork(model, service) &&
    !isOnClusterNetwork(model, service) &&
    containersOf(name).some(({ endpoints }) => !Object.keys(endpoints).some(isAppNetwork))
  );
}

/** Returns the change of a kept service's connection to the proxies, or undefined if there is none. */
export const keptNetworkChangeOf = (name: string, app: RunningApp): ComparedService['proxyNetwork'] =>
  proxyNetworkChangeOf(name, app.next, app.running) ?? (mustMove(name, app) ? 'moves' : undefined);

/** Returns the reasons for replacing an unchanged service that cannot change its network while it runs. */
export async function findNetworkSwitchReason(
  engine: Pick<Engine, 'exec'>,
  name: string,
  app: RunningApp,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  if (keptNetworkChangeOf(name, app) !== 'moves')
    return switchesProxyNetwork(name, app.next, app.running) ? ['its proxy network changed'] : undefined;
  const reasons = ["it moves to the app's own proxy network"];
  // Caddy would keep resolving the container on the former network.
  if (isUpstreamOfSite(app.next, name)) return reasons;
  for (const container of app.containersOf(name).filter(({ state }) => state === 'running'))
    if ((await readConnectionTables(engine, container, signal)) === undefined) return reasons;
  return undefined;
}

function isUpstreamOfSite({ model }: ReleaseModel, service: string): boolean {
  const aliases = new Map([...servicesByAlias(model)].map(([alias, name]) => [name, alias]));
  return Object.keys(model.services).some((name) =>
    routeTextsOf(model, name, 'CADDYFILE').some((caddyfile) =>
      writtenUpstreamServices(model, { name, caddyfile, aliases }).includes(service),
    ),
  );
}

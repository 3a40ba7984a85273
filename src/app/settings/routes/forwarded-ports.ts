import { ROUTES_KEY } from '../../definition/service-routes.ts';
import type { SettingsContext } from '../context.ts';
import type { ProjectModel } from '../model.ts';
import { ensureResolvableName } from './container-names.ts';
import { joinClusterNetwork, replaceBridgeMode } from './networks.ts';
import { generateHaproxy, routePorts } from './ports.ts';
import { hostPortOf, isTcpPort } from './web-ports.ts';

/**
 * Returns the model of a release from before an adoption, in which HAProxy keeps the ports that it
 * has taken over. It frees them only after the commit, so Docker could not start the containers.
 */
export function withForwardedPorts(source: ProjectModel, context: SettingsContext): ProjectModel {
  const { project, settings } = context;
  const { forwarded_ports: numbers = [] } = settings;
  const model = structuredClone(source);
  replaceBridgeMode(model, project);
  const options = { sites: [], hasDomain: false, unpublished: [], isTenant: false };
  const ports = routePorts(structuredClone(model), options).proxied.filter(({ published }) =>
    numbers.includes(published),
  );
  if (ports.length === 0) return source;
  const routes = [...Map.groupBy(ports, ({ service }) => service)].map(([name, own]) => {
    const service = model.services[name] ?? {};
    service.ports = service.ports?.filter(
      (port) => !isTcpPort(port) || !own.some(({ published }) => published === hostPortOf(port)),
    );
    // The adoption has already rejected a name that cannot be made resolvable.
    ensureResolvableName(name, service, context);
    joinClusterNetwork(model, service);
    return [name, { HAPROXY: generateHaproxy(project, own) }];
  });
  return { ...model, [ROUTES_KEY]: Object.fromEntries(routes) };
}

import { ROUTE_VARIABLES, type RouteVariable } from '../../definition/service-routes.ts';
import { upstreamsOf } from '../../definition/sites.ts';
import type { ProjectModel, ProjectService } from '../model.ts';
import { isOnClusterNetwork } from './networks.ts';
import { startedServices } from './services.ts';

/**
 * Returns the variables `CADDYFILE` and `HAPROXY` of a service that are meant for its own program.
 * A variable is covey's only if the service was evidently written for covey.
 */
export function ownRouteVariables(model: ProjectModel, service: ProjectService): RouteVariable[] {
  if (isOnClusterNetwork(model, service) || service.labels?.['covey.nodes'] !== undefined) return [];
  return ROUTE_VARIABLES.filter((variable) => {
    const text = service.environment?.[variable];
    return text?.trim() && !/\$CONTAINER\b/.test(text);
  });
}

/** Returns the services to which a hand-written CADDYFILE of service `name` sends requests. */
export function writtenUpstreamServices(
  model: ProjectModel,
  { name, caddyfile, aliases }: { name: string; caddyfile: string; aliases: ReadonlyMap<string, string> },
): string[] {
  const text = caddyfile.replace(/\$+CONTAINER\b/g, name);
  const names = startedServices(model).map(([each]) => each);
  return names.filter((each) => {
    const ct = { service: each, alias: aliases.get(each) ?? each };
    return (each === name && text !== caddyfile) || upstreamsOf({ caddyfile: text, ct }).length > 0;
  });
}

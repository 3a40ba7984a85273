import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import {
  isStandaloneCaddyfile,
  siteHostsIn,
  upstreamHostsIn,
} from '../../../render/caddyfile/site-traits.ts';
import type { ProjectModel, ProjectService } from '../../compose/model.ts';
import { ROUTE_VARIABLES, type RouteVariable } from '../../definition/service-routes.ts';
import { isOnClusterNetwork } from '../../proxy-networks.ts';
import { joinedText, startedServices } from './services.ts';

/** Returns the variables `CADDYFILE` and `HAPROXY` of a service that nothing marks as covey's. */
export function unmarkedRouteVariables(model: ProjectModel, service: ProjectService): RouteVariable[] {
  if (isOnClusterNetwork(model, service) || service.labels?.['covey.nodes'] !== undefined) return [];
  return ROUTE_VARIABLES.filter((variable) => {
    const text = service.environment?.[variable];
    return text?.trim() && !/\$CONTAINER\b/.test(text);
  });
}

/** Whether the service evidently runs the program that the variable configures. */
function isReadByService({ image, command, entrypoint }: ProjectService, variable: RouteVariable): boolean {
  const program = variable === 'CADDYFILE' ? /caddy|frankenphp/i : /haproxy/i;
  return program.test(joinedText([image, command, entrypoint]));
}

/**
 * Returns the variables of a service that are left to its own program. An unmarked CADDYFILE is
 * covey's if its sites need no container, as with a redirect.
 * @param domains the hosts of the app's domains, for which a Caddy in the container may have sites
 */
export function ownRouteVariables(
  model: ProjectModel,
  service: ProjectService,
  domains: readonly string[],
): RouteVariable[] {
  const isStandalone = () => {
    const text = service.environment?.CADDYFILE ?? '';
    return isStandaloneCaddyfile(text) && !siteHostsIn(text).some((host) => domains.includes(host));
  };
  return unmarkedRouteVariables(model, service).filter(
    (variable) => variable !== 'CADDYFILE' || isReadByService(service, variable) || !isStandalone(),
  );
}

/** Warns about the variables that covey leaves to a service that may not read them. */
export function ignoredVariableWarnings(
  name: string,
  service: ProjectService,
  ignored: readonly RouteVariable[],
): Problem[] {
  const network = 'connect the service to the external network cluster_default';
  return ignored
    .filter((variable) => !isReadByService(service, variable))
    .map((variable) =>
      createWarning('key-ignored', {
        subject: `service ${name}: ${variable}`,
        message: `covey does not apply the variable ${variable} of service ${name}, and only passes it to the container.`,
        fix: `If it is meant for covey, ${variable === 'CADDYFILE' ? `write the container's name as \`$$$$CONTAINER\`, or ${network}` : network}.`,
      }),
    );
}

/** Returns the services to which a hand-written CADDYFILE of service `name` sends requests. */
export function writtenUpstreamServices(
  model: ProjectModel,
  { name, caddyfile, aliases }: { name: string; caddyfile: string; aliases: ReadonlyMap<string, string> },
): string[] {
  const text = caddyfile.replace(/\$+CONTAINER\b/g, name);
  const names = startedServices(model).map(([each]) => each);
  const upstreams = upstreamHostsIn(text, [...names, ...aliases.values()]);
  return names.filter(
    (each) =>
      (each === name && text !== caddyfile) ||
      upstreams.some((host) => [each, aliases.get(each)].includes(host)),
  );
}

import { unlessInvalid } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { siteAddresses } from '../../../render/caddyfile/address.ts';
import { readCaddyfile } from '../../../render/caddyfile/app.ts';
import { argTexts, type Directive, withoutMatcher } from '../../../render/caddyfile/ast.ts';
import { withoutSnippets } from '../../../render/caddyfile/snippets.ts';
import type { ProjectModel, ProjectService } from '../../compose/model.ts';
import { ROUTE_VARIABLES, type RouteVariable } from '../../definition/service-routes.ts';
import { upstreamsOf } from '../../definition/sites.ts';
import { isOnClusterNetwork } from './networks.ts';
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
    const hosts = hostsOfCaddyfile(text);
    const sites = unlessInvalid(() => withoutSnippets(readCaddyfile(text)).sites) ?? [];
    return (
      hosts.length > 0 &&
      hosts.every((host) => isPublicName(host) && !domains.includes(host)) &&
      !sites.some(({ directives }) => directives.some(needsContainer))
    );
  };
  return unmarkedRouteVariables(model, service).filter(
    (variable) => variable !== 'CADDYFILE' || isReadByService(service, variable) || !isStandalone(),
  );
}

/** Returns no hosts for an invalid text. If it is covey's, the validation of the release reports it. */
export const hostsOfCaddyfile = (text: string): string[] =>
  unlessInvalid(() => siteAddresses(readCaddyfile(text)).map(({ host }) => host)) ?? [];

const isPublicName = (host: string): boolean =>
  /\.[a-z][a-z\d-]*$/i.test(host) && !/\.(localhost|internal)$/.test(host);

/** Whether a directive reads files, or connects to anything but a host with a public name. */
function needsContainer(item: Directive): boolean {
  const { name, block = [] } = item;
  if (/^(root|file_server|try_files|templates|php_fastcgi|php_server|dynamic)$/.test(name.text)) return true;
  const isProxy = name.text === 'reverse_proxy' || name.text === 'forward_auth';
  const upstreams =
    name.text === 'to' ? argTexts(item) : isProxy ? withoutMatcher(item).map(({ text }) => text) : [];
  const isExternal = (upstream: string) => isPublicName(upstream.replace(/^\w+:\/\/|(:\d+)?\/?$/g, ''));
  return !upstreams.every(isExternal) || block.some(needsContainer);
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
  return names.filter((each) => {
    const ct = { service: each, alias: aliases.get(each) ?? each };
    return (each === name && text !== caddyfile) || upstreamsOf({ caddyfile: text, ct }).length > 0;
  });
}
